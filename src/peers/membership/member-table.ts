// The single owner of this node's member list. It merges what the metadata and other nodes report, and keeps the member file up to date.

import type { NodeId } from '../../base/brand.ts'
import type { Voter } from '../../base/voter.ts'
import type { Env, Timer } from '../../env/env.ts'
import { isDiskError } from '../../storage/files.ts'
import type { PeerAddress } from '../transport/transport.ts'
import { encodeMemberFile, type MemberFile, writeMemberFile } from './member-file.ts'
import {
  type MemberList,
  memberOf,
  mergeMemberLists,
  withAnnouncedAddress,
  withPeersOption,
  withReannouncedAddress,
} from './member-list.ts'

export interface MemberTableOptions {
  readonly env: Pick<Env, 'disk' | 'timers' | 'log' | 'host'>
  readonly dataDir: string
  /** This node, with the address at which the other nodes reach it. */
  readonly self: Voter & PeerAddress
  /** From `--peers`. */
  readonly peers: readonly PeerAddress[]
  readonly file: MemberFile | undefined
}

/** `addressesChanged` is true if a node announced a new address, which the other nodes cannot learn from the metadata. */
export type MemberTableListener = (list: MemberList, addressesChanged: boolean) => void

const RETRY_MS = 1_000

export class MemberTable {
  /** Resolves once this node knows that it was removed, after it has tried to record that. */
  readonly removed: Promise<void>
  readonly #options: MemberTableOptions
  readonly #onRemoved: () => void
  readonly #listeners: MemberTableListener[] = []
  #list: MemberList | undefined
  /** The directory's cluster. Nothing is written until it is known, because the list may be from a cluster that rejects this node. */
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

  /** Undefined until the cluster is known to be at `Level.MEMBERSHIP`. Until then, its members are its founders. */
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

  /** Records that the directory belongs to this cluster, and discards a list of any other. */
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
   * Handles the list of a peer that does not dial back. If that has a different address for this node, this node's address epoch is
   * raised.
   */
  reannounce(other: MemberList): void {
    const { nodeId, directoryId } = this.#options.self
    const list = this.#list
    if (list?.clusterId !== other.clusterId) return
    if (memberOf(list, nodeId)?.directoryId !== directoryId) return
    this.#set(withReannouncedAddress(list, other, nodeId))
  }

  /** Announces a new address on behalf of a node's replacement disk, which cannot do so itself until it has taken over. */
  announceFor(nodeId: NodeId, { host, port }: Omit<PeerAddress, 'nodeId'>): void {
    if (this.#list !== undefined) this.#set(withAnnouncedAddress(this.#list, { nodeId, host, port }))
  }

  /** Resolves to true once the current list is durable, or to false if the disk is full or the node is closing. */
  flush(): Promise<boolean> {
    this.#writing = this.#writing.then(() => this.#write())
    return this.#writing
  }

  /** Nothing is written once it resolves. */
  async close(): Promise<void> {
    this.#closed = true
    this.#retry?.cancel()
    await this.#writing
  }

  /** Applies `--peers` to the other nodes only. This node's own address is announced under a new epoch, or peers would keep the old one. */
  #withPeersOption(list: MemberList, before: readonly PeerAddress[]): MemberList {
    const { self, peers } = this.#options
    return withPeersOption(list, { peers: peers.filter(({ nodeId }) => nodeId !== self.nodeId), before })
  }

  #set(next: MemberList): void {
    const { self } = this.#options
    const isOwnEntry = memberOf(next, self.nodeId)?.directoryId === self.directoryId
    const list = isOwnEntry ? withAnnouncedAddress(next, self) : next
    const before = this.#list
    if (this.#closed || JSON.stringify(list) === JSON.stringify(before)) return
    this.#list = list
    const addressesChanged = list.members.some(
      ({ nodeId, addressEpoch }) => addressEpoch > ((before && memberOf(before, nodeId))?.addressEpoch ?? 0),
    )
    for (const listener of this.#listeners) listener(list, addressesChanged)
    const written = this.flush()
    if (this.isRemoved) void written.then(this.#onRemoved)
  }

  async #write(): Promise<boolean> {
    const { env, dataDir, self, peers } = this.#options
    const list = this.#list
    // A removed founder records its removal even in an empty directory, so that it never founds a cluster.
    const isBound = this.#clusterId !== undefined || this.isRemoved
    if (this.#closed || list === undefined || !isBound) return false
    const file = { nodeId: self.nodeId, peers, list }
    const bytes = encodeMemberFile(file)
    if (Buffer.compare(bytes, this.#written) === 0) return true
    try {
      await writeMemberFile(env.disk, dataDir, file)
      this.#written = bytes
      return true
    } catch (error) {
      if (this.#closed) return false
      // Law R4: a failed fsync is not retried.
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
