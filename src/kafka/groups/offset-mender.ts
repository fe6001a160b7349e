// Mends the committed offsets of one coordinator partition after a loss, and stamps each commit with the era in which
// it is known to be valid (law R17 in docs/laws.md).
//
// A running consumer holds its position in memory, and many clients never check it. So the group's members are removed
// before the offsets are written: their commits then fail, and they join again and fetch the mended offsets.

import { assert } from '#foundation/base/assert.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import { type EraStart, isRecentEra } from '#foundation/base/era.ts'
import { lacksAncestry, ancestryIn } from '#foundation/base/stored-position.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  type KnownEra,
  type LogEras,
  type LossView,
  MendingLoop,
  type TopicIdPartition,
} from '#log/replicated-log/position-mending.ts'
import { ClassicGroup } from './classic/classic-group.ts'
import type { CommittedOffsetEntry } from './committed-offsets.ts'
import { ReconcilingGroup } from './heartbeat/reconciling-group.ts'
import type { CoordinatedGroups } from './coordinated-groups.ts'
import {
  hasEarlierEpoch,
  isMendedToFork,
  isUnchecked,
  isUncheckedAfterLoss,
  LOG_END_OFFSET,
  mayBeOfOtherBranch,
  mendedEntry,
  needsMending,
  offsetAfterLosses,
  withoutEarlierEpoch,
} from './offsets-after-loss.ts'
import { type Cohort, type StoredEarlierMembers, UNKNOWN_ERA } from './earlier-members-records.ts'
import { EarlierMembers } from './earlier-members.ts'
import { LINKED_OFFSET_EPOCH, type OffsetEntry, type OffsetRecord, topicIdOf } from './group-records.ts'
import { MendedOffsetFetchers } from './mended-offset-fetchers.ts'
import type { OffsetCommit } from './offsets-partition.ts'

/**
 * How long after a mend a commit may still come from a consumer that read the lost records: the default
 * `max.poll.interval.ms`.
 */
const ZOMBIE_MS = 300_000
/** How long after a loss a group's first commit needs proof, if it comes from outside the group. */
const FIRST_COMMIT_MS = 3_600_000
const REFUSAL_LOG_INTERVAL_MS = 60_000
const NAMED_MAX = 20

type Committer = Omit<OffsetCommit, 'offsets'>
type ErasOf = (of: TopicIdPartition) => LogEras | undefined
type TopicPartition = Pick<CommittedOffsetEntry, 'topic' | 'partition'>

/** Any other commit may be a reset. */
const isOfConsumer = (commit: Committer): boolean => commit.isTransactional || commit.generationIdOrMemberEpoch >= 0

const namesOf = (offsets: readonly CommittedOffsetEntry[]): string =>
  offsets
    .slice(0, NAMED_MAX)
    .map(({ topic, partition, entry }) => `${topic}-${partition} at ${entry.offset}`)
    .join(', ')

export class OffsetMender {
  readonly earlierMembers: EarlierMembers
  readonly fetchers = new MendedOffsetFetchers()
  /** The fetches that named the partition, as that of a starting consumer does, since the latest loss. */
  readonly #starts = new MendedOffsetFetchers()
  readonly #host: CoordinatedGroups
  readonly #losses: LossView
  readonly #loop: MendingLoop
  readonly #refusals: QuietLog
  readonly #stopListening: () => void
  /** The groups that may have offsets to mend. */
  readonly #waiting = new Set<string>()
  #mustScan = false
  /** When this node last learned of a loss, or became the coordinator after one. */
  #lossNotedAtMs = -Infinity

  constructor(host: CoordinatedGroups, losses: LossView) {
    this.#host = host
    this.#losses = losses
    this.#refusals = new QuietLog({ ...host.env, intervalMs: REFUSAL_LOG_INTERVAL_MS })
    this.earlierMembers = new EarlierMembers(host, losses)
    this.#loop = new MendingLoop({ env: host.env, partition: host.coordinatorPartition, mend: () => this.#mendAll() })
    this.#stopListening = losses.onNewEra(() => this.#requestScan())
  }

  close(): void {
    this.#stopListening()
  }

