// Warns once if `Queue.remove` has freed a job's deduplication id, which release 0.5.0 kept taken (decision 0192).
//
// Another process may have added the delayed job, so only the schedule topic's leader knows whether it has such an id.
// `remove` sends a *release record* before the job's tombstone. The leader stores that as the tombstone of the id, or
// as a placeholder if the job had none, so reading it back tells which.

import { PLACEHOLDER_KEY } from '#foundation/base/features/schedule-terms.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { dataRecordsIn } from '#foundation/records/read.ts'
import { toQueueError } from './errors.ts'

const FETCH_BYTES = 64 * 1024
const WARNING =
  "remove frees a job's deduplication id, which 0.5.0 kept taken; choose with remove(id, { keepDeduplication: true or false })"

export class RemovalWatch {
  readonly #cluster: Cluster
  readonly #topic: string
  readonly #warn: (message: string) => void
  /** One read at a time, so that concurrent removals share a fetch. */
  readonly #reading = new Limiter(1)
  /** The release records that are not yet known to be placeholders, as `partition offset`. */
  readonly #unread = new Set<string>()
  #hasWarned = false

  constructor(cluster: Cluster, scheduleTopic: string, warn: (message: string) => void) {
    this.#cluster = cluster
    this.#topic = scheduleTopic
    this.#warn = warn
  }

  /** Takes an acknowledged release record. The removal has succeeded, so a failed read only causes the warning. */
  async check({ partition, offset }: { readonly partition: number; readonly offset: number }): Promise<void> {
    const name = `${partition} ${offset}`
    this.#unread.add(name)
    await this.#reading.within(async () => {
      let doubt = ''
      try {
        if (!this.#hasWarned && this.#unread.has(name)) await this.#readBatchAt(partition, offset)
      } catch (error) {
        const { message } = toQueueError(error, `Read on topic ${this.#topic}`)
        doubt = `. It is not known whether this job had one: ${message}`
      }
      if (!this.#unread.delete(name) || this.#hasWarned) return
      this.#hasWarned = true
      this.#warn(WARNING + doubt)
    })
  }

  async #readBatchAt(partition: number, offset: number): Promise<void> {
    const place = { topic: this.#topic, partition, isolation: 'read_uncommitted' } as const
    const { value: batch } = await readStoredBatches(this.#cluster, place, offset, FETCH_BYTES).next()
    for (const record of batch === undefined ? [] : dataRecordsIn(batch.bytes)) {
      const isPlaceholder = record.key !== null && Buffer.compare(record.key, PLACEHOLDER_KEY) === 0
      if (isPlaceholder) this.#unread.delete(`${partition} ${record.offset}`)
    }
  }
}
