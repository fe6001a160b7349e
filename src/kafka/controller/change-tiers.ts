// Decides changes to a log's tiered storage state. Each change names the manifest that it replaces. Manifest names are
// unique, so a late or duplicate change finds a different manifest active, and is either rejected or recognized as
// already applied.
//
// A change's `before` is the manifest that it replaces, or null if the log has none. Its `to` is the new state, or null
// to remove the log's state.

import type { TierStateUpdate, TierState } from '#foundation/base/features/tier-state.ts'
import { json } from '#foundation/protocol/json.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { type CommandResult, commandResult, COMMAND_OK, commandError } from './commands.ts'
import { defineBatchCommand } from './batch-command.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from './metadata/metadata-state.ts'
import { tierRecordFields, partitionOfLog } from './records/tier.ts'
import { isTiered } from './tiering-rules.ts'

/** A tier change with the context needed to detect late or duplicate delivery. */
export interface ConditionalTierChange extends TierStateUpdate {
  /**
   * The last manifest of a log that had nothing left in tiered storage when the change was first submitted. If absent,
   * it is not compared.
   */
  readonly former?: string | null | undefined
}

const seenTierChange: json.Type<ConditionalTierChange> = json.object({
  log: json.logId,
  epoch: json.leaderEpoch,
  before: json.nullable(json.string),
  to: json.nullable(
    json.object({
      manifest: json.string,
      start: json.offset,
      end: json.object({ epoch: json.leaderEpoch, offset: json.offset }),
      segments: json.integer,
      bytes: json.integer,
      // Set once tiering is disabled and the tiered records are given up: the offset at which consumers then start.
      endedAt: json.optional(json.offset),
    }),
  ),
  former: json.optional(json.nullable(json.string)),
})

export const tierCommands = {
  /**
   * Idempotent. After a definite error (not `isCommandOutcomeUnknown`), the caller must reread the tiered storage state
   * instead of retrying.
   */
  changeTiers: defineBatchCommand({
    args: json.tuple(json.array(seenTierChange)),
    result: commandResult,
    refuse: (error) => error,
    decide: decideChangeTiers,
  }),
}

function decideChangeTiers(
  state: MetadataState,
  changes: readonly ConditionalTierChange[],
): CommandDecision<MetadataRecord, CommandResult[]> {
  const records: MetadataRecord[] = []
  let after = state
  const response = changes.map((change) => {
    const decided = decideOne(after, change)
    if ('errorCode' in decided) return decided
    records.push(decided)
    after = applyRecord(after, decided)
    return COMMAND_OK
  })
  return { changes: records, response }
}

function decideOne(state: MetadataState, change: ConditionalTierChange): MetadataRecord | CommandResult {
  const { log, before, to, epoch } = change
  const now = state.tiers.get(log)
  const ends = to?.endedAt !== undefined && now !== undefined && now.endedAt === undefined
  if (to === null ? now === undefined : now?.manifest === to.manifest && !ends) return COMMAND_OK
  if (now !== undefined && epoch < now.epoch) {
    return commandError(
      'FENCED_LEADER_EPOCH',
      `A newer leader (epoch ${now.epoch}) has already changed the partition's tiered storage manifest.`,
    )
  }
  const former = state.formerManifests.get(log) ?? null
  const isSeen =
    now === undefined
      ? before === null && (change.former === undefined || change.former === former)
      : before === now.manifest
  if (!isSeen) {
    return commandError(
      'INVALID_UPDATE_VERSION',
      "The tiered storage manifest to be replaced is not the partition's active manifest.",
    )
  }
  const { topicId, partition } = partitionOfLog(log)
  const topic = state.topicsById.get(topicId)
  if (to === null) {
    // A deleted topic cannot be tiered again, so its last manifest need not be remembered.
    const last = topic === undefined ? null : before
    return { type: 'tier', ...tierRecordFields(log, last, null) }
  }
  if (topic === undefined || partition >= topic.partitions.length) {
    return commandError('UNKNOWN_TOPIC_ID', 'There is no such partition, or its topic is deleted.')
  }
  if (isMore(to, now) && !isTiered(topic.configs)) {
    const text = `Topic ${topic.name} does not have remote.storage.enable=true, so no more of its segments are uploaded.`
    return commandError('INVALID_CONFIG', text)
  }
  const goesOn = isTiered(topic.configs)
  if (ends && goesOn) return commandError('INVALID_CONFIG', `Topic ${topic.name} is tiered again.`)
  const endedAt = goesOn ? undefined : (now?.endedAt ?? to.endedAt)
  return { type: 'tier', ...tierRecordFields(log, to.manifest, { ...to, epoch, endedAt }) }
}

/**
 * Whether the change adds data to tiered storage, as opposed to trimming it. Without segments, `end` only tracks the
 * log start offset, so a higher `end` adds nothing.
 */
const isMore = ({ end, segments }: Pick<TierState, 'end' | 'segments'>, now: TierState | undefined): boolean =>
  now === undefined || (segments > 0 && end.offset > now.end.offset)
