// The model that the operator feature checks against: what was acknowledged in one topic of one cluster, and what trims
// and retention were allowed to delete by a given time. It knows nothing of segments, buckets or backups. All times are
// wall-clock times.

export interface AcknowledgedRecord {
  /** Begins with a unique token and a line break. */
  readonly value: string
  readonly timestampMs: number
  /** -1 if the broker treated the batch as a duplicate and no longer knew its offset. */
  readonly offset: number
  readonly atMs: number
}

/** A topic's retention limits, where -1 means unlimited. */
export interface Retention {
  readonly ms: number
  readonly bytes: number
}

interface RetentionPeriod extends Retention {
  readonly fromMs: number
  untilMs: number
}

interface PartitionHistory {
  readonly acknowledged: AcknowledgedRecord[]
  /** Every record that was sent, whatever its outcome. */
  readonly sent: { readonly atMs: number; readonly bytes: number }[]
  readonly trims: { readonly atMs: number; readonly offset: number }[]
}

/** More than a batch header, a record header and a key take together. */
const OVERHEAD_BYTES = 128
/**
 * How long a broker may still apply the old retention after a change was acknowledged, because its metadata can lag.
 */
const STALE_CONFIG_MS = 2_000

export class TopicHistory {
  readonly #partitions: readonly PartitionHistory[]
  readonly #periods: RetentionPeriod[] = []

  constructor(partitions: number) {
    this.#partitions = Array.from({ length: partitions }, () => ({ acknowledged: [], sent: [], trims: [] }))
  }

  acknowledgedIn(partition: number): readonly AcknowledgedRecord[] {
    return this.#partitions[partition]!.acknowledged
  }

  sent(partition: number, bytes: number, atMs: number): void {
    this.#partitions[partition]!.sent.push({ atMs, bytes: bytes + OVERHEAD_BYTES })
  }

  acknowledged(partition: number, record: AcknowledgedRecord): void {
    this.#partitions[partition]!.acknowledged.push(record)
  }

  /** Records a DeleteRecords request. Call it before sending, because a failed request may still take effect. */
  trimRequested(partition: number, offset: number, atMs: number): void {
    this.#partitions[partition]!.trims.push({ atMs, offset })
  }

  /**
   * Records a retention change. Call it before sending the request, and call the returned function once the change is
   * acknowledged.
   */
  retentionRequested(retention: Retention, fromMs: number): (atMs: number) => void {
    const earlier = [...this.#periods]
    this.#periods.push({ ...retention, fromMs, untilMs: Infinity })
    return (atMs) => {
      for (const period of earlier) {
        period.untilMs = Math.min(period.untilMs, atMs + STALE_CONFIG_MS)
      }
    }
  }

  /**
   * Initializes this history for a topic restored from a backup of `source`. The backup has every record acknowledged
   * before `upToMs` and none after `atMs`. It may have any retention setting from between those times.
   */
  inherit(source: TopicHistory, { upToMs, atMs }: { readonly upToMs: number; readonly atMs: number }): void {
    for (const [i, own] of this.#partitions.entries()) {
      const { acknowledged, sent, trims } = source.#partitions[i]!
      own.acknowledged.unshift(...acknowledged.filter((one) => one.atMs < upToMs))
      own.sent.push(...sent.filter((one) => one.atMs <= atMs))
      own.trims.push(...trims.filter((one) => one.atMs <= atMs))
    }
    for (const period of source.#periods.filter(({ fromMs }) => fromMs <= atMs)) {
      this.#periods.push({ ...period, untilMs: period.untilMs < upToMs ? period.untilMs : Infinity })
    }
  }

  /**
   * Returns the records that were acknowledged before `upToMs` and are missing from `values` (keyed by offset),
   * although nothing was allowed to delete them by `atMs`. A record whose value has changed is always returned.
   */
  missing(
    partition: number,
    values: ReadonlyMap<number, string>,
    { upToMs, atMs }: { readonly upToMs: number; readonly atMs: number },
  ): AcknowledgedRecord[] {
    const history = this.#partitions[partition]!
    const everyValue = new Set(values.values())
    return history.acknowledged.filter((record) => {
      if (record.atMs >= upToMs) return false
      const found = values.get(record.offset)
      if (found !== undefined) return found !== record.value
      if (record.offset < 0 && everyValue.has(record.value)) return false
      return !this.#mayBeDeleted(history, record, atMs)
    })
  }

  #mayBeDeleted(history: PartitionHistory, record: AcknowledgedRecord, atMs: number): boolean {
    const isTrimmed = history.trims.some((trim) => trim.atMs <= atMs && record.offset < trim.offset)
    if (isTrimmed) return true
    return this.#periods.some(({ ms, bytes, fromMs, untilMs }) => {
      const lastMs = Math.min(untilMs, atMs)
      if (lastMs < fromMs) return false
      if (ms >= 0 && record.timestampMs + ms <= lastMs) return true
      return bytes >= 0 && bytesAfter(history, record, lastMs) >= bytes
    })
  }
}

/** An upper bound of the bytes that follow the record in its log at that time. */
function bytesAfter(history: PartitionHistory, record: AcknowledgedRecord, atMs: number): number {
  let bytes = 0
  for (const sent of history.sent) if (sent.atMs <= atMs) bytes += sent.bytes
  for (const { offset, value, atMs: acknowledgedMs } of history.acknowledged) {
    const isBefore = offset >= 0 && offset <= record.offset && acknowledgedMs <= atMs
    if (isBefore) bytes -= value.length + OVERHEAD_BYTES
  }
  return bytes
}

export function describeMissing(missing: readonly AcknowledgedRecord[]): string {
  const [first] = missing
  const token = first?.value.split('\n')[0]
  return `${missing.length} acknowledged records are missing or changed; the first is ${token} at offset ${first?.offset}`
}