  /** Called when this node becomes the coordinator. */
  start(stored: StoredEarlierMembers): void {
    this.#waiting.clear()
    this.fetchers.clear()
    this.earlierMembers.start(stored)
    if (this.#losses.hasLosses) this.#requestScan()
  }

  /** Resolves when these offsets are mended, or can't be for now. Undefined if none needs it. */
  mendNow(groupId: string, offsets: () => Iterable<CommittedOffsetEntry>): Promise<unknown> | undefined {
    if (!this.#losses.hasLosses || ![...offsets()].some((offset) => this.#needsMending(offset))) return undefined
    this.#request(groupId)
    return this.#loop.settled
  }

  /**
   * The offset to report, also while an open transaction delays its mend. Undefined if the leader has yet to say where
   * the loss offset is.
   */
  reported(offset: CommittedOffsetEntry): OffsetEntry | undefined {
    const { entry } = offset
    const era = this.#eraOf(offset)
    if (era === undefined || !needsMending(entry, era)) return entry
    const eraStarts = this.#losses.cachedEraStarts(this.#idOf(offset))
    if (eraStarts === undefined) return isUnchecked(entry, era) ? undefined : entry
    return { ...withoutEarlierEpoch(entry, era), offset: offsetAfterLosses(entry, { eraStarts, logStart: 0 }) }
  }

  /**
   * A consumer outside the group can't be removed, so its first commit after a mend is compared with the log end
   * offset. Resolves with the function that finds an offset beyond it. Undefined if the commit needs no such check.
   */
  prepareCommit(groupId: string): Promise<(topic: string, partition: number, offset: number) => boolean> | undefined {
    if (!this.#losses.hasLosses) return undefined
    const committed = () => this.#host.offsets.committed.of(groupId)
    const mended = () => [...committed()].filter(({ entry }) => this.#isJustMended(entry))
    const mending = this.mendNow(groupId, committed)
    if (mending === undefined && mended().length === 0) return undefined
    return Promise.resolve(mending).then(async () => {
      const erasOf = await this.#losses.readEras(mended().map((offset) => this.#idOf(offset)))
      return (topic, partition, offset) => offset > (erasOf(this.#idOf({ topic, partition }))?.logEnd ?? Infinity)
    })
  }

  /** Call it when a client has fetched the group's offset of a partition by name. `entry` is undefined if there is none. */
  noteStart(
    client: Pick<Committer, 'groupId' | 'connection'>,
    at: TopicPartition,
    entry: OffsetEntry | undefined,
  ): void {
    if (entry === undefined ? this.#hasRecentLoss(at) : entry.mendedAtMs !== undefined) this.#starts.note(client, at)
  }

  #hasRecentLoss(at: TopicPartition): boolean {
    const { clock } = this.#host.env
    if (clock.monotonicMs() - this.#lossNotedAtMs > FIRST_COMMIT_MS) return false
    const era = this.#losses.eraOf(this.#idOf(at))
    return era?.isTracked === true && isRecentEra(era.epoch, clock.nowMs())
  }

  /** Whether a commit from outside the group shows neither by its leader epoch nor by a fetch that it follows the loss. */
  #mayPredateLoss(commit: Committer, offset: CommittedOffsetEntry): boolean {
    const { entry } = offset
    if (commit.isOfTool || commit.isOfRestore || entry.leaderEpoch === LINKED_OFFSET_EPOCH) return false
    if (commit.generationIdOrMemberEpoch >= 0 || (this.#host.groups.get(commit.groupId)?.memberCount ?? 0) > 0)
      return false
    if (entry.leaderEpoch > 0 && !hasEarlierEpoch(entry, this.#eraOf(offset)!)) return false
    // A transaction's offsets come over the producer's connection.
    return !(commit.isTransactional ? this.#starts.hasAny(commit, offset) : this.#starts.has(commit, offset))
  }

  /** Refuses offsets that may come from a consumer that has read lost records. */
  checkCommit(commit: OffsetCommit): ErrorCode {
    if (!this.#losses.hasLosses) return ErrorCode.NONE
    if (commit.isTransactional) return this.#checkTransactionalCommit(commit, commit.offsets)
    const stale: CommittedOffsetEntry[] = []
    for (const offset of commit.offsets) {
      const previous = this.#replacedWithoutProof(commit, offset)
      if (previous === undefined) continue
      if (isUnchecked(previous, this.#eraOf(offset)!)) {
        this.#request(commit.groupId)
        return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
      }
      if (offset.entry.offset > previous.offset && !this.#isJudgedByEpoch(offset, previous)) stale.push(offset)
    }
    if (stale.length === 0) return ErrorCode.NONE
    this.#refusals.write(
      'warn',
      'stale',
      'a commit was refused, because its consumer may have read records that were lost since. Restart the consumer, ' +
        'or move the offset with "chronik group reset-offsets"',
      { event: 'group', group: commit.groupId, count: stale.length, offsets: namesOf(stale) },
    )
    return ErrorCode.OFFSET_OUT_OF_RANGE
  }

  /**
   * The offset that a commit from outside the group replaces, if a loss has affected it, and nothing shows that the
   * client knows of the loss.
   */
  #replacedWithoutProof(commit: Committer, offset: CommittedOffsetEntry): OffsetEntry | undefined {
    const { entry } = offset
    if (isOfConsumer(commit) || commit.isOfTool || commit.isOfRestore || entry.leaderEpoch === LINKED_OFFSET_EPOCH)
      return undefined
    const era = this.#eraOf(offset)
    const previous = this.#previous(commit.groupId, offset)
    if (era?.isTracked !== true || previous === undefined) return undefined
    if (isUnchecked(previous, era)) return previous
    if (previous.mendedAtMs === undefined || this.fetchers.has(commit, offset)) return undefined
    if (entry.leaderEpoch <= 0 || hasEarlierEpoch(entry, era)) return previous
    // A client that detects truncations goes back only to the latest loss offset, which may lie beyond the fork of the
    // histories.
    return isMendedToFork(previous) ? previous : undefined
  }

  /** Whether the commit has an epoch of an earlier era, and either lies below the loss offset or will be mended. */
  #isJudgedByEpoch(offset: CommittedOffsetEntry, previous: OffsetEntry): boolean {
    const { entry } = offset
    if (!hasEarlierEpoch(entry, this.#eraOf(offset)!)) return false
    const loss = this.#losses.cachedEraStarts(this.#idOf(offset))?.at(-1)
    return this.isLostEpoch(entry.leaderEpoch, previous, loss) || entry.offset <= (loss?.startOffset ?? -1)
  }

  /** Refuses a transaction's offsets if its input may have been lost, so that the transaction is aborted. */
  #checkTransactionalCommit(commit: Committer, offsets: readonly CommittedOffsetEntry[]): ErrorCode {
    const { groupId } = commit
    const group = this.#host.groups.get(groupId)
    // A commit without a generation does not show whether its consumer was removed, unless the group has yet to form
    // again.
    const mayBeZombie =
      commit.generationIdOrMemberEpoch < 0 && group?.protocolType !== null && group?.state !== 'Stable'
    for (const offset of offsets) {
      const era = this.#eraOf(offset)
      const previous = this.#previous(groupId, offset)
      if (era === undefined) continue
      if (previous !== undefined && isUnchecked(previous, era)) {
        // Overlapping transactions would otherwise delay the mend for ever.
        this.#request(groupId)
        return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
      }
      const passesMend = previous?.mendedAtMs !== undefined && offset.entry.offset > previous.offset
      if (passesMend && mayBeZombie && this.#isJustMended(previous)) return ErrorCode.ILLEGAL_GENERATION
      const needsProof = passesMend || (previous === undefined && this.#hasRecentLoss(offset))
      if (needsProof && this.#mayPredateLoss(commit, offset)) return ErrorCode.ILLEGAL_GENERATION
    }
    return ErrorCode.NONE
  }

  /**
   * Returns the offsets with the era in which they are known to be valid. Call it in the turn in which they are
   * appended.
   */
  stamp(commit: Committer, offsets: readonly CommittedOffsetEntry[]): readonly CommittedOffsetEntry[] {
    if (!this.#losses.hasLosses && this.#losses.clusterEra === 0) return offsets
    this.earlierMembers.noteNewEra()
    const stamped = offsets.map((offset) => {
      const entry = this.#stampedEntry(commit, offset)
      // A stale consumer's next commit may pass the loss offset, even if this one does not.
      const mendedAtMs = this.#replacedWithoutProof(commit, offset)?.mendedAtMs
      return { ...offset, entry: mendedAtMs === undefined ? entry : { ...entry, mendedAtMs } }
    })
    if (this.#stale(stamped).length > 0) this.#request(commit.groupId)
    return stamped
  }

  /**
   * Names the group if an accepted commit may come from a consumer that has read on across a loss offset. Call it
   * before the append.
   */
  warnIfUnproven(commit: Committer, offsets: readonly CommittedOffsetEntry[]): void {
    if (!this.#losses.hasLosses) return
    const unproven = offsets.filter((offset) => this.#isUnproven(commit, offset))
    if (unproven.length === 0) return
    this.#host.env.log.warn(
      'a group may have skipped records: nothing proves its commit in a partition that has lost records. ' +
        'If its consumer has run since before the loss, stop it and reset the group. See docs/operations/lost-disks.md',
      { event: 'group', group: commit.groupId, count: unproven.length, offsets: namesOf(unproven) },
    )
  }

  /**
   * Holds only for a group's first commit in the partition, or its first after the loss, so the warning does not
   * repeat.
   */
  #isUnproven(commit: Committer, offset: CommittedOffsetEntry): boolean {
    const { entry } = offset
    const era = this.#eraOf(offset)
    if (era?.isTracked !== true || needsMending(entry, era)) return false
    const previous = this.#previous(commit.groupId, offset)
    // `checkCommit` has judged the others.
    if (previous !== undefined && !commit.isTransactional) return false
    if (entry.leaderEpoch !== NO_EPOCH) {
      // A client that detects truncations goes back only to the latest loss offset, which lies beyond the fork of the
      // histories.
      return commit.generationIdOrMemberEpoch < 0 && isMendedToFork(previous) && entry.offset > previous.offset
    }
    if ((this.#host.groups.get(commit.groupId)?.memberCount ?? 0) === 0) return false
    if (previous === undefined) return this.#cohortsOf(commit, offset).some(({ era: before }) => before === UNKNOWN_ERA)
    if (commit.generationIdOrMemberEpoch >= 0) return false
    return isUnchecked(previous, era) || (previous.mendedAtMs !== undefined && entry.offset > previous.offset)
  }

  #isJustMended({ mendedAtMs }: OffsetEntry): boolean {
    return mendedAtMs !== undefined && this.#host.env.clock.nowMs() - mendedAtMs < ZOMBIE_MS
  }

  #stampedEntry(commit: Committer, offset: CommittedOffsetEntry): OffsetEntry {
    const previous = this.#previous(commit.groupId, offset)
    const era = this.#eraOf(offset)
    const eraStarts = this.#losses.cachedEraStarts(this.#idOf(offset))
    const checkedEra = this.#checkedEraOf(commit, offset)
    const kept = checkedEra === previous?.checkedEra ? previous.ancestry : undefined
    const isCurrent = checkedEra === eraStarts?.at(-1)?.era
    const ancestry = kept ?? (isCurrent ? ancestryIn(eraStarts, previous?.ancestry) : undefined)
    const entry = checkedEra > 0 ? { ...offset.entry, checkedEra, ...(ancestry && { ancestry }) } : offset.entry
    if (era === undefined || !hasEarlierEpoch(entry, era)) return entry
    // A consumer that is still below the loss offset commits earlier epochs, and needs no mend.
    const isValid = eraStarts !== undefined && offsetAfterLosses(entry, { eraStarts, logStart: 0 }) === entry.offset
    if (isOfConsumer(commit)) return isValid ? withoutEarlierEpoch(entry, era) : entry
    if (!this.isLostEpoch(entry.leaderEpoch, previous, eraStarts?.at(-1))) return withoutEarlierEpoch(entry, era)
    if (!isValid) return entry
    // Its next commit may cross the loss offset in the same epoch.
    return { ...withoutEarlierEpoch(entry, era), ...(checkedEra > 0 && { droppedEpoch: entry.leaderEpoch }) }
  }

  /**
   * Whether the group has read lost records in this epoch of an earlier era. Any other epoch may come from a tool that
   * copies offsets from another cluster, and proves nothing.
   */
  isLostEpoch(epoch: number, previous: OffsetEntry | undefined, loss: EraStart | undefined): boolean {
    if (previous === undefined) return false
    const committed = previous.leaderEpoch > 0 ? previous.leaderEpoch : previous.droppedEpoch
    return epoch === (committed ?? (this.#isJustMended(previous) ? loss?.previousEpoch : undefined))
  }

  #checkedEraOf(commit: Committer, offset: CommittedOffsetEntry): number {
    const previous = this.#previous(commit.groupId, offset)
    const era = this.#eraOf(offset)
    // Only a mend, which removes the members, shows that they no longer hold positions from before a loss.
    if (previous !== undefined && (isOfConsumer(commit) || era === undefined)) return previous.checkedEra ?? 0
    const current = this.#losses.checkedEraOf(this.#idOf(offset))
    if (!isOfConsumer(commit)) {
      const isFirstAfterLoss = previous === undefined && era !== undefined && this.#hasRecentLoss(offset)
      return isFirstAfterLoss && this.#mayPredateLoss(commit, offset) ? era.era - 1 : current
    }
    // The clients that commit leader epochs in transactions detect a truncation themselves (KIP-320), and moving them
    // back would duplicate their output.
    const { entry } = offset
    if (commit.isTransactional && era && entry.leaderEpoch > 0 && !hasEarlierEpoch(entry, era)) return current
    const eraBefore = (cohort: Cohort): number => {
      if (cohort.era !== UNKNOWN_ERA) return cohort.era
      return era?.isTracked === true && isRecentEra(era.epoch, cohort.notedAtMs) ? current - 1 : current
    }
    return Math.min(current, ...this.#cohortsOf(commit, offset).map(eraBefore))
  }

  #cohortsOf({ groupId, memberId }: Committer, { topic }: TopicPartition): readonly Cohort[] {
    return this.earlierMembers.cohortsOf(groupId, memberId, topic)
  }

  #previous(groupId: string, { topic, partition, entry }: CommittedOffsetEntry): OffsetEntry | undefined {
    const previous = this.#host.offsets.appended(groupId, topic, partition)
    return (topicIdOf(previous) ?? entry.topicId) === entry.topicId ? previous : undefined
  }

  #idOf({ topic, partition }: TopicPartition): TopicIdPartition {
    return { topicId: this.#host.metadata.topicId(topic), partition }
  }

  /** Undefined also for an offset of a deleted topic whose name was reused. */
  #eraOf(offset: CommittedOffsetEntry): KnownEra | undefined {
    if (!this.#losses.hasLosses) return undefined
    const id = this.#idOf(offset)
    return (topicIdOf(offset.entry) ?? id.topicId) === id.topicId ? this.#losses.eraOf(id) : undefined
  }

  #needsMending(offset: CommittedOffsetEntry): boolean {
    const era = this.#eraOf(offset)
    return era !== undefined && needsMending(offset.entry, era)
  }

  /** Includes the valid offsets that only lack their ancestry, for which no request waits. */
  #stale(offsets: Iterable<CommittedOffsetEntry>): CommittedOffsetEntry[] {
    return [...offsets].filter((offset) => {
      const era = this.#eraOf(offset)
      return era !== undefined && (needsMending(offset.entry, era) || lacksAncestry(offset.entry, era))
    })
  }

  /** Includes the committed offsets that an open transaction may yet replace. */
  #staleOf(groupId: string): CommittedOffsetEntry[] {
    const { offsets } = this.#host
    const replaced = offsets.hasPending(groupId) ? [...offsets.committed.of(groupId)] : []
    const unstable = replaced.filter(({ topic, partition }) => offsets.isUnstable(groupId, topic, partition))
    return this.#stale([...offsets.latest(groupId), ...unstable])
  }

  #request(groupId: string): void {
    this.#waiting.add(groupId)
    this.#loop.request()
  }

  #requestScan(): void {
    this.#lossNotedAtMs = this.#host.env.clock.monotonicMs()
    this.#starts.clear()
    this.#mustScan = true
    this.#loop.request()
  }

  async #mendAll(): Promise<boolean> {
    const { groups, coordinatorPartition } = this.#host
    this.earlierMembers.noteNewEra()
    if (this.#mustScan) this.earlierMembers.cleanUp()
    if (this.#mustScan) for (const groupId of groups.keys()) this.#waiting.add(groupId)
    this.#mustScan = false
    const stale = new Map<string, readonly CommittedOffsetEntry[]>()
    for (const groupId of this.#waiting) {
      const offsets = this.#staleOf(groupId)
      if (offsets.length === 0) this.#waiting.delete(groupId)
      else stale.set(groupId, offsets)
    }
    if (stale.size === 0) return true
    const erasOf = await this.#losses.readEras([...stale.values()].flat().map((offset) => this.#idOf(offset)))
    if (coordinatorPartition.serving === undefined) return true
    await Promise.all(Array.from(stale.keys(), (groupId) => this.#mendGroup(groupId, erasOf)))
    return [...stale.keys()].every((groupId) => this.#staleOf(groupId).length === 0)
  }

  async #mendGroup(groupId: string, erasOf: ErasOf): Promise<void> {
    const { env, offsets, coordinatorPartition } = this.#host
    const hasMembers = (this.#host.groups.get(groupId)?.memberCount ?? 0) > 0
    const options = { nowMs: env.clock.nowMs(), hasMembers }
    const changes = this.#staleOf(groupId).flatMap((offset) => {
      const logEras = erasOf(this.#idOf(offset))
      // A later record would override the offset of an open transaction, which must count if the transaction commits.
      if (logEras === undefined || offsets.isUnstable(groupId, offset.topic, offset.partition)) return []
      const before = offset.entry
      const entry = mendedEntry(before, logEras, options)
      const isBackward = entry.offset <= before.offset || before.offset === LOG_END_OFFSET
      assert(isBackward, 'a mend never moves an offset forward (law R17)')
      const removesMembers = entry.offset < before.offset || isUncheckedAfterLoss(before, logEras.eraStarts)
      const isDoubtful = entry.offset > logEras.logStart && mayBeOfOtherBranch(before, logEras.eraStarts)
      return [{ mended: { ...offset, entry }, before, removesMembers, isDoubtful }]
    })
    if (changes.length === 0) return
    if (changes.some(({ removesMembers }) => removesMembers) && !this.removeMembers(groupId)) return
    const mended = changes.map((change) => change.mended)
    for (const { mended: offset, removesMembers } of changes) if (removesMembers) this.fetchers.forget(groupId, offset)
    const records = mended.map((offset): OffsetRecord => ({ type: 'offset', group: groupId, ...offset }))
    const forget = offsets.inFlight.add(groupId, mended, false)
    const { settled, ended } = coordinatorPartition.appendSplitting(records)
    const applied = ended.then(forget)
    if ((await settled) !== ErrorCode.NONE) return
    await applied
    this.#warnOfOtherBranch(
      groupId,
      changes.filter(({ isDoubtful }) => isDoubtful).map((change) => change.mended),
    )
    const moved = changes.filter(({ mended: { entry }, before }) => entry.offset !== before.offset)
    if (moved.length === 0) return
    const names = moved
      .slice(0, NAMED_MAX)
      .map(({ mended: to, before }) => `${to.topic}-${to.partition} from ${before.offset} to ${to.entry.offset}`)
    const fields = { event: 'damage', group: groupId, count: moved.length, offsets: names.join(', ') }
    env.log.warn("a group's committed offsets were moved back to where records were lost", fields)
  }

  #warnOfOtherBranch(groupId: string, offsets: readonly CommittedOffsetEntry[]): void {
    if (offsets.length === 0) return
    this.#host.env.log.warn(
      'a group may have skipped records: its offset does not show which of several losses it has read through. ' +
        'If you restored a newer snapshot after an older one, reset the group. See docs/operations/lost-disks.md',
      { event: 'group', group: groupId, count: offsets.length, offsets: namesOf(offsets) },
    )
  }

  /** Appends the removal of all members. Returns false if the log has rejected it. */
  removeMembers(groupId: string): boolean {
    const host = this.#host
    const group = host.groups.get(groupId)
    if (group === undefined) return true
    const members = group.memberCount
    if (group instanceof ReconcilingGroup && members > 0) {
      void host.write(groupId, (batch) => group.removeMembers(batch, [...group.members.keys()]))
    } else if (group instanceof ClassicGroup && group.generation > 0) {
      const leaving = [...group.members.values()].map(({ memberId }) => ({
        memberId,
        groupInstanceId: null,
        reason: null,
      }))
      void host.classic.leave(groupId, leaving)
      // A group that awaits new members writes no record, so the next coordinator would load the removed ones.
      const record = { type: 'group', group: groupId, metadata: group.toMetadata() } as const
      if (!host.coordinatorPartition.append([record]).accepted) return false
    }
    if (group instanceof ReconcilingGroup && !group.isEmpty) return false
    this.earlierMembers.forget(groupId)
    const message = 'the members of a group must join again, because a partition that it reads may have lost records'
    if (members > group.memberCount) host.env.log.warn(message, { event: 'group', group: groupId, members })
    return true
  }
}
