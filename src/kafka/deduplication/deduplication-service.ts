// A node's entry point to the checks of ids (law R22 in docs/laws.md). It begins a check for each produced batch that has
// ids, and answers the checks of other leaders. Without such batches it has no state beside the key indexes.

import type { NodeId } from '#foundation/base/brand.ts'
import type { QueueIdVerdicts } from '#foundation/base/features/unique-job-terms.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env } from '#foundation/env/env.ts'
import { Deadline, raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import { type BatchRecordIds, mayHaveRecordIds, recordIdsIn } from '#foundation/records/record-ids.ts'
import type { KeyIndex } from '#kafka/key-index/key-index.ts'
import { checksIds, uncompressedBytesMaxOf } from '#kafka/partition/record-checks.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { IdAdmission } from '#kafka/partition/produce.ts'
import type { ScheduledPartition } from '#kafka/schedule/scheduled-partition.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { admitIds, IDS_UNDECIDED, refusalOfIds } from './id-admission.ts'
import { IdCheck } from './id-check.ts'
import type { ExpiredIds } from './id-expiry.ts'
import { IdLeader } from './id-leader.ts'
import { FIND_ID_HOLDERS_RPC, FIND_ID_WINDOWS_RPC } from './id-rpc.ts'
import { PartitionIds, type RecentIdMemory } from './partition-ids.ts'
import {
  type HolderAnswer,
  type IdCluster,
  type IdQuestion,
  SCHEDULE_RANK,
  type WindowAnswer,
  type WindowQuestion,
} from './ports.ts'

export interface DeduplicationServiceOptions extends Omit<IdCluster, 'nowMs' | 'findHolders' | 'findWindows'> {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly nodeId: NodeId
  readonly calls: RpcTransport | undefined
  readonly recentIdBytesMax: number
  readonly metrics?: Metrics | undefined
  leaderOf(topicId: string, partition: number): NodeId | undefined
  partitionOf(topicId: string, partition: number): Partition | undefined
  indexOf(partition: Partition): KeyIndex | undefined
  schedulesOf(partition: Partition): ScheduledPartition | undefined
}

/** The outcome of `begin`: a check, or else the admission, which is known at once. */
export type BatchIdCheck = IdCheck | IdAdmission

/** A check holds up its connection, so after this long the producer retries instead. */
export const ID_CHECK_MS_MAX = 2000
/** The most records with ids in one batch. */
export const BATCH_IDS_MAX = 100_000

const WITHOUT_IDS: IdAdmission = () => ({ kind: 'admitted', needsAppendTime: false })
const UNCHECKED: IdAdmission = () => IDS_UNDECIDED
const NOT_KNOWN: QueueIdVerdicts = { verdictOf: () => 'undecided', holderOf: () => undefined }

export class DeduplicationService {
  readonly #options: DeduplicationServiceOptions
  readonly #cluster: IdCluster
  readonly #memory: RecentIdMemory
  readonly #leaders = new WeakMap<Partition, IdLeader>()
  #duplicates = 0

  constructor(options: DeduplicationServiceOptions) {
    const { calls, env, metrics } = options
    this.#options = options
    this.#memory = { bytes: 0, bytesMax: options.recentIdBytesMax }
    this.#cluster = {
      ...options,
      nowMs: () => env.clock.nowMs(),
      findHolders: (question) => this.#route(question, FIND_ID_HOLDERS_RPC, () => this.#answerHolders(question)),
      findWindows: (question) => this.#route(question, FIND_ID_WINDOWS_RPC, () => this.#answerWindows(question)),
    }
    FIND_ID_HOLDERS_RPC.serve(calls, async (question) => ({ answer: (await this.#answerHolders(question)) ?? null }))
    FIND_ID_WINDOWS_RPC.serve(calls, async (question) => ({ answer: (await this.#answerWindows(question)) ?? null }))
    const help = 'Jobs and webhook deliveries that their topic did not store, because their id was taken'
    metrics?.read('counter', { name: 'chronik_duplicate_ids_total', help }, () => this.#duplicates)
  }

  /** False only if the batch needs no `begin`. It must have a complete header. */
  mayNeedCheck(partition: Partition, batch: Uint8Array): boolean {
    if (partition.schedules === undefined && !checksIds(partition.config)) return false
    return mayHaveRecordIds(batch) && this.#options.scopeOf(partition.topic) !== undefined
  }

  /** For a batch that has not been validated. The caller must `end` an `IdCheck` once it has appended or refused the batch. */
  begin(partition: Partition, batch: Uint8Array): { readonly check: BatchIdCheck; readonly done?: Promise<unknown> } {
    let records: BatchRecordIds[]
    try {
      records = recordIdsIn(batch, uncompressedBytesMaxOf(partition.config))
        .take(BATCH_IDS_MAX + 1)
        .toArray()
    } catch (error) {
      if (!(error instanceof BadBatchError)) throw error
      return { check: () => refusalOfIds(ErrorCode.INVALID_RECORD, error.message) }
    }
    if (records.length === 0) return { check: WITHOUT_IDS }
    if (records.length > BATCH_IDS_MAX)
      return {
        check: () => refusalOfIds(ErrorCode.INVALID_RECORD, `over ${BATCH_IDS_MAX} records of the batch have ids`),
      }
    const leader = this.#leaderOf(partition)
    if (leader === undefined) return { check: UNCHECKED }
    const check = new IdCheck(this.#cluster, leader, records)
    const running = check.run(() => this.#deadline())
    return running ? { check, done: raceTimeout(this.#options.env.timers, running, ID_CHECK_MS_MAX) } : { check }
  }

  /** For a batch of a queue that may need a check. `check` is undefined if none has begun. */
  admissionOf(check: BatchIdCheck | undefined): IdAdmission {
    if (!(check instanceof IdCheck)) return check ?? UNCHECKED
    return (batch) => {
      const admission = admitIds(check, batch)
      if (admission.kind === 'refused')
        for (const { duplicateOf } of admission.recordErrors) if (duplicateOf !== undefined) this.#duplicates++
      return admission
    }
  }

  /** Like `admissionOf`, for a batch of a schedule topic. Call it in the step that appends. */
  verdictsOf(check: BatchIdCheck | undefined): QueueIdVerdicts | undefined {
    if (check === WITHOUT_IDS) return undefined
    if (!(check instanceof IdCheck)) return NOT_KNOWN
    check.revalidate()
    return check
  }

  checksIds(partition: Partition): boolean {
    return this.#options.indexOf(partition) !== undefined
  }

  /** See `PartitionIds.offsetOfJob`. It is linearizable. */
  async offsetOfJob(partition: Partition, jobId: string): Promise<number | undefined> {
    const leader = this.#leaderOf(partition)
    return (await leader?.confirm()) ? leader!.ids?.offsetOfJob(jobId, this.#deadline()) : undefined
  }

  /** See `IdExpiry.expiredBelow`. */
  async expiredBelow(partition: Partition, below: number): Promise<ExpiredIds> {
    if (!this.checksIds(partition) || below <= partition.log.logStart) return { offset: below, isFinal: true }
    return this.#leaderOf(partition)?.ids?.expiry.expiredBelow(below, ID_CHECK_MS_MAX) ?? { offset: 0, isFinal: false }
  }

  #deadline(): Deadline {
    return new Deadline(this.#options.env.clock, ID_CHECK_MS_MAX)
  }

  #leaderOf(partition: Partition | undefined): IdLeader | undefined {
    if (partition === undefined || partition.isClosed) return undefined
    const known = this.#leaders.get(partition)
    if (known?.isCurrent === true) return known
    known?.close()
    const index = this.#options.indexOf(partition)
    const isSchedules = partition.schedules !== undefined
    if (!partition.isLeader || (index === undefined && !isSchedules)) return undefined
    const leader = new IdLeader(
      partition,
      isSchedules ? undefined : (claims) => new PartitionIds(index!, claims, this.#memory),
    )
    this.#leaders.set(partition, leader)
    return leader
  }

  async #route<Question extends IdQuestion, Answer>(
    question: Question,
    rpc: {
      tryCall(
        calls: RpcTransport,
        to: NodeId,
        request: Question,
        ms: number,
      ): Promise<{ answer: Answer | null } | undefined>
    },
    answerHere: () => Promise<Answer | undefined>,
  ): Promise<Answer | undefined> {
    const { calls, nodeId } = this.#options
    const leader = this.#options.leaderOf(question.topicId, question.partition)
    if (leader === undefined) return undefined
    if (leader === nodeId || calls === undefined) return answerHere()
    return (await rpc.tryCall(calls, leader, question, ID_CHECK_MS_MAX))?.answer ?? undefined
  }

  /** A leader answers only a partition that its own checks ask too. */
  #leaderAskedBy({ topicId, partition, asker }: IdQuestion): IdLeader | undefined {
    const leader = this.#leaderOf(this.#options.partitionOf(topicId, partition))
    const scope = leader && this.#options.scopeOf(leader.partition.topic)
    if (scope === undefined) return undefined
    const isKnown = asker === SCHEDULE_RANK ? scope.scheduleTopicId !== undefined : asker < scope.partitionCount
    return isKnown ? leader : undefined
  }

  async #answerHolders(question: IdQuestion): Promise<HolderAnswer | undefined> {
    const leader = this.#leaderAskedBy(question)
    if (leader?.ids === undefined) return undefined
    const contended = leader.claims.meet(question.ids, question.asker)
    const [holders, isConfirmed] = await Promise.all([
      leader.ids.find(question.ids, this.#deadline()),
      leader.confirm(),
    ])
    return holders && isConfirmed && leader.isCurrent ? { holders, contended } : undefined
  }

  async #answerWindows(question: WindowQuestion): Promise<WindowAnswer | undefined> {
    const leader = this.#leaderAskedBy(question)
    const schedules = leader && this.#options.schedulesOf(leader.partition)
    if (leader === undefined || schedules === undefined) return undefined
    // The schedule topic decides on its own windows when it appends, and asks only for the releases.
    const ids = question.asker === SCHEDULE_RANK ? [] : question.ids
    const contended = leader.claims.meet(ids, question.asker)
    const [windows, isConfirmed] = await Promise.all([
      schedules.windowsOf(ids, question.holders, ID_CHECK_MS_MAX),
      ids.length + question.holders.length === 0 || leader.confirm(),
    ])
    return windows && isConfirmed && leader.isCurrent ? { ...windows, contended } : undefined
  }
}
