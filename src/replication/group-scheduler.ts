// Schedules the work of a node's Raft groups. Groups with something to send get one `pump` call per event loop turn, and groups whose
// deadline has passed get a `tick`, a bounded number at a time.

import type { Clock, Timer, Timers } from '../env/env.ts'
import type { RaftGroup } from './group/group.ts'

/** How often the groups' deadlines are checked. */
const TICK_MS = 10
/** The most groups that may start an election in one tick. Thousands at once would starve the heartbeats. */
const WOKEN_PER_TICK_MAX = 64

/**
 * A delayed commit notification is piggybacked on the group's next append. It is sent on its own only if the group appends nothing
 * between two sweeps. The sweep interval grows with the number of waiting groups, because each group then appends less often.
 */
const SWEEP_MS_PER_GROUP = 4
const SWEEP_MS_MIN = 50
const SWEEP_MS_MAX = 500

interface Group extends Pick<RaftGroup, 'deadlineMs' | 'pump' | 'tellCommit' | 'tick'> {
  readonly raft: { readonly end: { readonly offset: number } }
}

interface Due {
  readonly group: Group
  readonly deadlineMs: number
}

export class RaftGroupScheduler {
  readonly #env: { readonly clock: Clock; readonly timers: Timers }
  readonly #onPumped: (() => void) | undefined
  #dirty = new Set<Group>()
  readonly #withDeadline = new Set<Group>()
  /** The groups with a delayed commit, with their log end offset at the last sweep. */
  readonly #delayedCommits = new Map<Group, number | undefined>()
  #sweepTimer: Timer | undefined
  #pumping: Timer | undefined
  #ticking: Timer | undefined

  constructor(env: { readonly clock: Clock; readonly timers: Timers }, onPumped?: () => void) {
    this.#env = env
    this.#onPumped = onPumped
  }

  /** Schedules the group's `pump` for the end of this event loop turn. */
  markDirty(group: Group): void {
    this.#dirty.add(group)
    this.#pumping ??= this.#env.timers.soon(this.#pump)
  }

  readonly #pump = (): void => {
    const dirty = this.#dirty
    this.#pumping = undefined
    this.#dirty = new Set()
    for (const group of dirty) group.pump()
    this.#onPumped?.()
  }

  /** Schedules the group's `tellCommit`, to run once the group has stopped appending. */
  commitWaits(group: Group): void {
    if (this.#delayedCommits.has(group)) return
    this.#delayedCommits.set(group, undefined)
    this.#sweepLater()
  }

  #sweepLater(): void {
    const delayMs = Math.max(SWEEP_MS_MIN, SWEEP_MS_PER_GROUP * this.#delayedCommits.size)
    this.#sweepTimer ??= this.#env.timers.after(Math.min(delayMs, SWEEP_MS_MAX), () => this.#sweep())
  }

  #sweep(): void {
    this.#sweepTimer = undefined
    for (const [group, lastEnd] of this.#delayedCommits) {
      const end = group.raft.end.offset
      if (end === lastEnd) {
        this.#delayedCommits.delete(group)
        group.tellCommit()
      } else {
        this.#delayedCommits.set(group, end)
      }
    }
    if (this.#delayedCommits.size > 0) this.#sweepLater()
  }

  /** Schedules the group's `tick` for its new deadline. */
  deadlineMoved(group: Group): void {
    this.#withDeadline.add(group)
    this.#tickSoon()
  }

  shut(group: Group): void {
    this.#dirty.delete(group)
    this.#withDeadline.delete(group)
    this.#delayedCommits.delete(group)
  }

  close(): void {
    this.#pumping?.cancel()
    this.#ticking?.cancel()
    this.#sweepTimer?.cancel()
  }

  #tickSoon(): void {
    this.#ticking ??= this.#env.timers.after(TICK_MS, () => this.#tick())
  }

  #tick(): void {
    this.#ticking = undefined
    const now = this.#env.clock.monotonicMs()
    // Tick the earliest deadlines first. A preferred leader has the earliest deadline in its group, so under load it still starts its
    // election first.
    const first: Due[] = []
    for (const group of this.#withDeadline) {
      const { deadlineMs } = group
      if (deadlineMs === Infinity) this.#withDeadline.delete(group)
      else if (deadlineMs <= now) insertByDeadline(first, { group, deadlineMs })
    }
    for (const { group } of first) group.tick()
    if (this.#withDeadline.size > 0) this.#tickSoon()
  }
}

/** Inserts into a bounded, sorted list of the earliest deadlines. Sorting thousands of groups would take longer than a tick. */
function insertByDeadline(first: Due[], due: Due): void {
  let at = first.length
  while (at > 0 && first[at - 1]!.deadlineMs > due.deadlineMs) at--
  first.splice(at, 0, due)
  if (first.length > WOKEN_PER_TICK_MAX) first.pop()
}
