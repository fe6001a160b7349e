// A coordinator's side of taking a cut (law R13 in docs/laws.md, `cut-collector.ts`).
//
// While the positions are collected, this node places a hold on the partitions that it leads, which delays the commit
// markers of new decisions. To close the cut, it ends the hold, confirms that the hold had not expired, and waits for
// the markers of the earlier decisions.

import type { Position } from '#foundation/base/position.ts'
import type { Timer, Timers } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { MarkerHold } from './marker-gate.ts'
import type { CloseCutRequest, CloseCutResult, HoldRequest, HoldResult } from './rpc/messages.ts'
import type { TransactionPartition } from './transaction-partition.ts'

/** The longest time for which a cut can delay a commit marker. */
export const HOLD_MS_MAX = 1_000

export interface CutHoldsOptions {
  readonly timers: Pick<Timers, 'after'>
  readonly partitionAt: (partition: number) => TransactionPartition | undefined
}

export class CutHolds {
  readonly #options: CutHoldsOptions
  readonly #active = new Map<number, { readonly holds: readonly MarkerHold[]; readonly timer: Timer }>()
  #nextId = 0

  constructor(options: CutHoldsOptions) {
    this.#options = options
  }

  begin({ partitions, holdMs }: HoldRequest): HoldResult {
    const { timers, partitionAt } = this.#options
    const refused = (errorCode: ErrorCode): HoldResult => ({ errorCode, holdId: -1, positions: [] })
    const local = partitions.map(partitionAt)
    const errors = local.map((coordinator) => coordinator?.unavailable ?? ErrorCode.NOT_COORDINATOR)
    const error = errors.find((error) => error !== ErrorCode.NONE)
    if (error !== undefined) return refused(error)
    const holds = local.map((coordinator) => coordinator!.holdMarkers())
    const holdId = this.#nextId++
    const timer = timers.after(Math.min(Math.max(holdMs, 0), HOLD_MS_MAX), () => this.#release(holdId))
    this.#active.set(holdId, { holds, timer })
    return { errorCode: ErrorCode.NONE, holdId, positions: holds.map(({ position }) => position) }
  }

  /**
   * The caller must have received the positions of all coordinators. A hold that is still active then overlapped all
   * others, so it can end before its leadership is confirmed.
   */
  async closeCut({ holdId, positions }: CloseCutRequest): Promise<CloseCutResult> {
    const holds = this.#release(holdId)
    // Hold ids are reused after a restart, but epochs are not.
    const isSame = ({ epoch }: Position, i: number): boolean => positions[i]?.epoch === epoch
    if (holds?.every(({ position }, i) => isSame(position, i)) !== true) {
      return { errorCode: ErrorCode.INVALID_TXN_STATE, waitsFor: null }
    }
    const results = await Promise.all(holds.map((hold) => hold.close()))
    return (
      results.find(({ errorCode }) => errorCode !== ErrorCode.NONE) ?? { errorCode: ErrorCode.NONE, waitsFor: null }
    )
  }

  close(): void {
    for (const holdId of this.#active.keys()) this.#release(holdId)
  }

  #release(holdId: number): readonly MarkerHold[] | undefined {
    const { holds, timer } = this.#active.get(holdId) ?? {}
    this.#active.delete(holdId)
    timer?.cancel()
    for (const hold of holds ?? []) hold.release()
    return holds
  }
}
