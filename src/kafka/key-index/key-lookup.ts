// Looks up the latest committed record of a key on a partition's leader (law R21 in docs/laws.md). The index only says
// where to read: the record always comes from the log.

import { asOffset } from '#foundation/base/brand.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Deadline } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { baseTimestampAt, isControlAt } from '#foundation/records/batch-header.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { filterBatch } from '#foundation/records/filter.ts'
import { openRecordCursor } from '#foundation/records/read.ts'
import { appendTimeAt, recordTimestamp } from '#foundation/records/timestamps.ts'
import { storeErrorCode } from '#kafka/partition/errors.ts'
import { readLocalOrRemote } from '#kafka/partition/whole-log.ts'
import { indexDigestOf } from './entry.ts'
import type { KeyIndex } from './key-index.ts'

/** A lookup starts again if compaction, a merge or damage interferes. The client retries one that runs out of passes. */
const PASSES_MAX = 16

export interface KeyLookupRequest {
  readonly key: Uint8Array
  /** Reads as of this leader's last stable offset, without a read barrier and without waiting for transactions. */
  readonly allowsStale: boolean
  /** Limits the waits for the index and for open transactions. */
  readonly deadline: Deadline
}

export interface FoundKeyRecord {
  readonly kind: 'found'
  /** The stored batch without its other records. The record may be a tombstone. */
  readonly batch: Uint8Array
  readonly offset: number
  readonly timestampMs: number
}

export interface FailedKeyLookup {
  readonly kind: 'failed'
  readonly errorCode: ErrorCode
  readonly message?: string
}

/** `absent` means that the index has read all of the partition, and that the log has no record of the key. */
export type KeyLookupResult = FoundKeyRecord | { readonly kind: 'absent' } | FailedKeyLookup

const ABSENT: KeyLookupResult = { kind: 'absent' }
const NOT_LEADER: FailedKeyLookup = { kind: 'failed', errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }

export class KeyLookup {
  readonly #index: KeyIndex
  readonly #request: KeyLookupRequest
  readonly #digest: Int32Array
  /** The offset of an entry whose record an earlier pass found removed. */
  #removedOffset = -1

  constructor(index: KeyIndex, request: KeyLookupRequest) {
    this.#index = index
    this.#request = request
    this.#digest = indexDigestOf(request.key)
  }

