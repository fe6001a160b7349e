// Fits the records of `chronik produce` to their topic before they are sent. It refuses plain text where encoded data is
// expected, records that are too large or that retention would delete at once, and copies that would be kept less long than their source or
// escape its Deny. It gives a copied record the partition of its key.

import { topicConfigTexts } from '#foundation/base/config/topic/deletion-risks.ts'
import type { TopicConfigTexts } from '#foundation/base/config/topic/topic-policy.ts'
import { Failure } from '#foundation/base/failure.ts'
import { durationText } from '#foundation/base/text/amounts.ts'
import { BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import { BatchBuilder } from '#foundation/records/build.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { ACL_OPERATION_ALL, type AclBinding, formatAclBinding } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { aclCoversName, escapedDenies } from '#foundation/security/acls/acl-overlap.ts'
import { readAcls } from '#clients/client/admin/acls.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { sampleNewestRecords } from '#clients/client/consumer/newest-sample.ts'
import { type InputRecord, SMALL_RECORD_BYTES } from '../record-text.ts'
import { hasCompaction, missingRetentionConfigs, retentionLimitOf } from './copy-retention.ts'
import type { EncodingCheck } from './expected-encoding.ts'
import type { InputFitter } from './record-input.ts'
import { fetchConfigs, fetchPartitionCount, DestinationTopic, undefinedIfRefused } from './target-topic.ts'

export interface FitOptions {
  readonly topic: string
  readonly checkEncoding: EncodingCheck | undefined
  /** The topic's limit applies to a compressed record, whose size is known only when it is sent. */
  readonly isCompressed: boolean
  readonly allowsExpired: boolean
  readonly allowsShorterRetention: boolean
  readonly skipsAclCheck: boolean
  /** True if the partitions of copies stay as they are. */
  readonly keepsPartitions: boolean
  /** Formats the command `chronik topic WORDS` for this topic. */
  readonly topicCommand: (words: string) => string
}

/** No retention is shorter in practice, so younger records need no look at the configs. */
const YOUNG_MS = 1000
/** The most source topics that are looked up. */
const SOURCES_MAX = 1000

export class TopicFitter implements InputFitter {
  readonly #cluster: Cluster
  readonly #options: FitOptions
  readonly #target: DestinationTopic
  /** Each is looked up when a record first needs it. */
  #retention: { readonly ms: number; readonly isAssumed: boolean } | undefined
  #partitions: { readonly count: number | undefined } | undefined
  #batchBytesMax: number | undefined
  #acls: readonly AclBinding[] | undefined
  readonly #sourcePartitions = new Map<string, number | undefined>()
  /** By source topic, why its records must not be copied. */
  readonly #copyRefusals = new Map<string, string | undefined>()

  constructor(cluster: Cluster, options: FitOptions) {
    this.#cluster = cluster
    this.#options = options
    this.#target = new DestinationTopic(cluster, options.topic)
  }

  async *fit(records: readonly InputRecord[]): AsyncGenerator<readonly InputRecord[]> {
    // A record with a timestamp or a source has a line, and so has a large one.
    if (records.every(({ line }) => line === undefined) && this.#options.checkEncoding === undefined)
      return yield records
    const nowMs = this.#cluster.env.clock.nowMs()
    await this.#lookUp(records, nowMs)
    const fitted: InputRecord[] = []
    for (const record of records) {
      const result =
        this.#options.checkEncoding?.(record) ??
        this.#copyRefusals.get(record.copiedFrom ?? '') ??
        this.#whyTooLarge(record) ??
        this.#whyExpired(record, nowMs) ??
        this.#placed(record)
      if (typeof result !== 'string') {
        fitted.push(result)
        continue
      }
      yield fitted
      throw new Failure(record.line === undefined ? result : `line ${record.line}: ${result}`)
    }
    yield fitted
  }

  async #lookUp(records: readonly InputRecord[], nowMs: number): Promise<void> {
    const { topic, allowsExpired, keepsPartitions, isCompressed } = this.#options
    for (const record of records) {
      if (this.#batchBytesMax === undefined && !isCompressed && contentBytes(record) > SMALL_RECORD_BYTES) {
        this.#batchBytesMax = Number((await this.#target.configs())?.('max.message.bytes') ?? Infinity)
      }
      if (this.#retention === undefined && !allowsExpired && ageMsOf(record, nowMs) > YOUNG_MS) {
        this.#retention = retentionOf(await this.#target.configs())
      }
      const { copiedFrom: source, partition } = record
      if (source === undefined) continue
      // A source with the target's own name is in another cluster, or was an earlier topic.
      const isKnowable = source !== '' && source !== topic && this.#sourcePartitions.size < SOURCES_MAX
      if (isKnowable && !this.#sourcePartitions.has(source)) {
        const count = await fetchPartitionCount(this.#cluster, source)
        this.#sourcePartitions.set(source, count)
        if (count !== undefined)
          this.#copyRefusals.set(source, (await this.#whyExposes(source)) ?? (await this.#whyKeepsLess(source, count)))
      }
      if (partition === undefined || keepsPartitions) continue
      this.#partitions ??= { count: await this.#target.partitionCount() }
    }
  }

  /** A user who may not describe the ACLs can't be told. */
  async #whyExposes(source: string): Promise<string | undefined> {
    const { topic, skipsAclCheck } = this.#options
    if (skipsAclCheck) return undefined
    this.#acls ??= (await readAcls(this.#cluster).catch(undefinedIfRefused)) ?? []
    const reading = this.#acls.filter(
      ({ operation }) => operation === AclOperation.read || operation === ACL_OPERATION_ALL,
    )
    const [escaped] = escapedDenies(
      reading,
      source,
      reading.filter((acl) => aclCoversName(acl, topic)),
    )
    if (escaped === undefined) return undefined
    return (
      `the ACL "${formatAclBinding(escaped)}" would not cover the copy in ${topic}; ` +
      'first add it for that topic with "chronik acl add", or add --skip-acl-check'
    )
  }

  async #whyKeepsLess(source: string, partitionCount: number): Promise<string | undefined> {
    const cluster = this.#cluster
    const { topic, allowsShorterRetention, topicCommand } = this.#options
    if (allowsShorterRetention) return undefined
    const [from, to] = await Promise.all([fetchConfigs(cluster, source), this.#target.configs()])
    const missing = from === undefined || to === undefined ? [] : missingRetentionConfigs(from, to)
    if (missing.length === 0) return undefined
    // Events that join a topic in use, such as dead letters, are replayed rather than moved.
    if (!hasCompaction(from!) && (await sampleNewestRecords(cluster, topic, cluster.requestTimeoutMs)).length > 0)
      return undefined
    const exists = (await fetchPartitionCount(cluster, topic)) !== undefined
    const words = [exists ? 'alter' : `create --partitions ${partitionCount}`, ...missing].join(' --config ')
    return (
      `${topic} would delete records that ${source} keeps; ` +
      `first run ${topicCommand(words)}, or add --allow-shorter-retention`
    )
  }

  #whyTooLarge(record: InputRecord): string | undefined {
    if (this.#batchBytesMax === undefined || contentBytes(record) <= SMALL_RECORD_BYTES) return undefined
    const bytes = BATCH_HEADER_BYTES + new BatchBuilder().sizeOf({ ...record, timestampMs: 0 })
    if (bytes <= this.#batchBytesMax) return undefined
    return (
      `the record takes ${bytes} bytes, more than the max.message.bytes of ${this.#options.topic} (${this.#batchBytesMax}); ` +
      'raise that config, or compress with --codec'
    )
  }

  #whyExpired(record: InputRecord, nowMs: number): string | undefined {
    if (this.#retention === undefined || ageMsOf(record, nowMs) <= this.#retention.ms) return undefined
    const { topic, topicCommand } = this.#options
    const verb = this.#cluster.topic(topic) === undefined ? 'create' : 'alter'
    const retention = durationText(this.#retention.ms)
    const what = this.#retention.isAssumed
      ? `the default retention (${retention}), and the configs of ${topic} could not be read, so the record may`
      : `the retention of ${topic} (${retention}), so the record would`
    return (
      `the timestamp ${record.timestampMs} is older than ${what} be deleted within minutes; ` +
      `first run ${topicCommand(`${verb} --config retention.ms=-1`)}, or remove "timestamp", or add --allow-expired`
    )
  }

  /** Clients hash keys differently, so a copy keeps its partition wherever that has the same meaning as in its source. */
  #placed(record: InputRecord): InputRecord | string {
    const { topic, keepsPartitions } = this.#options
    const { key, partition, copiedFrom } = record
    if (copiedFrom === undefined || partition === undefined || keepsPartitions) return record
    const count = this.#cluster.topic(topic)?.partitions.length ?? this.#partitions?.count
    const sourceCount = this.#sourcePartitions.get(copiedFrom)
    if (count === undefined || (sourceCount === count && partition < count)) return record
    const own = key === null ? partition % count : partitionOfKey(key, count)
    if (own === partition) return record
    if (sourceCount !== undefined || partition >= count) return { ...record, partition: own }
    return (
      `the record was in partition ${partition}, but its key hashes to partition ${own} of ${topic}, and a key in two ` +
      'partitions loses its order; add --repartition to choose partitions by key, or --keep-partitions for an exact copy'
    )
  }
}

/** A negative timestamp is none. */
const ageMsOf = ({ timestampMs = -1 }: InputRecord, nowMs: number): number =>
  timestampMs < 0 ? 0 : nowMs - timestampMs

/** Without configs, it assumes the built-in defaults. */
function retentionOf(known: TopicConfigTexts | undefined): { ms: number; isAssumed: boolean } {
  const configs = known ?? topicConfigTexts(() => undefined)
  const ms = configs('message.timestamp.type') === 'CreateTime' ? retentionLimitOf(configs, 'retention.ms') : Infinity
  return { ms, isAssumed: known === undefined }
}
