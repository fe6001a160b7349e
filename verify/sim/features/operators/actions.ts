// An operator's actions on topics: create, delete records, change retention and tiering, and experiment on a clone of the cluster.

import { alterConfig } from '#clients/client/admin/configs.ts'
import { createTopic, deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { describeOutcome } from '../../client/command.ts'
import { SLOW_TIERING_INTERVALS, tieredConfigs } from '../../cluster/bucket.ts'
import { type Retention, TopicHistory } from './topic-history.ts'
import { randomRetentionConfigs, FAULT_MS_MAX, isFault, type Step, type SimTopicSpec } from './plan.ts'
import type { TrackedCluster, TrackedTopic } from './site.ts'
import type { OperatorClusters } from './deployment.ts'

export interface TopicActionTarget {
  readonly deployment: OperatorClusters
  readonly site: TrackedCluster
  readonly topic: TrackedTopic
}

/** Creates the topic, retrying until it exists. */
export async function addTopic(deployment: OperatorClusters, site: TrackedCluster, plan: SimTopicSpec): Promise<void> {
  const { name, partitions, configs } = plan
  const replicationFactor = Math.min(3, site.options.nodes)
  for (;;) {
    await deployment.until(() => site.cluster.isServing)
    const outcome = await deployment.command('admin', site, (client) =>
      createTopic(client, { name, partitions, replicationFactor, configs }),
    ).outcome
    if (outcome.kind === 'done') break
    const error = outcome.kind === 'failed' ? outcome.error : undefined
    if (error instanceof KafkaError && error.error === 'TOPIC_ALREADY_EXISTS') break
    deployment.world.note(`create ${name} in ${site.name}: ${describeOutcome(outcome)}`)
    await deployment.world.sleep(200)
  }
  const history = new TopicHistory(partitions)
  history.retentionRequested(retentionOf(site, configs), deployment.nowMs)
  site.topics.set(name, { ...plan, history, isRestoring: false })
  deployment.world.note(`created ${name} in ${site.name} with ${JSON.stringify(configs)}`)
}

export async function deleteRandomRecords({ deployment, site, topic }: TopicActionTarget, chance: Prng): Promise<void> {
  const partition = chance.below(topic.partitions)
  const records = topic.history.acknowledgedIn(partition)
  if (records.length === 0) return
  const offset = chance.pick(records).offset + 1
  topic.history.trimRequested(partition, offset, deployment.nowMs)
  await administer(deployment, site, `trim ${topic.name}-${partition} to ${offset}`, (client) =>
    deleteRecordsBefore(client, [{ topic: topic.name, partition, offset }]),
  )
}

export async function setRetention(target: TopicActionTarget, chance: Prng): Promise<void> {
  const { deployment, site, topic } = target
  const configs = randomRetentionConfigs(chance)
  const acknowledged = topic.history.retentionRequested(retentionOf(site, configs), deployment.nowMs)
  if (await alter(target, configs)) acknowledged(deployment.nowMs)
}

/** Changes the topic's tiering configs. None of these changes allows a record to be deleted. */
export async function setTiering(target: TopicActionTarget, chance: Prng): Promise<void> {
  const suspended = {
    'remote.storage.enable': 'true',
    'remote.log.copy.disable': 'true',
    'local.retention.ms': '-2',
    'local.retention.bytes': '-2',
  }
  const uploading = { ...tieredConfigs(chance), 'remote.log.copy.disable': 'false' }
  await alter(target, chance.chance(0.3) ? suspended : uploading)
}

/** Runs a clone of the cluster, as for staging or a drill. Nothing that is done to the clone may harm the original. */
export async function runClusterClone({ deployment, site, topic }: TopicActionTarget, chance: Prng): Promise<void> {
  const clone = deployment.addSite({ ...site.options, name: 'clone', hostPrefix: 'clone', mayRefuse: true })
  const level = chance.pick(['files', 'blocks'] as const)
  clone.copyDisksOf(site, level)
  const hadLease = leaseMarkers(deployment, site).length > 0
  deployment.world.note(`copied the ${level} of the data directories of ${site.name}`)
  // Sometimes wait, so that the cloned disks are stale when the clone starts.
  await deployment.world.sleep(chance.pick([0, chance.between(0, 2_000)]))
  // Start a block-level clone only if the original keeps renewing its bucket lease. Otherwise the clone would be indistinguishable
  // from a restart of the original.
  const isRecognizable = level === 'files' || (hadLease && isUndisturbed(deployment))
  if (!isRecognizable && !(await renewsTwice(deployment, site))) return
  clone.supervise()
  await deployment.world.sleep(chance.between(200, 1_500))
  const { name } = topic
  const harms: Readonly<Record<string, (client: Cluster) => Promise<unknown>>> = {
    delete: (client) => deleteTopic(client, name),
    trim: (client) => deleteRecordsBefore(client, [{ topic: name, partition: 0, offset: -1 }]),
    expire: (client) => alterConfig(client, { type: 'topic', name }, EXPIRED),
    'disable tiering of': (client) => alterConfig(client, { type: 'topic', name }, UNTIERED),
  }
  const [verb, harm] = chance.pick(Object.entries(harms))
  await administer(deployment, clone, `${verb} ${name}`, harm)
  await deployment.world.sleep(SLOW_TIERING_INTERVALS.deletionMs + 2_500)
  clone.destroy()
}

/** Whether no fault is planned near the current time, so that the original can keep renewing its bucket lease while a clone starts. */
function isUndisturbed({ plan, world: { nowMs } }: OperatorClusters): boolean {
  const isNear = ({ atMs }: Step): boolean => Math.abs(atMs - nowMs) < FAULT_MS_MAX + 500
  return plan.scenario !== 'rebuild' && !plan.steps.some((step) => isFault(step) && isNear(step))
}

/**
 * Waits for the cluster to renew its bucket lease twice, and returns false on timeout. One renewal is not enough, because it may
 * predate the cloning.
 */
async function renewsTwice(deployment: OperatorClusters, site: TrackedCluster): Promise<boolean> {
  const seen = new Set(leaseMarkers(deployment, site))
  const wanted = seen.size + 2
  for (let waitedMs = 0; seen.size < wanted && waitedMs < 5_000; waitedMs += 100) {
    await deployment.world.sleep(100)
    for (const name of leaseMarkers(deployment, site)) seen.add(name)
  }
  return seen.size >= wanted
}

function leaseMarkers(deployment: OperatorClusters, { clusterId }: TrackedCluster): string[] {
  const folder = `${clusterId}/lease/`
  return [...deployment.world.store.server.objects.keys()].filter((name) => name.startsWith(folder))
}

const EXPIRED = { 'retention.ms': '1', 'local.retention.ms': '-2' }
const UNTIERED = { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' }

function alter(
  { deployment, site, topic: { name } }: TopicActionTarget,
  configs: Readonly<Record<string, string>>,
): Promise<boolean> {
  return administer(deployment, site, `alter ${name} ${JSON.stringify(configs)}`, (client) =>
    alterConfig(client, { type: 'topic', name }, configs),
  )
}

/** Runs an admin command, and returns true if it was acknowledged. */
async function administer(
  deployment: OperatorClusters,
  site: TrackedCluster,
  what: string,
  body: (client: Cluster) => Promise<unknown>,
): Promise<boolean> {
  const command = deployment.command('admin', site, body)
  // Kill the command if its cluster is destroyed, so that it can't reach the replacement at the same addresses.
  site.onDestroyed(() => command.kill())
  const outcome = await command.outcome
  deployment.world.note(`${what} in ${site.name}: ${describeOutcome(outcome)}`)
  return outcome.kind === 'done'
}

function retentionOf(site: TrackedCluster, configs: Readonly<Record<string, string>>): Retention {
  return {
    ms: Number(configs['retention.ms'] ?? site.options.retentionMs),
    bytes: Number(configs['retention.bytes'] ?? -1),
  }
}
