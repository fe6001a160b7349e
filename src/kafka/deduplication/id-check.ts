// Checks the ids of one produced batch against all partitions that share them (law R22 in docs/laws.md). It runs before
// the append, and `verdictOf` is valid in the step that appends.
//
// It asks the queue's partitions for each id's newest record, then the schedule topic for its windows and releases, and
// last whether those records still hold their ids. In that order, a release can't expire unseen.

import {
  type IdName,
  type IdVerdict,
  isJobUnfinished,
  type QueuedIdHolder,
  type QueueIdVerdicts,
  UNTIL_FINISHED,
} from '#foundation/base/features/unique-job-terms.ts'
import type { Deadline } from '#foundation/env/retry.ts'
import type { BatchRecordIds } from '#foundation/records/record-ids.ts'
import type { IdClaim } from './id-claims.ts'
import type { IdLeader } from './id-leader.ts'
import { type HolderAnswer, type IdCluster, type IdScope, SCHEDULE_RANK } from './ports.ts'

/** Bounds the size of an RPC. */
const IDS_PER_CALL_MAX = 1000
const NO_ID = new Uint8Array(0)

export class IdCheck implements QueueIdVerdicts {
  readonly leader: IdLeader
  readonly records: readonly BatchRecordIds[]
  readonly #cluster: IdCluster
  /** The batch's ids, each with the group that its first record names. */
  readonly #ids = new Map<IdName, string>()
  readonly #claim: IdClaim
  readonly #verdicts = new Map<IdName, Exclude<IdVerdict, 'free'>>()
  readonly #holders = new Map<IdName, QueuedIdHolder>()
  /** Set once every partition of this scope has answered. */
  #answered: IdScope | undefined
  #isValid: boolean | undefined

  constructor(cluster: IdCluster, leader: IdLeader, records: readonly BatchRecordIds[]) {
    this.#cluster = cluster
    this.leader = leader
    this.records = records
    for (const { deduplicationId, jobId, groupId } of records) {
      if (deduplicationId !== undefined) this.#ids.getOrInsert(deduplicationId, groupId)
      if (jobId !== undefined) this.#ids.getOrInsert(jobId, groupId)
    }
    this.#claim = leader.claims.begin(this.#ids)
  }

