// Decides when a commit conflict ends (law R16.6 in docs/laws.md). It begins when a leader tells a replica of this node
// to drop committed entries. Raft rules that out, so some disk was rolled back or has lost writes. This node keeps its
// records and stops replicating with all peers.
//
// The node cannot tell which peers have that leader's version of the log. So every other member counts as being on the
// leader's side, even if it is not connected, joins later, or has filled a new disk from that side. The conflict ends
// only when every other member runs on a replacement data directory that has taken part in no Raft group.

import { assert } from '#foundation/base/assert.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import type { CommitConflict } from './history-file.ts'
import type { HistoryStore } from './history-store.ts'
import type { RunHistory } from './run-history.ts'

type Directory = Pick<RunHistory, 'node' | 'directory'>

export interface ConflictTrackerOptions {
  readonly self: Directory
  /** Persists the conflict. Its `state` is in memory, and `durable` is what the disk is known to hold. */
  readonly store: HistoryStore
  readonly peers: () => readonly NodeId[]
  /** The member's current directory. Undefined until this node has loaded its cluster's members. */
  readonly directoryOf: (peer: NodeId) => string | undefined
  /** Whether this is the current directory of another member. */
  readonly isPeer: (directory: Directory) => boolean
  /** Whether the peer is connected, and its directory has taken part in no Raft group. */
  readonly isUnused: (peer: NodeId) => boolean
}

export class ConflictTracker {
  readonly #options: ConflictTrackerOptions
  #current: CommitConflict | undefined

  constructor(options: ConflictTrackerOptions) {
    this.#options = options
    const { store, self, isPeer } = options
    const { conflict } = store.state
    if (conflict === null) return
    // Version 0.6.0 listed only the connected peers, never the node itself, and left a conflict in the file after it
    // had ended.
    const hasEnded = !conflict.peers.some((listed) => listed.node === self.node || isPeer(listed))
    if (hasEnded) store.update({ conflict: null })
    else this.#current = conflict
  }

  /**
   * The conflict lasts until its end is durable. Otherwise it could return after a crash, when the new disks are no
   * longer unused.
   */
  get current(): CommitConflict | undefined {
    return this.#current
  }

  begin(conflict: Omit<CommitConflict, 'peers'>): void {
    assert(this.#current === undefined, 'a node has one conflict at a time (law R16.6)')
    this.#current = { ...conflict, peers: [] }
    this.#listMembers(this.#current)
    assert(this.#options.store.state.conflict === this.#current, 'a conflict is stored when it begins (law R16.6)')
  }

  /** The members that may still hold the other side's records. */
  remainingPeers(): readonly NodeId[] {
    const { peers, isPeer, isUnused } = this.#options
    assert(this.#current !== undefined, 'only a conflict has sides')
    const listed = this.#current.peers
    const isReplaced = (peer: NodeId): boolean => listed.some((entry) => entry.node === peer && !isPeer(entry))
    return peers().filter((peer) => !isReplaced(peer) || !isUnused(peer))
  }

  /** Call it periodically, and save the store afterwards. Returns true once, when the conflict has durably ended. */
  review(): boolean {
    const { store } = this.#options
    if (this.#current === undefined) return false
    if (store.state.conflict !== null) {
      this.#listMembers(this.#current)
      if (this.remainingPeers().length === 0) store.update({ conflict: null })
      return false
    }
    if (store.durable.conflict !== null) return false
    this.#current = undefined
    return true
  }

  /** Adds the members that the conflict does not list yet, with their present directories. */
  #listMembers(conflict: CommitConflict): void {
    const { self, store, peers, directoryOf } = this.#options
    const members = peers().flatMap((node) => {
      const directory = directoryOf(node)
      return directory === undefined ? [] : [{ node, directory }]
    })
    const added = [self, ...members].filter(({ node }) => !conflict.peers.some((listed) => listed.node === node))
    if (added.length === 0) return
    this.#current = { ...conflict, peers: [...conflict.peers, ...added] }
    store.update({ conflict: this.#current })
  }
}
