// Applies the log changes that the Raft core requests, first to storage, and then notifies the listener. Law R10 in
// docs/laws.md has the rules for moving the log start offset.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { LogOp } from '#log/raft/events.ts'
import type { StoredLog } from '#log/storage/store.ts'
import type { WireBatch } from './group-codec.ts'
import type { GroupListener } from './group-listener.ts'
import type { RaftGroupServices } from './group-services.ts'
import type { LogStartTracker } from './log-starts.ts'

const REPLICATED = { replicated: true }

export interface LogOpApplierOptions {
  readonly node: Pick<RaftGroupServices, 'failed' | 'store' | 'storedCommits'>
  readonly stored: StoredLog
  readonly listener: GroupListener
  readonly logStarts: LogStartTracker
  readonly raft: { readonly commit: Position }
  readonly group: { readonly isClosed: boolean }
}

export class LogOpApplier {
  readonly #options: LogOpApplierOptions
  /** The records below this offset have been in the log since before the replica was opened. */
  #recoveredBelow: Offset

  constructor(options: LogOpApplierOptions) {
    this.#options = options
    this.#recoveredBelow = options.stored.end.offset
  }

  apply(op: LogOp<WireBatch>): void {
    const { node, stored, listener, logStarts } = this.#options
    switch (op.kind) {
      case 'start-epoch':
        return stored.startEpoch(op.epoch, op.voters)
      case 'truncate':
        stored.truncate(op.to)
        // A restart may have forgotten that these records were committed, so their truncation is logged and counted.
        if (op.to.offset < this.#recoveredBelow) {
          node.storedCommits?.reportTruncation(stored, { from: op.to.offset, to: this.#recoveredBelow })
          this.#recoveredBelow = op.to.offset
        }
        return listener.onTruncated(op.to)
      case 'append':
        return this.#append(op.batches)
      case 'install': {
        stored.install(op)
        this.#recoveredBelow = asOffset(0)
        logStarts.moved()
        listener.onTruncated({ epoch: -1 as LeaderEpoch, offset: asOffset(0) })
        return listener.onLogStart(op.logStart)
      }
      case 'advance-log-start': {
        assert(op.offset <= this.#options.raft.commit.offset, 'the log start passes the commit position (law R10)')
        const kept = listener.beforeLogStart(op.offset)
        if (kept === undefined) return this.#moveLogStart(op.offset)
        const moved = kept.then(() => this.#moveLogStart(op.offset))
        moved.catch((error: unknown) => node.failed(`the log start of ${stored.id}`, error))
        return undefined
      }
    }
  }

  /**
   * Deletes the local records below the offset, which must be a batch boundary. Resolves to true once that is durable,
   * or to false if it is not possible now, for example because the log changed during the call.
   */
  async release(to: Offset): Promise<boolean> {
    const { stored, listener, group, raft } = this.#options
    const at = { epoch: stored.epochs.epochAt(asOffset(to - 1)), offset: to }
    const canGo = (): boolean =>
      !group.isClosed &&
      to > stored.localStart &&
      comparePositions(at, raft.commit) <= 0 &&
      stored.epochs.holds(at, stored.end.offset)
    if (!canGo()) return false
    await listener.beforeLogStart(to)
    if (!canGo()) return false
    stored.release(to)
    await stored.settled()
    return !group.isClosed
  }

  #append(batches: readonly WireBatch[]): void {
    const { stored, listener } = this.#options
    const first = batches[0]
    const last = batches.at(-1)
    assert(first !== undefined && last !== undefined, 'an append without a batch')
    const { within, at } = first
    const end = last.at + last.summary.bytes
    const bytes = end - at === within.length ? within : within.subarray(at, end)
    stored.append(
      bytes,
      batches.map(({ summary }) => summary),
      REPLICATED,
    )
    listener.onReplicated(bytes, first.baseOffset)
  }

  /** Advances the log start, unless a later advance or a snapshot install has already moved it that far. */
  #moveLogStart(offset: Offset): void {
    const { stored, listener, logStarts, group } = this.#options
    if (group.isClosed || offset <= stored.logStart) return
    stored.advanceLogStart(offset)
    logStarts.moved()
    listener.onLogStart(offset)
  }
}
