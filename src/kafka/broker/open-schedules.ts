// Connects scheduled delivery (`src/kafka/schedule`) with this node's partitions and the cluster's metadata.
//
// If an earlier attempt to deliver a schedule may have succeeded, the target's log is first searched for the copy, to
// avoid a duplicate. `progressOf` asks how far a group has got with some copies, and `areWaiting` whether no group has
// received them yet. `calls` carries RPCs to other nodes, and `dataCalls` does so over the replication connections.

import { isRestoring } from '#foundation/base/config/topic/topic-configs.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { type MemoryBudget, schedulesMaxOf } from '#foundation/base/memory-budget.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { isLinked } from '#foundation/base/features/topic-link.ts'
import { logIdOf } from '#kafka/controller/metadata/metadata-image.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { commitErrorCode } from '#kafka/partition/errors.ts'
import { onProduceCommitOutcome } from '#kafka/partition/produce.ts'
import { readLocalOrRemote, seekTimestampLocalOrRemote } from '#kafka/partition/whole-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CommitOutcome } from '#log/replicated-log/replicated-log.ts'
import { CopySearch, type SearchMemory } from '#kafka/schedule/copy-search.ts'
import { COPY_COMMIT_TIMEOUT_MS } from '#kafka/schedule/copy-sender.ts'
import type {
  CopyBatch,
  CopyOutcome,
  CopySearchRange,
  CopySearchResult,
  ScheduleCluster,
  SearchTarget,
  TargetTopic,
} from '#kafka/schedule/ports.ts'
import { ScheduleService } from '#kafka/schedule/schedule-service.ts'
import { SearchedRanges } from '#kafka/schedule/searched-ranges.ts'
import { TieredReads } from '#kafka/schedule/tiered-reads.ts'
import { coalesceCalls } from './controller-waits.ts'
import { withTimeout } from './handlers/with-timeout.ts'
import { inspectPayloads } from './produce/payloads.ts'
import { SchemaIdChecks, schemaIdValidationError } from './produce/schema-ids.ts'
import type { Services } from './services.ts'

export interface ScheduleServiceOptions extends Pick<
  Services,
  'env' | 'host' | 'controller' | 'partitions' | 'cluster' | 'deadlines' | 'traffic' | 'registry' | 'share'
> {
  readonly memory: MemoryBudget
  readonly calls?: ScheduleCluster['calls']
  readonly dataCalls?: ScheduleCluster['calls']
  readonly metrics?: Metrics | undefined
}

interface Searches extends SearchMemory {
  readonly log: QuietLog
}

const LOG_INTERVAL_MS = 60_000
const UNSEARCHED =
  'the search for earlier copies of schedules left out records, because over a million follow them; a job may run twice'

/** Call this before the partitions are opened. */
export function openScheduleService(options: ScheduleServiceOptions): ScheduleService {
  const { env, host, controller, partitions, memory } = options
  const configured = controller.brokerConfigs()['chronik.schedule.node.pending.max']
  const log = new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS })
  const searches = { ranges: new SearchedRanges(), tiered: new TieredReads(), log }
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
    append: (copy) => appendCopies(options, searches, copy),
    find: (copy) => findCopies(options, searches, copy),
    catchUp: coalesceCalls(async () => (await controller.catchUp()).errorCode === ErrorCode.NONE),
    progressOf: (request) => options.share.jobProgress.ask(request),
    areWaiting: (request) => options.share.waitingCopies.ask(request),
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

const failed = (errorCode: ErrorCode, errorMessage: string | null = null): CopyOutcome => ({
  errorCode,
  errorMessage,
  baseOffset: -1,
})

/** A deposed leader would miss the copies of its successor, so the leadership is confirmed first. */
async function findCopies(
  options: ScheduleServiceOptions,
  searches: Searches,
  copy: CopyBatch & { readonly search: CopySearchRange },
): Promise<CopyOutcome> {
  const target = options.partitions.getById(copy.topicId, copy.partition)
  const unconfirmed = (await target?.confirmLeadership()) ?? ErrorCode.NOT_LEADER_OR_FOLLOWER
  return unconfirmed === ErrorCode.NONE
    ? appendCopies(options, searches, copy, { onlySearches: true })
    : failed(unconfirmed)
}

async function appendCopies(
  options: ScheduleServiceOptions,
  searches: Searches,
  { topicId, partition, batch, search }: CopyBatch,
  { onlySearches = false } = {},
): Promise<CopyOutcome> {
  const { env, partitions, cluster, deadlines, registry } = options
  const target = partitions.getById(topicId, partition)
  if (target === undefined) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  const checks = new SchemaIdChecks(registry)
  if (!onlySearches) checks.begin(target, batch)
  const { answered } = checks
  if (answered !== undefined) await withTimeout(deadlines, COPY_COMMIT_TIMEOUT_MS / 4, answered, () => undefined)
  const { log } = target
  const leaderEpoch = (): number | undefined =>
    partitions.getById(topicId, partition) === target && log.role.kind === 'leader' ? log.role.epoch : undefined
  const epoch = leaderEpoch()
  if (epoch === undefined) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  const errorOf = (commit: Promise<CommitOutcome>): Promise<ErrorCode> =>
    withTimeout(
      deadlines,
      COPY_COMMIT_TIMEOUT_MS,
      commit.then(commitErrorCode),
      (): ErrorCode => ErrorCode.REQUEST_TIMED_OUT,
    )
  const conclude = async (searched?: CopySearchResult): Promise<CopyOutcome> => {
    if (leaderEpoch() !== epoch) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    if (searched !== undefined) {
      return { errorCode: await errorOf(log.whenCommitted(log.logEnd)), errorMessage: null, baseOffset: -1, searched }
    }
    if (onlySearches) return { errorCode: ErrorCode.NONE, errorMessage: null, baseOffset: -1 }
    const result =
      schemaIdValidationError(target, batch, checks) ??
      target.produce({ records: batch, acks: -1, inSyncReplicas: cluster.inSyncCount(target), zstdAllowed: true })
    if (result.kind === 'refused') return failed(result.error, result.message)
    options.traffic.countProduced(target, batch)
    inspectPayloads(options, target, batch, result)
    const errorCode = await errorOf(new Promise((resolve) => onProduceCommitOutcome(log, result, resolve)))
    return { errorCode, errorMessage: null, baseOffset: result.baseOffset ?? -1 }
  }
  if (search === undefined) return conclude()
  const searchTarget: SearchTarget = {
    name: `${topicId} ${partition} ${epoch}`,
    log,
    whole: {
      read: (request) => readLocalOrRemote(target, request),
      seekTimestamp: (timestampMs, below) => seekTimestampLocalOrRemote(target, timestampMs, below),
    },
    onUnsearched: ({ from, below }) =>
      searches.log.warn(UNSEARCHED, { topic: target.topic, partition, firstOffset: from, lastOffset: below - 1 }),
  }
  return new CopySearch(searchTarget, batch, searches)
    .run(env.timers, search, conclude)
    .catch((error: unknown) =>
      failed(ErrorCode.KAFKA_STORAGE_ERROR, `the copies could not be appended: ${messageOfError(error)}`),
    )
}
