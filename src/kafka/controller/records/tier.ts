// The metadata record with a log's complete tiered storage state. The state outlives its topic, because the objects are
// deleted afterwards.

import { asLeaderEpoch, asLogId, asOffset, type LogId } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import { field, int32, int64, nullable, string, struct, uuid } from '#foundation/protocol/schema.ts'
import { defineRecord, recordFormat } from './definition.ts'

export const tierStateRecord = defineRecord({
  id: 20,
  form: recordFormat('TierRecord', [
    field('topicId', uuid),
    field('partition', int32),
    /**
     * The name of the active manifest. If `tier` is null, the last active manifest, or null if the log can never be
     * tiered again.
     */
    field('manifest', nullable(string)),
    field(
      'tier',
      nullable(
        struct([
          field('epoch', int32),
          field('start', int64),
          field('endEpoch', int32),
          field('endOffset', int64),
          field('segments', int32),
          field('bytes', int64),
          /** Where consumers start after tiering was disabled and the tiered records were given up; -1 if unset. */
          field('endedAt', int64),
        ]),
      ),
    ),
  ]),
  apply: (state, { topicId, partition, manifest, tier: fields }) => {
    const log = asLogId(`${topicId}-${partition}`)
    const { tiers, formerManifests } = state
    if (fields === null || manifest === null) {
      const former = manifest === null ? formerManifests.without(log) : formerManifests.with(log, manifest)
      return { ...state, tiers: tiers.without(log), formerManifests: former }
    }
    const { epoch, start, endEpoch, endOffset, segments, bytes, endedAt } = fields
    const now: TierState = {
      epoch: asLeaderEpoch(epoch),
      manifest,
      start: asOffset(start),
      end: { epoch: asLeaderEpoch(endEpoch), offset: asOffset(endOffset) },
      segments,
      bytes,
      ...(endedAt < 0 ? {} : { endedAt: asOffset(endedAt) }),
    }
    return { ...state, tiers: tiers.with(log, now), formerManifests: formerManifests.without(log) }
  },
  snapshot: {
    ofCluster: ({ tiers, formerManifests }) => [
      ...Array.from(tiers, ([log, state]) => tierRecordFields(log, state.manifest, state)),
      ...Array.from(formerManifests, ([log, manifest]) => tierRecordFields(log, manifest, null)),
    ],
  },
  changes: 'nothing',
})

export function tierRecordFields(log: LogId, manifest: string | null, state: TierState | null) {
  const { topicId, partition } = partitionOfLog(log)
  if (state === null) return { topicId, partition, manifest, tier: null }
  const { epoch, start, end, segments, bytes, endedAt = -1 } = state
  const position = { endEpoch: end.epoch, endOffset: end.offset }
  return { topicId, partition, manifest, tier: { epoch, start, ...position, segments, bytes, endedAt } }
}

/** Splits a log id at its last '-', because topic ids may contain '-' too. */
export function partitionOfLog(log: LogId): { readonly topicId: string; readonly partition: number } {
  const at = log.lastIndexOf('-')
  return { topicId: log.slice(0, at), partition: Number(log.slice(at + 1)) }
}
