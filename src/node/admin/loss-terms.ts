// Chooses the Raft term (leader epoch) in which a partition resumes after it has lost committed records (law R17 in
// docs/laws.md).
//
// A partition resumes in an era that it has never used, so that positions from before the loss can be recognized. Its
// replicas' terms do not show which eras those are, because they may have been rolled back. So the controller reserves
// each era in the metadata. Such an era is called tracked, and the clock picks its first term.

import type { LeaderEpoch, LogId } from '#foundation/base/brand.ts'
import { epochEraOf, firstEpochOfLosslessEra, firstEpochOfTrackedEra } from '#foundation/base/era.ts'
import { METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Clock } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'

/**
 * How long a reserved era is reused for an operator's further requests. A later loss needs a new era, because only a
 * new reservation makes the group coordinators record which groups have members.
 */
const REUSE_MS_MAX = 10_000

export interface LossTermsOptions {
  readonly clock: Pick<Clock, 'nowMs' | 'monotonicMs'>
  /** Returns undefined until the metadata log first has a leader. */
  readonly metadata: () => Pick<MetadataView, 'image' | 'reserveEra'> | undefined
}

export class LossTerms {
  readonly #options: LossTermsOptions
  /** The era that this process reserved last, when it did, and the partitions that it has offered it to. */
  #reserved = { era: 0, atMs: 0, offeredTo: new Set<LogId>() }

  constructor(options: LossTermsOptions) {
    this.#options = options
  }

  /**
   * `lowest` has each partition's lowest safe term, judging by its replicas alone. `isOwnRollback` is true if this node
   * resumes its own replicas after a rollback. The partitions in `lossless` keep every committed record. Resolves with
   * undefined if the controller is not available.
   */
  async choose(
    lowest: ReadonlyMap<LogId, LeaderEpoch>,
    isOwnRollback: boolean,
    lossless: ReadonlySet<LogId> = new Set(),
  ): Promise<ReadonlyMap<LogId, LeaderEpoch> | undefined> {
    const controller = this.#options.metadata()
    if (lowest.size === 0 || controller === undefined || lowest.has(METADATA_LOG_ID)) return lowest
    const eraMin = [...lowest.values()].reduce((most, term) => Math.max(most, epochEraOf(term)), 0)
    // The number of eras is limited, so reuse the reserved one if none of these partitions can have used it. This
    // node's own rollback can reuse it in any case, because a second rollback would end this process.
    let reserved = this.#reserved
    const mayBeUsed =
      reserved.era !== controller.image.reservedEra || [...lowest.keys()].some((id) => reserved.offeredTo.has(id))
    const askedMs = this.#options.clock.monotonicMs()
    const isOld = askedMs - reserved.atMs > REUSE_MS_MAX
    if (reserved.era < eraMin || ((mayBeUsed || isOld) && !isOwnRollback)) {
      const { errorCode, era } = await controller.reserveEra(eraMin)
      if (errorCode !== ErrorCode.NONE) return undefined
      reserved = this.#reserved = { era, atMs: askedMs, offeredTo: new Set() }
    }
    for (const id of lowest.keys()) reserved.offeredTo.add(id)
    const nowMs = this.#options.clock.nowMs()
    const termOf = (id: LogId, lowestTerm: LeaderEpoch): LeaderEpoch => {
      const era = Math.max(reserved.era, epochEraOf(lowestTerm))
      return lossless.has(id) ? firstEpochOfLosslessEra(era) : firstEpochOfTrackedEra(era, nowMs)
    }
    return new Map(Array.from(lowest, ([id, term]) => [id, termOf(id, term)]))
  }
}
