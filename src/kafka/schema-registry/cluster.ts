// The interface through which the schema registry uses the rest of the node: metadata, its own topic, and RPCs.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { PayloadScope } from '#foundation/base/features/payload-rules.ts'
import type { ExclusiveTurns } from '#foundation/base/collections/exclusive-turns.ts'
import type { payloadMemoryOf } from '#foundation/base/memory-budget.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import type { Env } from '#foundation/env/env.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'

export interface RegistryTopic {
  readonly id: string
  /** True while `chronik restore` is writing the topic. */
  readonly isRestoring: boolean
  readonly leader: NodeId | undefined
}

export interface RegistryNodeServices {
  readonly nodeId: NodeId
  clusterId(): string
  /** The registry's topic, or undefined until the first write creates it. */
  topic(): RegistryTopic | undefined
  /** The schema context that a topic's config names, if it is set. */
  schemaContextOf(topic: string): string | undefined
  /** Whether the topic exists, and its payload validation is on for keys or values. */
  validatesPayloads(topicId: string): boolean
  /** The keys and values of all topics whose payload validation is `reject`. */
  rejectingScopes(): readonly PayloadScope[]
  /** Resolves to true once this node's metadata holds everything that was committed before the call. */
  caughtUp(): Promise<boolean>
  /** Resolves to the reason why the topic cannot be created, or undefined if it exists or a retry may succeed. */
  createTopic(): Promise<string | undefined>
}

export interface RegistryOptions {
  readonly env: Env
  readonly cluster: RegistryNodeServices
  readonly configs: () => BrokerConfigs
  /** `chronik.schema.registry.bytes.max`, or less if the memory budget lowers it. */
  readonly bytesMax: () => number
  readonly payloadMemory: ReturnType<typeof payloadMemoryOf> & { readonly largeTurns: ExclusiveTurns }
  readonly authorizer: Authorizer
  /** The RPC transport to other nodes. Absent in a single-node cluster. */
  readonly calls?: RpcTransport | undefined
}