  /** Returns undefined if there is nothing to wait for, as for new ids in a queue that has one partition and no schedules. */
  run(deadline: () => Deadline): Promise<void> | undefined {
    const { ids, hasCaughtUp, partition } = this.leader
    const scope = this.#cluster.scopeOf(partition.topic)
    const isAlone = hasCaughtUp && scope?.partitionCount === 1 && scope.scheduleTopicId === undefined
    if (isAlone && ids !== undefined && this.#ids.keys().every((id) => ids.lacks(id)) && this.hasSoundClock())
      return void (this.#answered = scope)
    return this.#ask(deadline())
  }

  end(): void {
    this.leader.claims.end(this.#claim)
  }

  /** Call it in the step that appends, before `verdictOf`. */
  revalidate(): void {
    const { leader } = this
    const [then, now] = [this.#answered, this.#cluster.scopeOf(leader.partition.topic)]
    this.#isValid =
      then !== undefined &&
      then.topicId === now?.topicId &&
      then.partitionCount === now.partitionCount &&
      then.scheduleTopicId === now.scheduleTopicId &&
      leader.isCurrent &&
      leader.claims.isActive(this.#claim)
  }

  verdictOf(id: IdName): IdVerdict {
    if (this.#isValid !== true) return 'undecided'
    return this.#verdicts.get(id) ?? (this.#claim.lost.has(id) ? 'undecided' : 'free')
  }

  holderOf(id: IdName): QueuedIdHolder | undefined {
    return this.#holders.get(id)
  }

  /** A TTL counts from the leader's clock, so a batch with one needs a clock that agrees with the majority's. */
  hasSoundClock(): boolean {
    const { voterSet } = this.leader.partition.log
    return (
      this.records.every(({ ttlMs }) => ttlMs === undefined) || this.#cluster.clocks.agreesWithLastSamples(voterSet)
    )
  }

  async #ask(deadline: Deadline): Promise<void> {
    const { leader } = this
    await leader.catchUp(this.#cluster)
    if (!this.hasSoundClock()) await this.#cluster.clocks.check(leader.partition.log.voterSet)
    const scope = this.#cluster.scopeOf(leader.partition.topic)
    if (scope === undefined) return
    const ids = [...this.#ids.keys()]
    for (let from = 0; from < ids.length; from += IDS_PER_CALL_MAX) {
      if (deadline.isExpired || !(await this.#askAbout(ids.slice(from, from + IDS_PER_CALL_MAX), scope, deadline)))
        return
    }
    this.#answered = scope
  }

  /** Resolves with whether every partition has answered. */
  async #askAbout(ids: readonly IdName[], scope: IdScope, deadline: Deadline): Promise<boolean> {
    const { topicId, partitionCount, scheduleTopicId } = scope
    const { rank: asker, hasCaughtUp } = this.leader
    const answers = await Promise.all(
      Array.from({ length: partitionCount }, (_, partition) =>
        partition === asker
          ? this.#findOwn(ids, deadline)
          : this.#cluster.findHolders({ topicId, partition, asker, ids }),
      ),
    )
    if (!answers.every((answer) => answer !== undefined)) return false
    for (const { contended } of answers) for (const id of contended) this.#verdicts.set(id, 'undecided')
    let holders = answers.flatMap((answer) => answer.holders)
    if (scheduleTopicId !== undefined) {
      const windows = await this.#cluster.findWindows({ topicId: scheduleTopicId, partition: 0, asker, ids, holders })
      if (windows === undefined) return false
      for (const id of windows.contended) this.#verdicts.set(id, 'undecided')
      for (const id of windows.delayed) this.#verdicts.set(id, 'delayed')
      for (const id of windows.taken) this.#verdicts.set(id, 'taken')
      holders = holders.filter((_, i) => !windows.areReleased[i])
    }
    const holding = await this.stillHolding(holders, topicId)
    // Only current metadata proves that there is no schedule topic, which may have a release.
    if (holding === undefined || (holding.length > 0 && scheduleTopicId === undefined && !hasCaughtUp)) return false
    for (const holder of holding) {
      this.#verdicts.set(holder.id, 'taken')
      this.#holders.set(holder.id, holder)
    }
    return true
  }

  /** A free id needs no read barrier here, because a deposed leader can't commit the batch. */
  async #findOwn(ids: readonly IdName[], deadline: Deadline): Promise<HolderAnswer | undefined> {
    const holders = await this.leader.ids!.find(ids, deadline)
    if (holders === undefined || (holders.length > 0 && !(await this.leader.confirm()))) return undefined
    return { holders, contended: [] }
  }

  /** The records whose TTL has not ended, or whose job is unfinished. Undefined if that is not known. */
  async stillHolding(holders: readonly QueuedIdHolder[], topicId: string): Promise<QueuedIdHolder[] | undefined> {
    const cluster = this.#cluster
    const { voterSet } = this.leader.partition.log
    const timed = holders.filter(({ untilMs }) => untilMs !== UNTIL_FINISHED)
    const isClockSound = timed.length === 0 || cluster.clocks.agreesWithLastSamples(voterSet)
    if (!isClockSound && (await cluster.clocks.check(voterSet)) !== 'agrees') return undefined
    const holding = timed.filter(({ untilMs }) => cluster.nowMs() < untilMs)
    // A finished job looks unfinished once its group is deleted. So if the new job names another group, and the
    // holder's no longer reads the queue, any group counts. A release names no group, and must find every holder.
    const mayBeRelease = (id: IdName): boolean => this.leader.rank === SCHEDULE_RANK && this.#ids.get(id) === ''
    const allowsAnyGroup = ({ id, groupId }: QueuedIdHolder): boolean =>
      groupId === '' || (groupId !== this.#ids.get(id) && !mayBeRelease(id))
    const calls = Map.groupBy(
      holders.filter(({ untilMs }) => untilMs === UNTIL_FINISHED),
      (holder) => `${holder.partition} ${allowsAnyGroup(holder)} ${holder.groupId}`,
    )
    const ask = async (ofGroup: QueuedIdHolder[]): Promise<boolean> => {
      const { partition, groupId } = ofGroup[0]!
      const jobs = ofGroup.map(({ offset }) => ({ offset, id: NO_ID, dueMs: -1 }))
      const orAnyGroup = allowsAnyGroup(ofGroup[0]!)
      const progress = await cluster.progressOf({ topicId, partition, groupId, orAnyGroup, jobs })
      if (progress !== undefined) holding.push(...ofGroup.filter((_, i) => isJobUnfinished(progress[i]!)))
      return progress !== undefined
    }
    return (await Promise.all(Array.from(calls.values(), ask))).every(Boolean) ? holding : undefined
  }
}
