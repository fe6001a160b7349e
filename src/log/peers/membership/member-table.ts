// The single owner of this node's member list. It merges what the metadata and other nodes report, and keeps the member
// file up to date. A node raises its *address epoch* whenever it announces a new address, and the higher epoch wins a
// merge.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Voter } from '#foundation/base/voter.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { isDiskError } from '#log/storage/files.ts'
import type { PeerAddress } from '../transport/transport.ts'
import type { CheckedFile } from '#log/storage/scrub/scrub-target.ts'
import { decodeMemberFile, encodeMemberFile, MEMBER_FILE, type MemberFile, writeMemberFile } from './member-file.ts'
import {
  type MemberList,
  memberOf,
  mergeMemberLists,
  withAnnouncedAddress,
  withConfiguredAddresses,
  withRaisedAddressEpoch,
} from './member-list.ts'

export interface MemberTableOptions {
  readonly env: Pick<Env, 'disk' | 'timers' | 'log' | 'host'>
  readonly dataDir: string
  /** This node, with the address at which the other nodes reach it. */
  readonly self: Voter & PeerAddress
  /** The nodes' addresses from `--peers`, the option that lists the nodes that form the cluster. */
  readonly peers: readonly PeerAddress[]
  readonly file: MemberFile | undefined
}

/**
 * `addressesChanged` is true if a node announced a new address, which the other nodes cannot learn from the metadata.
 */
export type MemberTableListener = (list: MemberList, addressesChanged: boolean) => void

const RETRY_MS = 1_000

export class MemberTable {
  /** Resolves once this node has learned that it was removed from the cluster, and has tried to persist that. */
  readonly removed: Promise<void>
  readonly #options: MemberTableOptions
  readonly #onRemoved: () => void
  readonly #listeners: MemberTableListener[] = []
  #list: MemberList | undefined
  /**
   * The id of the cluster that the data directory belongs to. The member file is not written before this is known,
   * because a received list may come from a cluster that will reject this node.
   */
  #clusterId: string | undefined
  /** The content of the member file. */
  #written: Uint8Array
  #writing: Promise<boolean> = Promise.resolve(true)
  #retry: Timer | undefined
  #closed = false

  constructor(options: MemberTableOptions) {
    const { file } = options
    const { promise, resolve } = Promise.withResolvers<void>()
    this.removed = promise
    this.#onRemoved = resolve
    this.#options = options
    this.#clusterId = file?.list.clusterId
    this.#written = file === undefined ? new Uint8Array() : encodeMemberFile(file)
    if (file !== undefined) this.#set(this.#withPeersOption(file.list, file.peers))
  }

  /** Undefined until this node has learned a list, as in a new or just migrated cluster. The members are then the founders. */
  get list(): MemberList | undefined {
    return this.#list
  }

  get clusterId(): string | undefined {
    return this.#clusterId
  }

  get isRemoved(): boolean {
    return this.#list?.removed.includes(this.#options.self.nodeId) === true
  }

