// The state shared by the parts of `Transport`, which manages this node's connections to the other nodes.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Connection } from '#foundation/env/network.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import type { TransportEncryption } from './encryption.ts'
import type { NodeIdentity, TransportCounters, TransportHandlers, TransportOptions } from './transport.ts'

export interface TransportContext {
  readonly env: TransportOptions['env']
  readonly self: NodeIdentity
  readonly secret: Uint8Array | undefined
  readonly encryption: TransportEncryption | undefined
  readonly frameBytesMax: number
  /** One peer's part of the memory for queued batches. */
  dataBytesPerPeer(): number
  /** How many more one-second ticks than usual a peer may be silent before its connections are closed. */
  graceTicks(): number
  /** In a large cluster, how much longer than usual a connection may take to be established. Otherwise undefined. */
  patienceMs(): number | undefined
  isPartner(peer: NodeId): boolean
  isQuiet(peer: NodeId): boolean
  clientsMax(): number
  readonly handlers: TransportHandlers
  readonly quietLog: QuietLog
  nonce(): Uint8Array
  readonly counters: { -readonly [K in keyof TransportCounters]: TransportCounters[K] }
  /**
   * The connections that other nodes have opened to this one for Kafka requests, or for membership requests such as a
   * join.
   */
  readonly clients: Set<Connection>
  /** Every connection is registered here when it starts, and unregistered with `gone` when it closes. */
  opened(connection: Connection): void
  gone(connection: Connection): void
}
