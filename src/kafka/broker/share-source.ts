// A partition of this node as share groups use it (`src/kafka/share/ports.ts`).

import { asOffset } from '#foundation/base/brand.ts'
import { eraStartsOf } from '#foundation/base/era.ts'
import { commitErrorCode } from '#kafka/partition/errors.ts'
import type { PartitionFetchResult, FetchBounds } from '#kafka/partition/fetch.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { onProduceCommitOutcome } from '#kafka/partition/produce.ts'
import { countSkippedOffsets } from '#kafka/partition/transactions/skipped.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import type { CommitOutcome } from '#log/replicated-log/replicated-log.ts'
import type { ShareErrorStatus, ShareSourceReplica, ShareReadResult } from '#kafka/share/ports.ts'
import { withTimeout } from './handlers/with-timeout.ts'
import type { Services } from './services.ts'
import type { TrafficClient } from './traffic/flow-table.ts'

export type ShareSourceServices = Pick<Services, 'partitions' | 'cluster' | 'deadlines' | 'traffic'>

const APPEND_TIMEOUT_MS = 10_000

export class PartitionShareSource implements ShareSourceReplica, TrafficClient {
  /** The consumer whose fetches are counted. Copied from its request, which a share partition's source outlives. */
  readonly principal: TrafficClient['principal']
  readonly clientId: string | null
  readonly #partition: Partition
  readonly #services: ShareSourceServices

  constructor(partition: Partition, services: ShareSourceServices, consumer?: TrafficClient) {
    this.#partition = partition
    this.#services = services
    this.principal = consumer?.principal ?? ANONYMOUS
    this.clientId = consumer?.clientId ?? null
  }

  get topic(): string {
    return this.#partition.topic
  }

  get leaderEpoch(): number | undefined {
    const { role, topicId, index } = this.#partition
    const isOpen = this.#services.partitions.getById(topicId, index) === this.#partition
    return isOpen && role.kind === 'leader' ? role.epoch : undefined
  }

  get logStartOffset(): number {
    return this.#partition.log.logStart
  }

  /** Reports that a group skips this many unfinished records, which were deleted and end at the log start offset. */
  onDeletedSkipped(count: number): void {
    this.#partition.noteWantedOffset(this.logStartOffset - count)
  }

  /** Where each era of this log starts, including the current one. */
  get eraStarts(): ShareSourceReplica['eraStarts'] {
    const { epochs, role, logEnd } = this.#partition.log
    return eraStartsOf([...epochs.entries, { epoch: role.epoch, start: logEnd.offset }])
  }

  get isRestoring(): boolean {
    return this.#partition.isRestoring
  }

  endOffset(readCommitted: boolean): number {
    const { log, stable } = this.#partition
    if (!readCommitted) return log.highWatermark
    if (stable.lastStableOffset === undefined) void stable.load()
    return stable.lastStableOffset ?? -1
  }

  /** A lower bound on the markers from `from` on, plus the aborted records under `read_committed`. */
  countSkipped(from: number, readCommitted: boolean): Promise<number> {
    return countSkippedOffsets(this.#partition, from, readCommitted)
  }

  read(from: number, maxBytes: number, readCommitted: boolean): ShareReadResult | Promise<ShareReadResult> {
    const bounds = { maxBytes, minOneBatch: true }
    const answer = this.#partition.fetch({
      fetchOffset: asOffset(from),
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      ...bounds,
      readCommitted,
    })
    return answer instanceof Promise ? answer.then((read) => sourceReadOf(read, bounds)) : sourceReadOf(answer, bounds)
  }

  offsetAt(timestampMs: number): ReturnType<ShareSourceReplica['offsetAt']> {
    return this.#partition.listOffset({ timestampMs, currentLeaderEpoch: -1 })
  }

  async confirmLeadership(): Promise<ErrorCode> {
    const errorCode = await this.#partition.confirmLeadership()
    const { role } = this.#partition
    const isEstablished = role.kind === 'leader' && role.established
    return errorCode === ErrorCode.NONE && !isEstablished ? ErrorCode.OFFSET_NOT_AVAILABLE : errorCode
  }

  watch(onProgress: () => void): () => void {
    const placed = this.#partition.addListener({ onProgress })
    return () => this.#partition.removeListener(placed)
  }

  countFetched(bytes: number, records: number): void {
    this.#partition.traffic.fetchedBytes += bytes
    this.#services.traffic.countFetched(this.#partition, bytes, records, this)
  }

  /** Counts the records that a consumer over HTTP has acquired. Their bytes count when its node fetches them. */
  countReceived(records: number): void {
    this.#services.traffic.countFetched(this.#partition, 0, records)
  }

  async append(records: Uint8Array): Promise<ShareErrorStatus> {
    const partition = this.#partition
    const { cluster, deadlines } = this.#services
    const inSyncReplicas = cluster.inSyncCount(partition)
    const result = partition.produce({ records, acks: -1, inSyncReplicas, zstdAllowed: true })
    if (result.kind === 'refused') return { errorCode: result.error, errorMessage: result.message }
    this.#services.traffic.countProduced(partition, records)
    const committed = new Promise<CommitOutcome>((resolve) => onProduceCommitOutcome(partition.log, result, resolve))
    const late = (): ErrorCode => ErrorCode.REQUEST_TIMED_OUT
    const errorCode = await withTimeout(deadlines, APPEND_TIMEOUT_MS, committed.then(commitErrorCode), late)
    return { errorCode, errorMessage: null }
  }
}

function sourceReadOf(answer: PartitionFetchResult, bounds: FetchBounds): ShareReadResult {
  const { error: errorCode, records, readRemote } = answer
  const read = { errorCode, records, aborted: answer.aborted ?? [] }
  if (readRemote === undefined) return read
  return { ...read, readRemote: async () => sourceReadOf(await readRemote(bounds), bounds) }
}
