// Schedules the work of a node's Raft groups. Groups with something to send get one `pump` call per event loop turn,
// and groups whose deadline has passed get a `tick`, a bounded number at a time. A group with neither costs nothing
// here.
//
// The node serves bulk clients in rounds that span several turns, and their appends are sent once per round.

import { Heap } from '#foundation/base/collections/heap.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { RoundBatch } from '#foundation/env/scheduler/round-batch.ts'
import { forEachInTurns } from '#foundation/env/turns.ts'
import { type ElectionPriority, ElectionQueue } from './election-queue.ts'
import type { RaftGroup } from './group/group.ts'

/** How often the groups' deadlines are checked. */
const TICK_MS = 10
export const SCHEDULER_LIMITS = {
  /** Per tick, for leaders and for elections alike. */
  woken: 64,
  /** Per tick. Moving a due election to its queue is far cheaper than waking the group. */
  examined: 2_000,
  /** Per event loop turn. A turn of ordinary produce requests stays below this. */
  pumped: 2_000,
}

/**
 * A delayed commit notification is piggybacked on the group's next append. It is sent on its own only if the group
 * appends nothing between two sweeps. The sweep interval grows with the number of waiting groups, because each group
 * then appends less often.
 */
const SWEEP_MS_PER_GROUP = 4
const SWEEP_MS_MIN = 50
const SWEEP_MS_MAX = 500

export interface ScheduledGroup extends Pick<RaftGroup, 'deadlineMs' | 'pump' | 'tellCommit' | 'tick'> {
  readonly raft: Pick<RaftGroup['raft'], 'role'> & { readonly end: { readonly offset: number } }
}

export interface GroupSchedulerOptions<Group> {
  readonly env: Pick<Env, 'clock' | 'timers' | 'scheduler'>
  /** The queue for the group's due election, or undefined if it must not wait. */
  readonly priorityOf: (group: Group) => ElectionPriority | undefined
  readonly onPumped: () => void
}

interface Due<Group> {
  readonly group: Group
  readonly deadlineMs: number
}

export class RaftGroupScheduler<Group extends ScheduledGroup> {
  readonly elections: ElectionQueue<Group>
  readonly #options: GroupSchedulerOptions<Group>
  #dirty = new Set<Group>()
  /** Groups that become dirty at the end of the event loop scheduler's round. */
  readonly #bulk: RoundBatch<Group>
  /** Groups whose frames were refused because a lane was full. */
  readonly #blocked = new Set<Group>()
  /** An entry is stale unless `#deadlines` has the same deadline for its group. */
  #byDeadline = newDeadlineHeap<Group>()
  readonly #deadlines = new Map<Group, number>()
  /** The groups with a delayed commit, with their log end offset at the last sweep. */
  readonly #delayedCommits = new Map<Group, number | undefined>()
  /** Stays set while a sweep runs. */
  #sweepTimer: Timer | undefined
  #pumping: Timer | undefined
  #ticking: Timer | undefined
  #closed = false

