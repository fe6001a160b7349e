// Decides AlterPartitionReassignments (KIP-455, KIP-860). It only records each partition's target replicas. `driver.ts`
// then reaches the target in steps.

import type { LogId } from '#foundation/base/brand.ts'
import type { Voter } from '#foundation/base/voter.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { type CommandResult, COMMAND_OK, commandError } from '../commands.ts'
import type { BatchCommandContext } from '../batch-command.ts'
import { logIdOf, type MetadataImage } from '../metadata/metadata-image.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import { assignmentProblem } from '../placement.ts'
import type { PartitionReassignmentSpec } from './commands.ts'
import { votersForNodes, buildVoterChangeRecords } from './groups.ts'
import { replicationFactorMin } from './internal-replication.ts'
import { type RaftGroupMembership, membershipOf, nodeIdsOf, targetVotersOf } from './membership.ts'
import { stepIdOf, withNewTarget } from './transitions.ts'

interface AlterContext extends BatchCommandContext {
  readonly allowReplicationFactorChange: boolean
}

export function decideAlterReassignments(
  image: MetadataImage,
  items: readonly PartitionReassignmentSpec[],
  context: AlterContext,
): CommandDecision<MetadataRecord, CommandResult[]> {
  // The era keeps the ids of steps increasing after an accepted loss of metadata.
  const moment = { stepId: stepIdOf(image, context.era), nowMs: context.nowMs }
  const changed = new Map<LogId, RaftGroupMembership>()
  const response = items.map((item) => {
    const name = `${item.topic}-${item.partition}`
    if (context.twice.has(name)) {
      return commandError('INVALID_REQUEST', `Partition ${name} is in the request twice.`)
    }
    const topic = image.topics.get(item.topic)
    const partition = topic?.partitions[item.partition]
    if (topic === undefined || partition === undefined) {
      const missing = topic === undefined ? `topic '${item.topic}'` : `partition ${name}`
      return commandError('UNKNOWN_TOPIC_OR_PARTITION', `There is no ${missing}.`)
    }
    const group = membershipOf(partition)
    const target =
      item.replicas === null
        ? cancelledTarget(group, name, context)
        : chosenTarget(image, group, item.replicas, context)
    if ('errorCode' in target) return target
    const sizeMin = replicationFactorMin(image, topic, context)
    // Accept the current size too. A partition that the controller can't safely enlarge must still be able to move.
    if (target.length < Math.min(sizeMin, group.voters.length)) {
      return commandError(
        'INVALID_REPLICATION_FACTOR',
        `The internal topic ${topic.name} has at least ${sizeMin} replicas in a cluster of this size, ` +
          'unless a broker config sets its replication factor.',
      )
    }
    const next = withNewTarget(group, target, moment)
    if (next !== group) changed.set(logIdOf(topic, partition.index), next)
    return COMMAND_OK
  })
  return { changes: buildVoterChangeRecords(changed), response }
}

function cancelledTarget(
  { reassignment }: RaftGroupMembership,
  name: string,
  { nodes }: AlterContext,
): readonly Voter[] | CommandResult {
  if (reassignment === undefined) {
    return commandError('NO_REASSIGNMENT_IN_PROGRESS', `Partition ${name} is not being reassigned.`)
  }
  const gone = nodeIdsOf(reassignment.original).find((id) => nodes.every(({ nodeId }) => nodeId !== id))
  if (gone === undefined) return reassignment.original
  return commandError(
    'INVALID_REPLICA_ASSIGNMENT',
    `A move away from broker ${gone} can't be cancelled, because that broker is leaving the cluster or has left it. ` +
      'Give the partition another target instead.',
  )
}

function chosenTarget(
  image: MetadataImage,
  group: RaftGroupMembership,
  replicas: readonly number[],
  { nodes, allowReplicationFactorChange }: AlterContext,
): readonly Voter[] | CommandResult {
  const problem = assignmentProblem(nodes, replicas, replicas.length)
  if (problem !== undefined) return commandError('INVALID_REPLICA_ASSIGNMENT', problem)
  const present = targetVotersOf(group).length
  if (!allowReplicationFactorChange && replicas.length !== present) {
    return commandError(
      'INVALID_REPLICATION_FACTOR',
      `The replication factor would change from ${present} to ${replicas.length}, which the request does not allow.`,
    )
  }
  return votersForNodes(image, group, replicas)
}
