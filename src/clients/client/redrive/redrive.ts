// A redrive sends a group's dead letters back to their topics, so that the failed records are processed again. The
// command line and the HTTP API use this file to run or preview one. It writes the original (the record that failed) if
// that still exists, and otherwise the dead letter's copy of it.
//
// Each dead letter is sent once, however often a redrive is repeated, filtered or killed. It is pending until the
// transaction that sends it marks it as done in a compacted progress topic (`redrive-progress.ts`).

import { DELIVER_AT_HEADER } from '#foundation/base/features/schedule-terms.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { jobIdAt, type JobPlace } from '#foundation/base/features/job-ids.ts'
import { REDRIVEN_FROM_HEADER, redriveTopicOf, retryHeaderProblem } from '#foundation/base/features/queue-terms.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { findTopicReaders } from '../admin/topic-readers.ts'
import { describeTopics } from '../admin/topics.ts'
import { isTransient, KafkaError } from '../client-error.ts'
import type { Cluster, TopicInfo } from '../cluster.ts'
import { clientPartitionKey, findOffsets } from '../partition-offsets.ts'
import type { ProducerRecord } from '../producer/record-partitioner.ts'
import type { DeadLetterOrigin, RecordContent } from './dead-letter.ts'
import { type DeadLetter, type DeadLetterRange, DeadLetterScan } from './dead-letter-scan.ts'
import { chooseSource, findTopic, readOriginals, type RedriveSource } from './originals.ts'
import { RecreatedTopicCheck } from './recreated-topic.ts'
import { RedriveProgress, type ScannedOffset } from './redrive-progress.ts'
import { RedriveWriter } from './redrive-writer.ts'
import { RenamedQueueCheck } from './renamed-queue.ts'

/** One id for all groups of a dead-letter topic, so that its progress topic has a single writer. */
export const transactionalIdOf = (deadLetterTopic: string): string => `chronik-redrive-${deadLetterTopic}`

export interface RedriveOptions {
  readonly groupId: string
  readonly deadLetterTopic: string
  /** The topic to write to. Default: that of each original. */
  readonly to?: string | undefined
  /** Sends a record back to its topic even if other groups read that topic, and so get the record again. */
  readonly allGroups?: boolean | undefined
  /** Otherwise nothing is written. */
  readonly execute: boolean
  /** Stops at these offsets of the dead-letter topic, by partition. Default: its end offsets now. */
  readonly until?: ReadonlyMap<number, number> | undefined
  /** Takes the record at a dead letter's offset as its original even if it is newer than the dead letter. */
  readonly ignoresTimestamps?: boolean | undefined
  /** Selects the dead letters of one topic, or of some records in it. The others are not counted as `filtered`. */
  readonly only?: { readonly topic: string; readonly jobs?: readonly JobPlace[] | undefined } | undefined
  /** Selects by the record that would be written. */
  readonly matches?: ((content: RecordContent, origin: DeadLetterOrigin) => boolean | Promise<boolean>) | undefined
  /** For a client with more permissions than its user: returns why the user may not read or write the topic. */
  readonly denial?: (topic: string, access: 'read' | 'write') => string | undefined
  /** Called with the size of what was read, before it is written. Returning false ends the redrive early. */
  readonly onRead?: (bytes: number) => boolean
  /** Called for each dead letter that is selected or has a problem. With `execute`, its transaction has committed. */
  readonly onResult: (result: RedriveResult) => void | Promise<void>
}

export interface RedriveResult {
  readonly partition: number
  readonly letter: DeadLetter
  /** `original` and `copy` say what is written. A `failed` dead letter stays pending. */
  readonly outcome: 'original' | 'copy' | 'duplicate' | 'failed'
  readonly message?: string | undefined
  readonly record?: ProducerRecord | undefined
}

export interface RedriveSummary extends Record<RedriveResult['outcome'], number> {
  /** The dead letters that `matches` refused. They stay pending. */
  filtered: number
  otherGroups: number
  /** False if `onRead` ended the redrive. */
  isComplete: boolean
}

const TRANSACTION_RECORDS_MAX = 200
const TRANSACTION_BYTES_MAX = 4 * 1024 * 1024
/**
 * Other groups' dead letters are stored as done so that later scans skip them, but only along with a redriven record.
 */
