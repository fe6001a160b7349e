// When the groups of a node get their turn: those that have something to send are pumped once a turn of the event loop, those
// whose deadline has come are woken, a bounded number at a time.

import type { Clock, Timer, Timers } from '../env/env.ts'
import type { RaftGroup } from './group.ts'

/** How often groups with a deadline are looked at. */
const TICK_MS = 10
/** Groups that may begin an election in one tick: thousands at once would drown the heartbeats. */
const WOKEN_PER_TICK_MAX = 64

/** A commit that may wait for the next records does so for this long at most. */
const COMMIT_WAIT_MS = 100

type Group = Pick<RaftGroup, 'deadlineMs' | 'pump' | 'tellCommit' | 'tick'>

interface Due {
  readonly group: Group
  readonly deadlineMs: number
}

export class Wakeups {
  readonly #env: { readonly clock: Clock; readonly timers: Timers }
  readonly #dirty = new Set<Group>()
  readonly #restless = new Set<Group>()
  readonly #untold = new Set<Group>()
  #telling: Timer | undefined
  #pumping: Timer | undefined
  #ticking: Timer | undefined

  constructor(env: { readonly clock: Clock; readonly timers: Timers }) {
    this.#env = env
  }

  /** `pump` it at the end of this turn. */
  markDirty(group: Group): void {
    this.#dirty.add(group)
    this.#pumping ??= this.#env.timers.soon(() => {
      this.#pumping = undefined
      const dirty = [...this.#dirty]
      this.#dirty.clear()
      for (const each of dirty) each.pump()
    })
  }

  /** Its `tellCommit` is called with those of all others, so their messages leave together. */
  commitWaits(group: Group): void {
    this.#untold.add(group)
    this.#telling ??= this.#env.timers.after(COMMIT_WAIT_MS, () => {
      this.#telling = undefined
      const untold = [...this.#untold]
      this.#untold.clear()
      for (const each of untold) each.tellCommit()
    })
  }

  /** `tick` it when its deadline has come. */
  deadlineMoved(group: Group): void {
    this.#restless.add(group)
    this.#tickSoon()
  }

  shut(group: Group): void {
    this.#dirty.delete(group)
    this.#restless.delete(group)
    this.#untold.delete(group)
  }

  close(): void {
    this.#pumping?.cancel()
    this.#ticking?.cancel()
    this.#telling?.cancel()
  }

  #tickSoon(): void {
    this.#ticking ??= this.#env.timers.after(TICK_MS, () => this.#tick())
  }

  #tick(): void {
    this.#ticking = undefined
    const now = this.#env.clock.monotonicMs()
    // Those whose turn was first: where many wait, each voter then begins with the groups that it is to lead.
    const first: Due[] = []
    for (const group of this.#restless) {
      const { deadlineMs } = group
      if (deadlineMs === Infinity) this.#restless.delete(group)
      else if (deadlineMs <= now) takeIn(first, { group, deadlineMs })
    }
    for (const { group } of first) group.tick()
    if (this.#restless.size > 0) this.#tickSoon()
  }
}

/** Keeps the earliest, in order. To sort all of them in each tick would take longer than the tick where thousands wait. */
function takeIn(first: Due[], due: Due): void {
  let at = first.length
  while (at > 0 && first[at - 1]!.deadlineMs > due.deadlineMs) at--
  first.splice(at, 0, due)
  if (first.length > WOKEN_PER_TICK_MAX) first.pop()
}
