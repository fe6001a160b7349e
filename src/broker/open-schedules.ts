// Connects scheduled delivery (`src/schedule`) with this node's partitions and the cluster's metadata.

import { isRestoring } from '../base/config/topic-configs.ts'
import { type MemoryBudget, schedulesMaxOf } from '../base/memory-budget.ts'
import type { Metrics } from '../base/metrics/registry.ts'
import { isLinked } from '../base/topic-link.ts'
import { logIdOf } from '../controller/metadata/metadata-image.ts'
import { commitErrorCode } from '../partition/errors.ts'
import { onProduceCommitOutcome } from '../partition/produce.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import type { CommitOutcome } from '../replicated-log/replicated-log.ts'
import { COPY_COMMIT_TIMEOUT_MS } from '../schedule/copy-sender.ts'
import type { CopyBatch, CopyOutcome, ScheduleCluster, TargetTopic } from '../schedule/ports.ts'
import { ScheduleService } from '../schedule/schedule-service.ts'
import { withTimeout } from './handlers/with-timeout.ts'
import { SchemaIdChecks, schemaIdValidationError } from './produce/schema-ids.ts'
import type { Services } from './services.ts'

export interface ScheduleServiceOptions extends Pick<
  Services,
  'env' | 'host' | 'controller' | 'partitions' | 'cluster' | 'deadlines' | 'registry'
> {
  readonly memory: MemoryBudget
  readonly calls?: ScheduleCluster['calls']
  readonly dataCalls?: ScheduleCluster['calls']
  readonly metrics?: Metrics | undefined
}

/** Call this before the partitions are opened. */
export function openScheduleService(options: ScheduleServiceOptions): ScheduleService {
  const { env, host, controller, partitions, memory } = options
  const configured = controller.brokerConfigs()['chronik.schedule.node.pending.max']
  const cluster: ScheduleCluster = {
    nodeId: host.nodeId,
    calls: options.calls,
    dataCalls: options.dataCalls ?? options.calls,
    nodePendingMax: configured === -1 ? schedulesMaxOf(memory.bytes) : configured,
    target: (name) => targetOf(options, name),
    partitionCountOf: (name) => controller.image.topics.get(name)?.partitions.length ?? 1,
    leaderOf: (topicId, partition) => {
      const topic = controller.image.topicsById.get(topicId)
      return topic && host.leaderOf(logIdOf(topic, partition))?.nodeId
    },
    append: (copy) => appendCopies(options, copy),
    transferLeadership: (log, to) => host.transferLeadership(log.id, to),
  }
  const scheduler = new ScheduleService(env, cluster, options.metrics)
  partitions.hostSchedules((partition) => {
    const schedules = scheduler.open(partition)
    partition.addListener(schedules)
    return schedules
  })
  return scheduler
}

function targetOf({ controller }: ScheduleServiceOptions, name: string): TargetTopic | undefined {
  const topic = controller.image.topics.get(name)
  if (topic === undefined) return undefined
  const config = controller.topicConfigs(topic)
  let problem: string | undefined
  if (isLinked(controller.image.links.get(topic.id)))
    problem = `the target topic ${name} is linked, and not promoted yet`
  else if (isRestoring(config)) problem = `the target topic ${name} is being restored`
  return { topicId: topic.id, partitionCount: topic.partitions.length, config, problem }
}

async function appendCopies(
  options: ScheduleServiceOptions,
  { topicId, partition, batch }: CopyBatch,
): Promise<CopyOutcome> {
  const { partitions, cluster, deadlines, registry } = options
  const failed = (errorCode: ErrorCode, errorMessage: string | null = null): CopyOutcome => ({
    errorCode,
    errorMessage,
    baseOffset: -1,
  })
  const target = partitions.getById(topicId, partition)
  if (target === undefined) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  const checks = new SchemaIdChecks(registry)
  checks.begin(target, batch)
  const { answered } = checks
  if (answered !== undefined) await withTimeout(deadlines, COPY_COMMIT_TIMEOUT_MS / 4, answered, () => undefined)
  if (partitions.getById(topicId, partition) !== target) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  const result =
    schemaIdValidationError(target, batch, checks) ??
    target.produce({ records: batch, acks: -1, inSyncReplicas: cluster.inSyncCount(target), zstdAllowed: true })
  if (result.kind === 'refused') return failed(result.error, result.message)
  const committed = new Promise<CommitOutcome>((resolve) => onProduceCommitOutcome(target.log, result, resolve))
  const late = (): ErrorCode => ErrorCode.REQUEST_TIMED_OUT
  const errorCode = await withTimeout(deadlines, COPY_COMMIT_TIMEOUT_MS, committed.then(commitErrorCode), late)
  return { errorCode, errorMessage: null, baseOffset: result.baseOffset ?? -1 }
}