const FOREIGN_OFFSETS_MAX = 100_000

export class Redrive {
  readonly summary: RedriveSummary = {
    original: 0,
    copy: 0,
    duplicate: 0,
    failed: 0,
    filtered: 0,
    otherGroups: 0,
    isComplete: true,
  }
  /** The offsets that the redrive covers. Set by `run`. */
  ranges: readonly DeadLetterRange[] = []
  readonly #cluster: Cluster
  readonly #options: RedriveOptions
  readonly #targets = new Map<string, Promise<TopicInfo | undefined>>()
  readonly #readersByTopic = new Map<string, ReturnType<typeof findTopicReaders>>()
  /** Detects dead letters that still name the old topic after a queue was restored under a new name. */
  readonly #renamed: RenamedQueueCheck
  readonly #recreated: RecreatedTopicCheck
  #writer: RedriveWriter | undefined
  /** The next transaction. */
  #batch: RedriveResult[] = []
  #batchBytes = 0
  #foreign: ScannedOffset[] = []

  constructor(cluster: Cluster, options: RedriveOptions) {
    this.#cluster = cluster
    this.#options = options
    this.#renamed = new RenamedQueueCheck(cluster, options)
    this.#recreated = new RecreatedTopicCheck(cluster, options.deadLetterTopic)
  }

