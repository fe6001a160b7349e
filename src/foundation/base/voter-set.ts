// The configuration of a Raft group: one set of voters, or two sets during joint consensus (thesis 4.3). All quorum
// calculations are in this file, so that no caller can forget the second set (law R7 in docs/laws.md).

import { assert } from './assert.ts'
import type { NodeId } from './brand.ts'
import type { Voter } from './voter.ts'

export const VOTERS_MAX = 255

/** The smallest majority of a set with that many voters. */
export const majorityOf = (voters: number): number => (voters >> 1) + 1

/** An immutable Raft configuration, simple or joint. */
export class VoterSet {
  /** The only set, or the outgoing set of a joint pair. In preferred order. */
  readonly current: readonly Voter[]
  /** The incoming set of a joint pair, in preferred order. */
  readonly next: readonly Voter[] | undefined
  /** The voters of both sets, each once, those of the incoming set first. */
  readonly members: readonly Voter[]
  readonly nodes: readonly NodeId[]
  /** The node ids of each set: `current`, then `next` if there is one. */
  readonly sets: readonly (readonly NodeId[])[]
  #final: VoterSet | undefined

  constructor(current: readonly Voter[], next?: readonly Voter[]) {
    const problem = voterSetProblem(current, next)
    assert(problem === undefined, () => `a configuration in which ${problem}`)
    this.current = current
    this.next = next
    this.members =
      next === undefined ? current : [...next, ...current.filter(({ nodeId }) => !nodesOf(next).includes(nodeId))]
    this.nodes = nodesOf(this.members)
    this.sets = next === undefined ? [this.nodes] : [nodesOf(current), nodesOf(next)]
  }

  get isJoint(): boolean {
    return this.next !== undefined
  }

  /**
   * The configuration that remains when a change has finished: the incoming set alone, or this one if it is not joint.
   */
  get final(): VoterSet {
    return this.next === undefined ? this : (this.#final ??= new VoterSet(this.next))
  }

  has(node: NodeId): boolean {
    return this.nodes.includes(node)
  }

  /** Whether the node is in either set with exactly this directory id (law R6). */
  includes({ nodeId, directoryId }: Voter): boolean {
    return this.directoryOf(nodeId) === directoryId
  }

  directoryOf(node: NodeId): string | undefined {
    return this.members[this.nodes.indexOf(node)]?.directoryId
  }

  /** Whether the nodes that pass the test are a majority of each set. */
  hasQuorum(test: (node: NodeId) => boolean): boolean {
    for (const set of this.sets) if (count(set, test) < majorityOf(set.length)) return false
    return true
  }

  /** The greatest value that a majority of each set has reached. `compare` orders ascending. */
  reachedByQuorum<T>(valueOf: (node: NodeId) => T, compare: (a: T, b: T) => number): T {
    const first = reachedByMajority(this.sets[0]!.map(valueOf), compare)
    if (this.next === undefined) return first
    const second = reachedByMajority(this.sets[1]!.map(valueOf), compare)
    return compare(first, second) <= 0 ? first : second
  }

  /** Whether both configurations have the same voters in the same order. */
  equals(other: VoterSet): boolean {
    if (other === this) return true
    return isSameList(this.current, other.current) && isSameList(this.next ?? [], other.next ?? [])
  }

  /** For messages: `1,2,3`, or `1,2,3 -> 1,2,4`. */
  toString(): string {
    return this.sets.map((set) => set.join(',')).join(' -> ')
  }
}

/** Validates voter lists from external input. Returns an error message if they are not a valid configuration. */
export function voterSetProblem(current: readonly Voter[], next?: readonly Voter[]): string | undefined {
  for (const set of next === undefined ? [current] : [current, next]) {
    if (set.length === 0) return 'a set has no voters'
    if (set.length > VOTERS_MAX) return `a set has more than ${VOTERS_MAX} voters`
    if (new Set(nodesOf(set)).size < set.length) return 'a set names a node twice'
  }
  const twice = next?.find(({ nodeId, directoryId }) =>
    current.some((old) => old.nodeId === nodeId && old.directoryId !== directoryId),
  )
  return twice === undefined ? undefined : `node ${twice.nodeId} has two directories`
}

const nodesOf = (voters: readonly Voter[]): NodeId[] => voters.map(({ nodeId }) => nodeId)

function count(set: readonly NodeId[], test: (node: NodeId) => boolean): number {
  let passed = 0
  for (const node of set) if (test(node)) passed++
  return passed
}

/**
 * Returns the greatest value that a majority has reached. Sorts `values` in place by insertion sort, which is faster
 * than `Array.sort` for so few values.
 */
function reachedByMajority<T>(values: T[], compare: (a: T, b: T) => number): T {
  for (let i = 1; i < values.length; i++) {
    const value = values[i]!
    let at = i
    for (; at > 0 && compare(values[at - 1]!, value) < 0; at--) values[at] = values[at - 1]!
    values[at] = value
  }
  return values[majorityOf(values.length) - 1]!
}

function isSameList(a: readonly Voter[], b: readonly Voter[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ nodeId, directoryId }, i) => nodeId === b[i]!.nodeId && directoryId === b[i]!.directoryId)
  )
}
