// The rules that detect a rollback (law R16 in docs/laws.md). They do no I/O.
//
// If a peer's copy of this node's history is ahead of the node's own, this node was rolled back. If two copies have
// forked, the two nodes store a separation. `isRunOpen` is true once this process has begun its run.

import { assert } from '#foundation/base/assert.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import type { CommitConflict, Separation } from './history-file.ts'
import type { HistoryStore } from './history-store.ts'
import { compareHistories, historiesAgree, type Run, type RunHistory, withNewRun } from './run-history.ts'

type Directory = Pick<RunHistory, 'node' | 'directory'>

export interface HistoryCheckOptions {
  readonly self: Directory
  readonly store: HistoryStore
  /**
   * True if every replica was marked as possibly having lost data when this process started. Such replicas don't vote
   * until they have recovered, so whatever the node has forgotten can do no harm.
   */
  readonly isRecovering: boolean
  /** Whether this is the current directory of another member. */
  readonly isPeer: (directory: Directory) => boolean
}

export type HistoryVerdict =
  /** `advanced` names the nodes for which the peer had a later history. */
  | { readonly kind: 'agrees'; readonly advanced: readonly NodeId[] }
  /** The peer has seen this node in a later state. */
  | { readonly kind: 'rolled-back' }
  | { readonly kind: 'forked'; readonly separation: Separation; readonly isNew: boolean }

export class HistoryCheck {
  readonly #options: HistoryCheckOptions

  constructor(options: HistoryCheckOptions) {
    this.#options = options
  }

  /**
   * This process's run, once it is durable. No peer may hear of it earlier, or a power cut would look like a rollback.
   */
  get run(): Run | undefined {
    const { store, self } = this.#options
    const last = store.runsOf(self.directory).at(-1)
    return store.state.isRunOpen && store.runsOf(self.directory, store.durable).at(-1)?.id === last?.id
      ? last
      : undefined
  }

  /** What this node tells its peers. */
  get histories(): readonly RunHistory[] {
    const { store, self } = this.#options
    const { histories, isRunOpen } = store.state
    if (!isRunOpen || this.run !== undefined) return histories
    return histories.map((history) =>
      history.node === self.node ? { ...history, runs: history.runs.slice(0, -1) } : history,
    )
  }

  /** The separations from directories that are still in the cluster. */
  get separations(): readonly Separation[] {
    return this.#options.store.state.separations.filter(this.#options.isPeer)
  }

  beginRun(run: Pick<Run, 'id' | 'lsn'>): void {
    const { store, self, isRecovering, isPeer } = this.#options
    assert(!store.state.isRunOpen, 'a process has one run (law R16)')
    const runs = withNewRun(store.runsOf(self.directory), { ...run, isRecovery: isRecovering })
    store.update({ isRunOpen: true, histories: store.state.histories.filter(isPeer), separations: this.separations })
    store.setHistory({ ...self, runs })
    assert(store.runsOf(self.directory).at(-1)?.id === run.id, "the new run ends this directory's history (law R16.1)")
  }

  /** Compares the peer's histories with this node's, and adopts the later ones if all agree. */
  compareAndAdopt(peer: Directory, theirs: readonly RunHistory[]): HistoryVerdict {
    const { store, self, isRecovering, isPeer } = this.#options
    assert(peer.node !== self.node, 'a node compares histories only with other nodes')
    const known = store.state.separations.find(({ directory }) => directory === peer.directory)
    if (known !== undefined && !this.#lift(known, theirs)) return { kind: 'forked', separation: known, isNew: false }
    const ours = new Map(store.state.histories.map(({ directory, runs }) => [directory, runs]))
    const orders = Map.groupBy(theirs, ({ directory, runs }) => compareHistories(ours.get(directory) ?? [], runs))
    const [forked] = orders.get('forked') ?? []
    if (forked !== undefined) {
      const separation = { ...peer, forked: { node: forked.node, directory: forked.directory } }
      store.update({ separations: [...store.state.separations, separation] })
      return { kind: 'forked', separation, isNew: true }
    }
    const later = orders.get('behind') ?? []
    const own = later.find(({ directory }) => directory === self.directory)
    if (own !== undefined) {
      if (!isRecovering || store.state.isRunOpen) return { kind: 'rolled-back' }
      store.setHistory(own)
    }
    const advanced = later.filter(isPeer)
    for (const history of advanced) {
      assert(history.node !== self.node, "only a recovery adopts a peer's account of this node (law R16.4)")
      if (!store.advance({ node: history.node, ...history.runs.at(-1)! })) store.setHistory(history)
    }
    return { kind: 'agrees', advanced: advanced.map(({ node }) => node) }
  }

  /**
   * Ends the separation if both nodes now agree on the history that had forked, as when one of them has got its proper
   * disk back. It is not enough that the fork is no longer visible: replacing the forked directory erases its history,
   * but the two nodes' logs still differ.
   */
  #lift(separation: Separation, theirs: readonly RunHistory[]): boolean {
    const { store } = this.#options
    assert(store.state.separations.includes(separation), 'only a stored separation is lifted (law R16.5)')
    const { directory } = separation.forked
    const runs = theirs.find((history) => history.directory === directory)?.runs ?? []
    if (!historiesAgree(store.runsOf(directory), runs)) return false
    store.update({ separations: store.state.separations.filter((other) => other !== separation) })
    return true
  }
}

const SEE_DIVERGED = 'see "When nodes have diverged" in docs/operations/snapshots.md'

export const describeSeparation = (self: NodeId, { node, forked }: Separation): string =>
  `nodes ${Math.min(self, node)} and ${Math.max(self, node)} have diverged, because node ${forked.node} was rolled back and served ` +
  `before that was detected. Each keeps its records, and they do not replicate to each other; ${SEE_DIVERGED}`

/**
 * Explains why a node that was told to drop committed records has stopped replicating. Omit `remaining`, the nodes
 * whose disks are not replaced yet, from a text that is sent to peers: they keep the text, and the list changes.
 */
export function describeConflict(
  self: NodeId,
  { leader }: Pick<CommitConflict, 'leader'>,
  remaining: readonly NodeId[] = [],
): string {
  const names = remaining.map((node) => `node ${node}`).join(', ')
  return (
    `node ${self} has diverged: node ${leader} told it to drop committed records, so a disk was rolled back or has lost writes. ` +
    `It keeps its records, and replicates with no node. Either replace the disk of node ${self}, or stop all other nodes and then ` +
    `replace all of their disks${names === '' ? '' : ` (not yet running on an unused disk: ${names})`}; ${SEE_DIVERGED}`
  )
}
