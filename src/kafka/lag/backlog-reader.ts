// Answers probes (`probe-rpc.ts`) for the partitions that this node leads. Consumers are assumed to use
// `read_committed`, as they are for the lag in records.
//
// From `transactionIndex.recordsEnd` on, the log has
// only markers and the records of aborted or open transactions.

import { asOffset } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import { nextTurn } from '#foundation/env/turns.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import * as header from '#foundation/records/batch-header.ts'
import { AbortedTransactionLookup } from '#kafka/partition/transactions/aborted-set.ts'
import { isReadFailure } from '#kafka/partition/errors.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { trimToFirstRecord } from '#kafka/partition/records-ahead.ts'
import type { PartitionActivity } from './partition-activity.ts'
import type { ProbedBacklog, Probe } from './probe-rpc.ts'
import { RetentionForecast } from './retention-forecast.ts'

/** Limits the search for the next record. A search that is cut short continues with the next probe. */
const SEARCH = { readsPerRequest: 200, readsPerProbe: 4, bytesPerRead: 64 * 1024, waitMsMin: 8_000 }
const PROBES_PER_TURN = 250

export interface LocalPartitions {
  getById(topicId: string, index: number): Partition | undefined
}

export class BacklogReader {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly #partitions: LocalPartitions
  readonly #activity: PartitionActivity
  readonly #forecast: RetentionForecast

  constructor(env: Pick<Env, 'clock' | 'timers' | 'log'>, partitions: LocalPartitions, activity: PartitionActivity) {
    this.#env = env
    this.#partitions = partitions
    this.#activity = activity
    this.#forecast = new RetentionForecast(env)
  }

  async read(probes: readonly Probe[]): Promise<(ProbedBacklog | null)[]> {
    const backlogs: (ProbedBacklog | null)[] = []
    let readsLeft = SEARCH.readsPerRequest
    for (const probe of probes) {
      if ((backlogs.length + 1) % PROBES_PER_TURN === 0) await nextTurn(this.#env.timers)
      const partition = this.#partitions.getById(probe.topicId, probe.partition)
      if (partition === undefined || !isServing(partition)) {
        backlogs.push(null)
        continue
      }
      const next = nextWithoutReading(partition, probe.offset)
      let found = { next, isRecord: probe.isRecord === true && next === probe.offset }
      for (let reads = 0; reads < SEARCH.readsPerProbe && readsLeft > 0; reads++, readsLeft--) {
        if (found.isRecord || !this.#isWorthSearching(partition, found.next)) break
        found = await searchRecord(partition, found.next)
      }
      backlogs.push(isServing(partition) ? this.#backlogOf(partition, probe, found) : null)
    }
    return backlogs
  }

  #isWorthSearching(partition: Partition, offset: number): boolean {
    // An unused transaction index means that the log has never had a transaction, and so has no markers to skip.
    if (partition.isClosed || (partition.producers.state.transactionIndex.isUnused && !partition.isCompacted))
      return false
    if (offset < partition.log.localStart || offset >= (partition.lastStableOffset ?? 0)) return false
    return this.#activity.waitOf(partition, offset).waitMs >= SEARCH.waitMsMin
  }

  #backlogOf(
    partition: Partition,
    { offset, previous, wantsReaders, wantsFirstFetches }: Probe,
    { next, isRecord }: SearchResult,
  ): ProbedBacklog {
    const activity = this.#activity
    const { logStart: start, highWatermark: end } = partition.log
    const wait = next < end ? activity.waitOf(partition, next) : undefined
    const waitMs = wait?.waitMs ?? 0
    const mayHaveSkipped = previous !== undefined && deletedFrom(partition, previous) > 0
    const skips = mayHaveSkipped ? activity.skipsOf(partition) : undefined
    const hasGaps = partition.isCompacted || !partition.producers.state.transactionIndex.isUnused
    this.#forecast.observe(partition)
    // Fields are undefined in the usual case, which keeps them out of the JSON.
    return {
      start,
      end,
      next,
      waitMs,
      isRecord: isRecord || undefined,
      isLowerBound: wait?.isExact === false || undefined,
      deleted: deletedFrom(partition, offset) || undefined,
      skipped: mayHaveSkipped ? (skips?.skippedBetween(previous, offset) ?? 0) : undefined,
      hasDroppedSkips: (mayHaveSkipped && skips?.hasDroppedSkips(previous)) || undefined,
      readers: wantsReaders && end > start ? activity.readersFromStart(partition) : undefined,
      lowestFetched: wantsReaders ? activity.lowestFetchedOf(partition) : undefined,
      firstFetches: wantsFirstFetches ? activity.firstFetchesOf(partition) : undefined,
      resumes: mayHaveSkipped ? skips?.resumesBetween(previous, offset) : undefined,
      hasGaps: hasGaps || undefined,
      isHeld: (next < end && next === partition.lastStableOffset) || undefined,
      retention: wait && this.#forecast.of(partition, { offset: next, waitMs }),
    }
  }
}

function isServing(partition: Partition): boolean {
  const { role } = partition
  // A leader is established once it has committed the start of its epoch.
  if (partition.isClosed || role.kind !== 'leader' || !role.established) return false
  if (partition.lastStableOffset !== undefined) return true
  void partition.stable.load()
  return false
}

function nextWithoutReading({ log, producers, lastStableOffset }: Partition, offset: number): number {
  if (offset < 0) return log.highWatermark
  const { transactionIndex } = producers.state
  const from = Math.max(offset, log.logStart)
  return !transactionIndex.isUnused && from >= transactionIndex.recordsEnd
    ? Math.max(from, lastStableOffset ?? 0)
    : from
}

/** Deleted offsets can't be read any more, so markers between deleted records count as records. */
function deletedFrom({ log, producers }: Partition, offset: number): number {
  if (offset < 0 || offset >= log.logStart) return 0
  const { transactionIndex } = producers.state
  if (transactionIndex.isUnused) return log.logStart - offset
  // A consumer that has read a whole transaction commits the offset of its marker.
  return log.logStart - offset === 1 ? 0 : Math.max(0, Math.min(log.logStart, transactionIndex.recordsEnd) - offset)
}

interface SearchResult {
  /** No record lies between the start of the search and this offset. */
  readonly next: number
  readonly isRecord: boolean
}

async function searchRecord({ log, stable, lastStableOffset }: Partition, offset: number): Promise<SearchResult> {
  const from = asOffset(offset)
  let release: (() => void) | undefined
  try {
    const stored = await log.read({ from, below: lastStableOffset ?? from, maxBytes: SEARCH.bytesPerRead })
    release = () => stored.release?.()
    if (stored.bytes === 0) return { next: from, isRecord: false }
    const aborted = new AbortedTransactionLookup(await stable.abortedIn(from, stored.next))
    for (const chunk of trimToFirstRecord(stored, from)?.chunks ?? []) {
      for (const at of header.batchPositionsIn(chunk)) {
        if (header.isControlAt(chunk, at) || aborted.of(chunk, at) !== undefined) continue
        if (header.recordCountAt(chunk, at) > 0)
          return { next: Math.max(from, header.baseOffsetAt(chunk, at)), isRecord: true }
      }
    }
    return { next: stored.next, isRecord: false }
  } catch (error) {
    // The range was deleted or moved to tiered storage meanwhile, or can't be read, which storage reports itself.
    if (isReadFailure(error) || error instanceof ObjectStoreError) return { next: from, isRecord: false }
    throw error
  } finally {
    release?.()
  }
}