  /** Linearizable, unless the request allows a stale read. */
  async run(): Promise<KeyLookupResult> {
    if (!this.#request.allowsStale && !(await this.confirmLeadership())) return NOT_LEADER
    for (let passes = 0; passes < PASSES_MAX; passes++) {
      const result = await this.#pass().catch((error: unknown) => this.#failureOf(error))
      if (result !== 'again') return result
    }
    return this.#behind()
  }

  async confirmLeadership(): Promise<boolean> {
    return (await this.#index.replica.confirmLeadership()) === ErrorCode.NONE
  }

  async #pass(): Promise<KeyLookupResult | 'again'> {
    const index = this.#index
    const { log } = index.replica
    const { revision } = index
    const failure = await this.catchUp()
    if (failure !== undefined) return failure
    // The records that the index has just found removed may be superseded by records beyond the end that it waited for.
    if (index.revision !== revision) return 'again'
    const { generation, undecodableTo } = index
    const offset = await index.find(this.#digest)
    if (offset === 'retry') return 'again'
    if (undecodableTo > Math.max(log.logStart, offset ?? -1)) {
      const message = `the batch before offset ${undecodableTo} can't be decoded, and may hold the key's latest record`
      return { kind: 'failed', errorCode: ErrorCode.INVALID_RECORD, message }
    }
    if (offset === undefined) return ABSENT
    if (offset === this.#removedOffset) return this.#explainRemoval(offset)
    const record = await this.#read(offset)
    if (index.generation !== generation) return 'again'
    if (record === 'another-key') index.rebuild(`the record at offset ${offset} has another key`)
    else if (record === 'removed') return this.onRemoved(offset)
    else return record
    return 'again'
  }

  /** A later record may have superseded the removed one, so the next pass catches up and looks again. */
  onRemoved(offset: number): KeyLookupResult | 'again' {
    this.#removedOffset = offset
    return 'again'
  }

  /** A key's latest record goes only by retention, or with a tombstone that the index may never have seen. */
  #explainRemoval(offset: number): KeyLookupResult | 'again' {
    const { logStart, tombstonesRemovedBelow } = this.#index.replica.log
    if (offset < logStart || offset < tombstonesRemovedBelow) return ABSENT
    this.#index.rebuild(`the log has no record at offset ${offset}`)
    return 'again'
  }

  /** Waits until the index has every record of the key that is committed now. */
  async catchUp(): Promise<FailedKeyLookup | undefined> {
    const index = this.#index
    const { log, stable } = index.replica
    const { allowsStale, deadline } = this.#request
    const { generation } = index
    const { epoch } = log.role
    const isDeposed = (): boolean => {
      const { role } = log
      return index.isClosed || role.kind !== 'leader' || !role.established || role.epoch !== epoch
    }
    const end = log.highWatermark
    const stableEnd = (): number => Math.min(end, stable.readableEnd ?? end)
    await index.reach(stableEnd, isDeposed, deadline)
    if (isDeposed()) return NOT_LEADER
    if (!index.hasReached(stableEnd())) return this.#behind()
    if (allowsStale || index.hasReached(end)) return undefined
    const keyEnd = await index.unstableEndOf(this.#digest, end, deadline)
    await index.reach(() => keyEnd, isDeposed, deadline)
    if (isDeposed()) return NOT_LEADER
    if (index.hasReached(keyEnd) || index.generation !== generation) return undefined
    if (stableEnd() >= keyEnd) return this.#behind()
    const message =
      `a transaction is open since offset ${stableEnd()}, and the key may have a record after it; ` +
      'a stale read does not wait for it'
    return { kind: 'failed', errorCode: ErrorCode.UNSTABLE_OFFSET_COMMIT, message }
  }

  async #read(offset: number): Promise<FoundKeyRecord | 'removed' | 'another-key'> {
    const { replica, definition, services } = this.#index
    const { log } = replica
    if (offset < log.logStart || offset >= log.logEnd.offset) return 'removed'
    const limiter = services.limiters[offset < log.localStart ? 'remoteReads' : 'localReads']
    const batch = await limiter.within(async () => {
      const read = await readLocalOrRemote(replica, { from: asOffset(offset), below: log.highWatermark, maxBytes: 1 })
      try {
        const [stored] = read.chunks
        if (stored === undefined || isControlAt(stored, 0)) return undefined
        const { batch: filtered } = filterBatch(stored, 0, (record) => record.offset === offset)
        return filtered && new Uint8Array(filtered)
      } finally {
        read.release?.()
      }
    })
    if (batch === undefined) return 'removed'
    const cursor = openRecordCursor(batch, 0, STORED_UNCOMPRESSED_BYTES_MAX)
    const keys = cursor.next() ? definition.keysOf(cursor) : []
    if (!keys.some((key) => Buffer.compare(key, this.#request.key) === 0)) return 'another-key'
    const timestampMs = appendTimeAt(batch, 0) ?? recordTimestamp(cursor, baseTimestampAt(batch, 0), batch, 0)
    return { kind: 'found', batch, offset, timestampMs }
  }

  #behind(): FailedKeyLookup {
    const { indexedTo, problem, replica } = this.#index
    const progress = `the key index has reached offset ${indexedTo} of ${replica.log.highWatermark}`
    const message =
      problem === undefined ? `${progress}, and is catching up` : `${progress}, and is held up: ${problem}`
    return { kind: 'failed', errorCode: ErrorCode.OFFSET_NOT_AVAILABLE, message }
  }

  #failureOf(error: unknown): FailedKeyLookup | 'again' {
    const errorCode = error instanceof DiskError ? ErrorCode.KAFKA_STORAGE_ERROR : storeErrorCode(error)
    // The log start offset has passed the record during the read.
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return 'again'
    return { kind: 'failed', errorCode }
  }
}
