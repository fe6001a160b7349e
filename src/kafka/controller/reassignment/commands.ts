// The controller's commands that move partitions.

import { json } from '#foundation/protocol/json.ts'
import { commandResult } from '../commands.ts'
import { defineBatchCommand } from '../batch-command.ts'
import { decideAlterReassignments } from './alter.ts'
import { decideVoterSetReports } from './reports.ts'
import { partitionName } from '#foundation/base/text/partition-name.ts'

const reassignPartition = json.object({
  topic: json.string,
  partition: json.integer,
  /** The target, the preferred leader first. Null cancels the running reassignment. */
  replicas: json.nullable(json.array(json.integer)),
})
export type PartitionReassignmentSpec = json.Infer<typeof reassignPartition>

const reassignOptions = json.object({
  allowReplicationFactorChange: json.optional(json.boolean),
  validateOnly: json.optional(json.boolean),
})

const configurationReport = json.object({
  /** The log id of a partition, or `METADATA_LOG_ID`. */
  logId: json.logId,
  /** The leader's current epoch. */
  epoch: json.leaderEpoch,
  startOffset: json.offset,
  voters: json.array(json.object({ nodeId: json.nodeId, directoryId: json.string })),
  /**
   * The id of the step in the leader's metadata, or null if there is none. The leader will not begin any earlier step.
   */
  stepId: json.nullable(json.number),
})
/**
 * A Raft group leader's report of its committed voter set. The leader sends it when that set is not a joint
 * configuration and either differs from the metadata or completes the current reassignment step. Reports may be late or
 * duplicated.
 */
export type VoterSetReport = json.Infer<typeof configurationReport>

export const reassignmentCommands = {
  /** Success means that the target is recorded; the replicas move afterwards. */
  alterReassignments: defineBatchCommand({
    args: json.tuple(json.array(reassignPartition), json.optional(reassignOptions)),
    result: commandResult,
    refuse: (error) => error,
    keyOf: partitionName,
    decide: (state, partitions, context, options) =>
      decideAlterReassignments(state, partitions, {
        ...context,
        allowReplicationFactorChange: options?.allowReplicationFactorChange ?? true,
      }),
  }),
  /** A stale report, or one for a deleted topic, changes nothing and is no error. */
  reportConfigurations: defineBatchCommand({
    args: json.tuple(json.array(configurationReport)),
    result: commandResult,
    refuse: (error) => error,
    decide: decideVoterSetReports,
  }),
}