  /** The other nodes. */
  get peers(): readonly PeerAddress[] {
    const { self, peers } = this.#options
    return (this.#list?.members ?? peers).filter(({ nodeId }) => nodeId !== self.nodeId)
  }

  onChange(listener: MemberTableListener): void {
    this.#listeners.push(listener)
  }

  /**
   * Records that the data directory belongs to this cluster, and discards the member list if it describes another
   * cluster.
   */
  bind(clusterId: string): void {
    this.#clusterId = clusterId
    if (this.#list?.clusterId !== clusterId) this.#list = undefined
    void this.flush()
  }

  merge(other: MemberList): void {
    if (other.clusterId !== (this.#clusterId ?? other.clusterId)) return
    const empty = { clusterId: other.clusterId, members: [], removed: [] }
    this.#set(
      this.#list === undefined
        ? this.#withPeersOption(mergeMemberLists(empty, other), [])
        : mergeMemberLists(this.#list, other),
    )
  }

  /**
   * Handles the member list of a peer that does not connect back. If that list has a wrong address for this node,
   * raises this node's address epoch so that the correct address wins.
   */
  reannounce(other: MemberList): void {
    const { nodeId, directoryId } = this.#options.self
    const list = this.#list
    if (list?.clusterId !== other.clusterId) return
    if (memberOf(list, nodeId)?.directoryId !== directoryId) return
    this.#set(withRaisedAddressEpoch(list, other, nodeId))
  }

  /**
   * Updates a node's address on its behalf. A node with a replacement disk cannot announce its own address until that
   * disk has been accepted.
   */
  announceFor(nodeId: NodeId, { host, port }: Omit<PeerAddress, 'nodeId'>): void {
    if (this.#list !== undefined) this.#set(withAnnouncedAddress(this.#list, { nodeId, host, port }))
  }

  /** Resolves to true once the current list is durable, or to false if the disk is full or the node is closing. */
  flush(): Promise<boolean> {
    this.#writing = this.#writing.then(() => this.#write())
    return this.#writing
  }

  /** Lets the scrub verify the member file, and rewrite it. */
  get checked(): CheckedFile {
    const rewrite = (): Promise<boolean> => (this.#writing = this.#writing.then(() => this.#write({ isForced: true })))
    return { name: MEMBER_FILE, isExpected: () => this.#written.length > 0, check: decodeMemberFile, rewrite }
  }

  /** Stops writing the member file. Resolves once any write in progress has finished. */
  async close(): Promise<void> {
    this.#closed = true
    this.#retry?.cancel()
    await this.#writing
  }

  /**
   * Applies `--peers` to the other nodes' addresses only. A change of this node's own address needs a new address
   * epoch, or peers would keep the old address.
   */
  #withPeersOption(list: MemberList, before: readonly PeerAddress[]): MemberList {
    const { self, peers } = this.#options
    return withConfiguredAddresses(list, { peers: peers.filter(({ nodeId }) => nodeId !== self.nodeId), before })
  }

  #set(next: MemberList): void {
    const { self } = this.#options
    const isOwnEntry = memberOf(next, self.nodeId)?.directoryId === self.directoryId
    const list = isOwnEntry ? withAnnouncedAddress(next, self) : next
    const before = this.#list
    if (this.#closed || JSON.stringify(list) === JSON.stringify(before)) return
    this.#list = list
    const addressesChanged = list.members.some(
      ({ nodeId, addressEpoch }) =>
        addressEpoch > 0 && addressEpoch > ((before && memberOf(before, nodeId))?.addressEpoch ?? 0),
    )
    for (const listener of this.#listeners) listener(list, addressesChanged)
    const written = this.flush()
    if (this.isRemoved) void written.then(this.#onRemoved)
  }

  async #write({ isForced = false } = {}): Promise<boolean> {
    const { env, dataDir, self, peers } = this.#options
    const list = this.#list
    // A removed node writes the file even if its directory has no cluster yet, so that it never founds a new cluster.
    const isBound = this.#clusterId !== undefined || this.isRemoved
    if (this.#closed || list === undefined || !isBound) return false
    const file = { nodeId: self.nodeId, peers, list }
    const bytes = encodeMemberFile(file)
    if (!isForced && Buffer.compare(bytes, this.#written) === 0) return true
    try {
      await writeMemberFile(env.disk, dataDir, file)
      this.#written = bytes
      return true
    } catch (error) {
      if (this.#closed) return false
      // Law R4 in docs/laws.md: a failed fsync is not retried.
      if (!isDiskError(error, 'ENOSPC')) {
        return env.host.fatal('the list of members could not be persisted', error)
      }
      if (this.#retry === undefined) {
        env.log.warn('the disk is full: the list of members could not be persisted')
      }
      this.#retry?.cancel()
      this.#retry = env.timers.after(RETRY_MS, () => void this.flush())
      return false
    }
  }
}
