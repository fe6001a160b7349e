// The committed state of one partition of `__transaction_state`. Every replica keeps it, so a new coordinator has
// nothing to load.

import type { Clock } from '#foundation/env/env.ts'
import { isUnfinished, type TransactionMetadata } from './transaction-metadata.ts'
import type { TransactionRecord } from './transaction-records.ts'

export interface TransactionRow {
  readonly transactionalId: string
  readonly metadata: TransactionMetadata
  /** The offset of the record that holds `metadata`. */
  readonly offset: number
  /** When this replica first saw the unfinished transaction, by its monotonic clock. */
  readonly seenAtMs: number
}

/**
 * The id of the guard row, which `early-expiry.ts` writes before it expires ids sooner than
 * `transactional.id.expiration.ms`. While the row exists, an epoch bump for an unknown id is fenced. No client can use
 * this id.
 */
export const EXPIRY_GUARD_ID = ''

const ID_CHARACTERS_PER_UNIT = 256

/** How much an id counts against `chronik.transactional.ids.max`. Long ids count more than once. */
export const transactionalIdWeight = (id: string): number => Math.ceil(id.length / ID_CHARACTERS_PER_UNIT)

export class TransactionTable {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #rows = new Map<string, TransactionRow>()
  /** The Ongoing and prepared rows, by producer id. */
  readonly #unfinished = new Map<number, TransactionRow>()
  #weight = 0
  #lastOffset = -1

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  get size(): number {
    return this.#rows.size
  }

  get weight(): number {
    return this.#weight
  }

  get lastOffset(): number {
    return this.#lastOffset
  }

  get(transactionalId: string): TransactionRow | undefined {
    return this.#rows.get(transactionalId)
  }

  all(): Iterable<TransactionRow> {
    return this.#rows.values()
  }

  get hasExpiryGuard(): boolean {
    return this.#rows.has(EXPIRY_GUARD_ID)
  }

  /** All rows but the expiry guard. */
  ofClients(): TransactionRow[] {
    return [...this.all()].filter(({ transactionalId }) => transactionalId !== EXPIRY_GUARD_ID)
  }

  /** The ids that have no unfinished transaction, and were last used before this wall-clock time. */
  idleSince(ms: number): TransactionRow[] {
    return this.ofClients().filter(({ metadata }) => metadata.updatedMs < ms && !isUnfinished(metadata))
  }

  unfinished(): Iterable<TransactionRow> {
    return this.#unfinished.values()
  }

  unfinishedOf(producerId: number): TransactionRow | undefined {
    return this.#unfinished.get(producerId)
  }

  /** Returns the id's new row; undefined for a tombstone. */
  apply(record: TransactionRecord, offset: number): TransactionRow | undefined {
    const { metadata } = record
    const before = this.#rows.get(record.transactionalId)
    // Reuse the string that is already the map's key, so that the id is in memory only once.
    const { transactionalId } = before ?? record
    this.#lastOffset = offset
    if (before !== undefined) {
      this.#unfinished.delete(before.metadata.producerId)
      this.#weight -= transactionalIdWeight(transactionalId)
    }
    if (metadata === null) {
      this.#rows.delete(transactionalId)
      return undefined
    }
    // Detect a new transaction by its start time, because a replica that catches up on a compacted log may never see
    // the previous transaction end.
    const continues =
      before !== undefined && isUnfinished(before.metadata) && before.metadata.startMs === metadata.startMs
    const seenAtMs = continues ? before.seenAtMs : this.#clock.monotonicMs()
    const row = { transactionalId, metadata, offset, seenAtMs }
    this.#rows.set(transactionalId, row)
    this.#weight += transactionalIdWeight(transactionalId)
    if (isUnfinished(metadata)) this.#unfinished.set(metadata.producerId, row)
    return row
  }

  clear(): void {
    this.#rows.clear()
    this.#unfinished.clear()
    this.#weight = 0
    this.#lastOffset = -1
  }
}