  /**
   * Throws KafkaError, RequestError, ClientError, TransactionError, or the errors of decoding a batch. `summary` stays
   * valid.
   */
  async run(): Promise<void> {
    const { groupId, deadLetterTopic, execute, until, to } = this.#options
    if (to !== undefined) await describeTopics(this.#cluster, [to])
    this.#writer = execute ? new RedriveWriter(this.#cluster, transactionalIdOf(deadLetterTopic)) : undefined
    try {
      const { ranges, progress } = await openDeadLetters(this.#cluster, groupId, deadLetterTopic, this.#writer)
      this.ranges = ranges.map((range) => ({
        ...range,
        end: until ? Math.min(range.end, until.get(range.partition) ?? 0) : range.end,
      }))
      for (const range of this.ranges) {
        const scan = new DeadLetterScan(this.#cluster, groupId, progress, range)
        await this.#redrivePartition(scan, progress)
        await this.#flush(scan, progress)
        this.#foreign = []
        if (!this.summary.isComplete) break
      }
      await this.#writer?.waitUntilVisible()
    } finally {
      this.#writer?.close()
    }
  }

  async #redrivePartition(scan: DeadLetterScan, progress: RedriveProgress): Promise<void> {
    const { onRead = () => true, only } = this.#options
    const places = only?.jobs && new Set(only.jobs.map(jobIdAt))
    const isSelected = ({ origin }: DeadLetter): boolean =>
      only === undefined || (origin?.topic === only.topic && places?.has(jobIdAt(origin)) !== false)
    for await (const { letters, foreign, bytes } of scan.pages()) {
      this.summary.otherGroups += foreign.length
      if (this.#foreign.length < FOREIGN_OFFSETS_MAX) this.#foreign.push(...foreign)
      let goesOn = onRead(bytes)
      for await (const [letter, source] of this.#sources(letters.filter(isSelected))) {
        const size = source.kind === 'missing' ? 0 : contentBytes(source.content)
        goesOn = onRead(source.kind === 'original' ? size : 0)
        const result = await this.#decide(scan, letter, source)
        if (result === undefined) this.summary.filtered++
        else if (result.outcome === 'failed') await this.#report(result)
        else this.#batch.push(result)
        if (result?.record !== undefined) this.#batchBytes += size
        if (this.#batch.length >= TRANSACTION_RECORDS_MAX || this.#batchBytes >= TRANSACTION_BYTES_MAX) {
          await this.#flush(scan, progress)
        }
        if (!goesOn) break
      }
      this.summary.isComplete = goesOn
      if (!goesOn) return
    }
  }

  /**
   * Yields each dead letter with what there is to redrive. An original that cannot be fetched fails only its own
   * partition's letters.
   */
  async *#sources(letters: readonly DeadLetter[]): AsyncGenerator<[DeadLetter, RedriveSource], void, void> {
    const { denial, ignoresTimestamps } = this.#options
    for (const some of Map.groupBy(letters, ({ origin }) => origin && clientPartitionKey(origin)).values()) {
      const { origin } = some[0]!
      const byOffset = Map.groupBy(some, (letter) => letter.origin?.offset ?? 0)
      let why = origin === undefined ? 'its headers name no original record' : denial?.(origin.topic, 'read')
      try {
        const offsets = [...byOffset.keys()].toSorted((a, b) => a - b)
        for await (const read of why === undefined ? this.#originals(origin!, offsets) : []) {
          for (const letter of byOffset.get(read.offset)!) {
            yield [letter, chooseSource(letter.origin!, read, ignoresTimestamps ? undefined : letter.timestampMs)]
          }
          byOffset.delete(read.offset)
        }
      } catch (error) {
        if (!(error instanceof KafkaError) && !isTransient(error)) throw error
        why = `the original cannot be fetched: ${messageOfError(error)}`
      }
      for (const letter of [...byOffset.values()].flat()) yield [letter, { kind: 'missing', why: why! }]
    }
  }

  async *#originals(origin: DeadLetterOrigin, offsets: readonly number[]): ReturnType<typeof readOriginals> {
    if (!(await this.#renamed.isForeign(origin.topic))) return yield* readOriginals(this.#cluster, origin, offsets)
    for (const offset of offsets) yield { offset, kind: 'unreadable', problem: 'the group does not read its topic' }
  }

  /** Returns undefined if the filter refuses the dead letter. */
  async #decide(scan: DeadLetterScan, letter: DeadLetter, source: RedriveSource): Promise<RedriveResult | undefined> {
    const { to, matches, denial, allGroups } = this.#options
    const { topic: deadLetterTopic, partition } = scan.range
    const about = { partition, letter }
    if (scan.isDuplicate(letter)) return { ...about, outcome: 'duplicate' }
    if (source.kind === 'missing') return { ...about, outcome: 'failed', message: source.why }
    const origin = letter.origin!
    if ((await matches?.(source.content, origin)) === false) return undefined
    const doubt = to === undefined ? await this.#renamed.problemOf(origin, source.content) : undefined
    if (doubt !== undefined) return { ...about, outcome: 'failed', message: doubt }
    const topic = to ?? origin.topic
    const target = await this.#targets.getOrInsertComputed(topic, () => findTopic(this.#cluster, topic))
    const problem = target === undefined ? `topic ${topic} does not exist` : denial?.(topic, 'write')
    if (target === undefined || problem !== undefined) return { ...about, outcome: 'failed', message: problem }
    const staleness = to === undefined ? await this.#recreated.problemOf(letter, source, target) : undefined
    if (staleness !== undefined) return { ...about, outcome: 'failed', message: staleness }
    const repetition =
      topic === origin.topic && allGroups !== true ? await this.#otherReadersProblem(origin) : undefined
    if (repetition !== undefined) return { ...about, outcome: 'failed', message: repetition }
    scan.noteRedriven(origin)
    const keepsPartition = topic === origin.topic && origin.partition < target.partitions.length
    const record = {
      topic,
      ...(keepsPartition && { partition: origin.partition }),
      ...withProvenance(source.content, `${deadLetterTopic}/${partition}/${letter.offset}`),
    }
    return { ...about, outcome: source.kind, record, message: source.kind === 'copy' ? source.why : undefined }
  }

  /** A log has no record that only one group gets. */
  async #otherReadersProblem({ topic, groups: failedIn }: DeadLetterOrigin): Promise<string | undefined> {
    const { groupId } = this.#options
    const { visible, hidden } = await this.#readersByTopic.getOrInsertComputed(topic, () =>
      findTopicReaders(this.#cluster, topic, groupId),
    )
    const others = visible.filter(({ group }) => group !== groupId && !failedIn.includes(group))
    const choices = 'send it to another topic, or allow that (--all-groups, allGroups)'
    if (others.length > 0) {
      const who = `group ${others[0]!.group}${others.length > 1 ? ` and ${others.length - 1} more` : ''}`
      return `${who} would also process it again; ${choices}`
    }
    if (hidden === 'some') return `a group that you may not describe would also process it again; ${choices}`
    if (hidden === 'none') return undefined
    return `a group that ACLs hide may also process it again; get Describe on the cluster and on all groups, ${choices}`
  }

  async #flush(scan: DeadLetterScan, progress: RedriveProgress): Promise<void> {
    const batch = this.#batch
    this.#batch = []
    this.#batchBytes = 0
    await this.#commit(batch, scan, progress)
  }