  constructor(options: GroupSchedulerOptions<Group>) {
    this.#options = options
    this.elections = new ElectionQueue(options.env.clock)
    this.#bulk = new RoundBatch(options.env.scheduler, (groups) => {
      if (this.#closed) return
      for (const group of groups) this.#dirty.add(group)
      this.#pumping?.cancel()
      this.#pump()
    })
  }

  /** How many groups wait for a deadline that has not passed yet. */
  get timerCount(): number {
    return this.#deadlines.size
  }

  /**
   * Schedules the group's `pump` for the end of this event loop turn, or of the round if a bulk client has appended.
   */
  markDirty(group: Group): void {
    // Send a bulk client's appends together, because each send costs every follower an fsync, whatever its size.
    if (this.#bulk.defer(group)) return this.#options.env.scheduler.keepRoundLong()
    this.#dirty.add(group)
    this.#pumping ??= this.#options.env.timers.soon(this.#pump)
  }

  readonly #pump = (): void => {
    const dirty = this.#dirty
    this.#pumping = undefined
    this.#dirty = new Set()
    const later = dirty.size > SCHEDULER_LIMITS.pumped ? [...dirty].slice(SCHEDULER_LIMITS.pumped) : undefined
    for (const group of later ?? []) {
      dirty.delete(group)
      this.markDirty(group)
    }
    for (const group of dirty) group.pump()
    this.#options.onPumped()
  }

  /** Schedules the group's `pump` for the next call of `drained`. */
  awaitDrain(group: Group): void {
    this.#blocked.add(group)
  }

  drained(): void {
    for (const group of this.#blocked) this.markDirty(group)
    this.#blocked.clear()
  }

  /** Schedules the group's `tellCommit`, to run once the group has stopped appending. */
  commitWaits(group: Group): void {
    if (this.#delayedCommits.has(group)) return
    this.#delayedCommits.set(group, undefined)
    this.#sweepLater()
  }

  #sweepLater(): void {
    const delayMs = Math.max(SWEEP_MS_MIN, SWEEP_MS_PER_GROUP * this.#delayedCommits.size)
    this.#sweepTimer ??= this.#options.env.timers.after(Math.min(delayMs, SWEEP_MS_MAX), () => this.#sweep())
  }

  #sweep(): void {
    const visit = (group: Group): void => {
      if (!this.#delayedCommits.has(group)) return
      const end = group.raft.end.offset
      if (end === this.#delayedCommits.get(group)) {
        this.#delayedCommits.delete(group)
        group.tellCommit()
      } else {
        this.#delayedCommits.set(group, end)
      }
    }
    forEachInTurns(this.#options.env, [...this.#delayedCommits.keys()], visit, () => {
      this.#sweepTimer = undefined
      if (this.#delayedCommits.size > 0 && !this.#closed) this.#sweepLater()
    })
  }

  /** Schedules the group's `tick` for its new deadline. */
  deadlineMoved(group: Group): void {
    const { deadlineMs } = group
    this.elections.remove(group)
    if (deadlineMs === Infinity) {
      this.#deadlines.delete(group)
      this.elections.ended(group)
    } else if (this.#deadlines.get(group) !== deadlineMs) {
      this.#deadlines.set(group, deadlineMs)
      this.#byDeadline.push({ group, deadlineMs })
      this.#tickSoon()
    }
  }

  shut(group: Group): void {
    this.#dirty.delete(group)
    this.#bulk.delete(group)
    this.#blocked.delete(group)
    this.#deadlines.delete(group)
    this.#delayedCommits.delete(group)
    this.elections.remove(group)
    this.elections.ended(group)
  }

  close(): void {
    this.#closed = true
    this.#pumping?.cancel()
    this.#ticking?.cancel()
    this.#sweepTimer?.cancel()
  }

  #tickSoon(): void {
    this.#ticking ??= this.#options.env.timers.after(TICK_MS, () => this.#tick())
  }

  #tick(): void {
    this.#ticking = undefined
    for (const group of this.#takeDue()) this.#wake(group)
    this.elections.startSome(SCHEDULER_LIMITS.woken, (group) => {
      this.#wake(group)
      const { role } = group.raft
      return (role === 'pre-candidate' || role === 'candidate') && group.deadlineMs !== Infinity
    })
    if (this.#deadlines.size === 0) this.#byDeadline = newDeadlineHeap()
    if (this.#deadlines.size > 0 || !this.elections.isEmpty) this.#tickSoon()
  }

  /** Queues the due elections, earliest first, and returns the other groups that are due. */
  #takeDue(): Group[] {
    const { env, priorityOf } = this.#options
    const nowMs = env.clock.monotonicMs()
    const due: Group[] = []
    for (let count = 0; count < SCHEDULER_LIMITS.examined && due.length < SCHEDULER_LIMITS.woken; count++) {
      if ((this.#byDeadline.first?.deadlineMs ?? Infinity) > nowMs) break
      const { group, deadlineMs } = this.#byDeadline.pop()!
      if (this.#deadlines.get(group) !== deadlineMs) continue
      this.#deadlines.delete(group)
      const priority = group.raft.role === 'leader' ? undefined : priorityOf(group)
      if (priority === undefined) due.push(group)
      else this.elections.add(group, priority)
    }
    return due
  }

  #wake(group: Group): void {
    const before = group.deadlineMs
    group.tick()
    // A group reports only a deadline that has changed.
    if (group.deadlineMs === before) this.deadlineMoved(group)
  }
}

const newDeadlineHeap = <Group>(): Heap<Due<Group>> => new Heap((a, b) => a.deadlineMs < b.deadlineMs)