  /** If a topic refuses a record, the batch is halved until only that record fails. */
  async #commit(results: readonly RedriveResult[], scan: DeadLetterScan, progress: RedriveProgress): Promise<void> {
    const batch: RedriveResult[] = []
    for (const result of results) {
      // A duplicate that is marked as done proves that its failure was redriven, so never store that mark without the
      // redriven record.
      if (result.outcome !== 'duplicate' || scan.isDuplicate(result.letter)) batch.push(result)
      else
        await this.#report({
          ...result,
          outcome: 'failed',
          message: 'it repeats a dead letter whose record was refused',
        })
    }
    if (batch.length === 0) return
    if (this.#writer !== undefined) {
      const done = [...batch.map(({ letter }) => letter), ...this.#foreign]
      const { records, apply } = progress.prepare(scan.range.partition, done, scan.range.end)
      const refusal = await this.#writer.commit(
        batch.flatMap(({ record }) => record ?? []),
        records,
      )
      if (refusal !== undefined && batch.length === 1) {
        scan.noteRefused(batch[0]!.letter.origin!)
        return this.#report({ ...batch[0]!, outcome: 'failed', message: refusal })
      }
      if (refusal !== undefined) {
        await this.#commit(batch.slice(0, batch.length >> 1), scan, progress)
        return this.#commit(batch.slice(batch.length >> 1), scan, progress)
      }
      apply()
    }
    this.#foreign = []
    for (const result of batch) await this.#report(result)
  }

  async #report(result: RedriveResult): Promise<void> {
    this.summary[result.outcome]++
    await this.#options.onResult(result)
  }
}

/**
 * Returns the offsets that the dead-letter topic has now, and the group's progress. A `writer` is opened in between.
 */
export async function openDeadLetters(
  cluster: Cluster,
  groupId: string,
  topic: string,
  writer?: RedriveWriter,
): Promise<{ readonly ranges: DeadLetterRange[]; readonly progress: RedriveProgress }> {
  const [info] = await describeTopics(cluster, [topic])
  const offsetsAt = (at: 'beginning' | 'end') =>
    findOffsets(
      cluster,
      info!.partitions.map(({ partition }) => ({ topic, partition, at })),
      undefined,
      'read_committed',
    )
  const ends = await offsetsAt('end')
  const progressTopic = redriveTopicOf(topic)
  await writer?.open(progressTopic)
  const progress = new RedriveProgress({ groupId, deadLetterTopic: info!, progressTopic })
  if (writer !== undefined || (await findTopic(cluster, progressTopic)) !== undefined) {
    await progress.load(cluster, writer !== undefined)
  }
  const starts = await offsetsAt('beginning')
  const ranges = starts.map(({ partition, offset }, i) => ({ topic, partition, start: offset, end: ends[i]!.offset }))
  return { ranges, progress }
}

/** Copies the bytes, because they are views of a whole fetch response. */
function withProvenance({ key, value, headers }: RecordContent, from: string): RecordContent {
  const copy = (bytes: Uint8Array | null): Uint8Array | null => bytes && Buffer.from(bytes)
  const name = Buffer.from(REDRIVEN_FROM_HEADER)
  const text = (bytes: Uint8Array | null): string => Buffer.from(bytes ?? []).toString('latin1')
  const kept = headers
    .filter((header) => !name.equals(header.key))
    // Drop invalid retry headers and a due time, which a queue would refuse. They had no effect on the original either.
    .filter((header) => retryHeaderProblem(text(header.key), text(header.value)) === undefined)
    .filter((header) => text(header.key) !== DELIVER_AT_HEADER)
    .map((header) => ({ key: copy(header.key)!, value: copy(header.value) }))
  return { key: copy(key), value: copy(value), headers: [...kept, { key: name, value: Buffer.from(from) }] }
}
