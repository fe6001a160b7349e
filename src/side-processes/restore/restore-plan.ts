// Plans a restore before anything is changed: what the backup contains, and what the target cluster already has or
// would refuse.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { listStaleItems, type StaleItem } from '#side-processes/backup/stale-items.ts'
import { RESTORE_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { describeMachines } from '#clients/client/admin/machines.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster, ClusterInfo } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { findInternalTopic } from '#kafka/controller/internal-topics.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import { aclRefusals, credentialRefusals, passwordRefusals } from './access-checks.ts'
import { type AccessPlan, NO_ACCESS_CHANGES, planAccess } from './access-history.ts'
import {
  type TopicToRestore,
  chooseTopics,
  type RestoreTopicSelection,
  withConfigs,
  withFormerNames,
  withoutOptionalFeatures,
} from './chosen-topics.ts'
import { staleRefusals, tombstoneRefusals } from './backup-defects.ts'
import { withCompactionMark } from './compaction/topic-compaction.ts'
import { chooseCut, type CutChoice } from './cut-choice.ts'
import { groupWideDeadLetterTopics } from './dead-letter-routes.ts'
import { classifyExistingTopics, shortTopicRefusals } from './existing-topics.ts'
import { planRetention } from './expiring-records.ts'
import { listGroupsAhead } from './group-offsets.ts'
import { EffectiveConfigs } from './effective-configs.ts'
import { createRestoreTopics, withCutId } from './target-topics.ts'
import { checkSubjects } from './missing-subjects.ts'
import { type RestorePlanWarning, restorePlanWarnings } from './plan-warnings.ts'
import { authorizationProblems, findClusterLimitProblems } from './preflight.ts'
import { planResumedConfigs, type ResumedConfigs } from './resumed-configs.ts'
import { checkSchemaIds, SCHEMA_CONFLICT_ADVICE } from './schema-conflicts.ts'
import { planSpace, type SpacePlan, type SpacePlanOptions } from './space-plan.ts'
import { type BackupRecordSizes, backupRecordSizes } from './topic-rounds.ts'

/** Thrown when a restore cannot start. Nothing was changed. */
export class RestoreRefused extends Error {
  override readonly name = 'RestoreRefused'
  readonly reasons: readonly string[]
  constructor(reasons: readonly string[]) {
    super(reasons.join('\n'))
    this.reasons = reasons
  }
}

export interface RestorePlan {
  /** The view to restore: the given one, with the chosen cut. */
  readonly backup: PointInTimeBackupView
  readonly transactions: CutChoice
  readonly metadata: MetadataState
  /** Topics to create. They also get the config overrides that `effective` computes. */
  readonly missing: readonly TopicToRestore[]
  /** Topics that an earlier run started to restore. */
  readonly begun: readonly TopicToRestore[]
  /** The configs to set on `begun` topics, by topic name. */
  readonly configChanges: ReadonlyMap<string, TopicToRestore['configs']>
  /**
   * Topics that an earlier run completed, or that an operator released. To release a topic is to open it to clients, by
   * deleting its config `chronik.restoring`.
   */
  readonly complete: readonly TopicToRestore[]
  /** Topics that `skipsExisting` leaves out, because the cluster has other topics with their names. */
  readonly skipped: readonly TopicToRestore[]
  /** The retention limits that `expired: 'keep'` switches off, by topic name. */
  readonly keptBy: ReadonlyMap<string, TopicToRestore['configs']>
  /** True if the cluster has topics that this restore did not create. */
  readonly isInUse: boolean
  /** The users, ACLs and quotas to add, and those that stay out because an operator has removed them. */
  readonly access: AccessPlan
  /** True if a full restore leaves a new cluster without a registry, whose ids would therefore begin at 1. */
  readonly lacksRegistry: boolean
  /** True if any topic to be restored has transactional records. */
  readonly hasTransactions: boolean
  /** Computes the overrides that pin the old cluster's defaults where the target's differ. */
  readonly effective: EffectiveConfigs
  readonly bytes: BackupRecordSizes
  /** Whether the restore fits on the disks, and which superseded records of compacted topics it leaves out. */
  readonly space: SpacePlan
  readonly warnings: readonly RestorePlanWarning[]
  /** All stale parts of the backup, because the groups of any topic may write to a stale one. */
  readonly stale: readonly StaleItem[]
  /** True if the groups get older offsets than the latest, so that they are not ahead of a stale partition. */
  readonly holdsOffsetsBack: boolean
  /** The groups whose offsets may be ahead of their output in a stale partition. */
  readonly groupsAhead: readonly string[]
  /** Human-readable descriptions of what will not be restored. */
  readonly leftOut: readonly string[]
}

export interface RestorePlanOptions extends RestoreTopicSelection, SpacePlanOptions {
  readonly backup: PointInTimeBackupView
  /** Decrypts the backup's user credentials. Undefined if no key was given. */
  readonly sealer: SecretSealer | undefined
}

/** Changes nothing. Throws RestoreRefused, WrongKey, ObjectStoreError, KafkaError, RequestError. */
export async function planRestore(options: RestorePlanOptions): Promise<RestorePlan> {
  const { cluster, sealer } = options
  const metadata = await options.backup.metadata(sealer)
  const { requestTimeoutMs: timeoutMs } = cluster
  const there = await retryKafkaRequest(cluster, { timeoutMs }, () => cluster.refresh('all'))
  const denied = await authorizationProblems(cluster)
  if (denied.length > 0) throw new RestoreRefused(denied)
  const { nodes, wanted, existing, transactions } = await planTopics(options, { metadata, there })
  const { begun, complete, skipped } = existing
  const backup = transactions.cut === undefined ? options.backup : options.backup.withCut(transactions.cut)
  const effective = await EffectiveConfigs.read(cluster, backup.topicDefaults, metadata)
  const validated = await validate(cluster, wanted, effective)
  const resumed = await planResumedConfigs(cluster, options, { begun, complete })
  const isFull = options.topics === undefined
  const isSameCluster = there.clusterId === backup.clusterId
  const isEmpty = there.topics.every(({ internal }) => internal)
  const access = isFull
    ? await planAccess(cluster, metadata, { isSameCluster, isEmpty, restoresRemoved: options.restoresRemoved === true })
    : NO_ACCESS_CHANGES
  const topics = [...resumed.topics, ...validated.missing]
  const facts = { backup, metadata, effective, topics, isSameCluster, nodes, nowMs: cluster.env.clock.nowMs() }
  const retention = await planRetention(options, facts)
  const reasons = [
    ...(access.refusal === undefined ? [] : [access.refusal]),
    ...existing.refusals,
    ...(options.skipsExisting === true ? [] : await shortTopicRefusals(cluster, backup, complete)),
    ...transactions.refusals,
    ...validated.refusals,
    ...resumed.refusals,
    ...(await findClusterLimitProblems(cluster, there, wanted, isFull ? metadata.brokerConfigs.get('') : undefined)),
    ...(await credentialRefusals(options, facts)),
    ...(await passwordRefusals(options, facts, there.nodes)),
    ...(await aclRefusals(options, facts)),
    ...(await staleRefusals(options, facts)),
    ...(await tombstoneRefusals(options, facts)),
    ...retention.refusals,
  ]
  if (reasons.length > 0) throw new RestoreRefused(reasons)
  const topicSets = { begun, complete, skipped, ...withRetention(retention.configs, validated.missing, resumed) }
  const records = await planRecords(options, { backup, metadata, effective, ...topicSets }, resumed.topics)
  // The state topic is where restores record which users, ACLs and quotas the cluster has had.
  const own = new Set([RESTORE_STATE_TOPIC, ...[...begun, ...complete].map(({ name }) => name)])
  const surviving = existing.surviving.map(({ name }) => `topic ${name}, which this cluster still has`)
  return {
    ...topicSets,
    ...records,
    backup,
    transactions,
    metadata,
    access,
    effective,
    stale: await listStaleItems(backup),
    holdsOffsetsBack: backup.holdsOffsetsBack,
    groupsAhead: await listGroupsAhead(backup, topics),
    isInUse: there.topics.some(({ name, internal }) => !internal && !own.has(name)),
    lacksRegistry: isFull && !isSameCluster && !hasRegistry(metadata, there),
    hasTransactions: await hasTransactions(backup, [...begun, ...wanted]),
    bytes: await backupRecordSizes(backup),
    warnings: [...(await restorePlanWarnings(facts)), ...records.warnings],
    leftOut: [...validated.leftOut, ...resumed.leftOut, ...surviving],
  }
}

/** Gives `keptBy` to the topics that are to be created, and to those that an earlier run created. */
function withRetention(keptBy: RestorePlan['keptBy'], missing: readonly TopicToRestore[], resumed: ResumedConfigs) {
  const configChanges = new Map(resumed.changes)
  for (const { name } of resumed.topics.filter((topic) => keptBy.has(topic.name)))
    configChanges.set(name, { ...configChanges.get(name), ...keptBy.get(name) })
  return { keptBy, configChanges, missing: missing.map((topic) => withConfigs(topic, keptBy.get(topic.name) ?? {})) }
}

/**
 * The checks that may read records, and therefore come last. `resumed` are the begun topics as the cluster has them.
 */
async function planRecords(
  options: RestorePlanOptions,
  plan: Pick<RestorePlan, 'backup' | 'metadata' | 'effective' | 'missing' | 'begun' | 'complete'>,
  resumed: readonly TopicToRestore[],
) {
  const topics = [...plan.begun, ...plan.missing]
  const restoresRegistry = [...topics, ...plan.complete].some(({ name }) => name === SCHEMAS_TOPIC)
  const schemas = restoresRegistry ? undefined : await checkSchemaIds(options, plan, topics)
  const conflicts = Array.from(schemas?.conflicts ?? [], ([name, why]) => `topic ${name}: ${why}`)
  if (conflicts.length > 0) throw new RestoreRefused([...conflicts, SCHEMA_CONFLICT_ADVICE])
  const subjects = await checkSubjects(options, plan.backup, [...resumed, ...plan.missing])
  if (subjects.refusals.length > 0) throw new RestoreRefused(subjects.refusals)
  const space = await planSpace(options, { ...plan, begun: resumed })
  if (space.shortage.length > 0 && options.skipsSpaceCheck !== true) throw new RestoreRefused(space.shortage)
  const missing = plan.missing.map((topic) => {
    // The mark is stored in a topic config, so that a resumed restore leaves out the same records.
    const compaction = space.compactions.get(topic.formerId)
    return compaction === undefined ? topic : withCompactionMark(topic, compaction)
  })
  return { missing, space, warnings: [...(schemas?.warnings ?? []), ...subjects.warnings] }
}

async function hasTransactions(backup: PointInTimeBackupView, topics: readonly TopicToRestore[]): Promise<boolean> {
  const partitions = await backup.partitions(new Set(topics.map(({ formerId }) => formerId)))
  return [...partitions.values()].some(({ isTransactional }) => isTransactional)
}

const hasRegistry = ({ topics }: MetadataState, there: ClusterInfo): boolean =>
  topics.has(SCHEMAS_TOPIC) || there.topics.some(({ name }) => name === SCHEMAS_TOPIC)

/** Chooses the topics, and the one cut that serves them all. `wanted` are those that do not exist yet. */
async function planTopics(
  options: RestorePlanOptions,
  { metadata, there }: { readonly metadata: MetadataState; readonly there: ClusterInfo },
) {
  const { cluster, backup, transactions: mode } = options
  const selection = { ...options, topics: await withNeededTopics(options, metadata) }
  // The Metadata response lists only the nodes that are up.
  const brokers = (await describeMachines(cluster, { includeFencedBrokers: true })).size
  const names = new Set(there.topics.map(({ name }) => name))
  const sample = chooseTopics(metadata, selection, brokers).chosen.find(({ name }) => !names.has(name))
  const nodes = sample === undefined ? brokers : await replicationFactorMax(cluster, sample, brokers)
  const { chosen: plain, problems } = chooseTopics(metadata, selection, nodes)
  if (problems.length > 0) throw new RestoreRefused(problems)
  const chosen = withFormerNames(metadata, plain)
  const existing = await classifyExistingTopics(options, { metadata, there, chosen })
  const { begun, complete, earlierCuts } = existing
  const absent = await withRaisedFactors(
    cluster,
    chosen.filter(({ name }) => !names.has(name)),
  )
  // A run that restores no records needs no decision.
  const concerned = absent.length + begun.length === 0 ? [] : [...absent, ...begun, ...complete]
  const topicIds = new Set(concerned.map(({ formerId }) => formerId))
  const isSameCluster = there.clusterId === backup.clusterId
  const transactions = await chooseCut(backup, metadata, { mode, topicIds, earlierCuts, isSameCluster })
  const { cut } = transactions
  const wanted = absent.map((topic) => (cut === undefined ? topic : withCutId(topic, cut.id)))
  return { nodes, existing, transactions, wanted }
}

/** Adds to the named topics those that hold their failed records and their schemas, without being companions. */
async function withNeededTopics(
  { topics, backup, skipsSchemaCheck }: RestorePlanOptions,
  metadata: MetadataState,
): Promise<readonly string[] | undefined> {
  if (topics === undefined) return undefined
  const needsRegistry = skipsSchemaCheck !== true && findInternalTopic(metadata, SCHEMAS_TOPIC) !== undefined
  const letters = await groupWideDeadLetterTopics({ backup, metadata }, topics)
  return [...topics, ...letters, ...(needsRegistry ? [SCHEMAS_TOPIC] : [])]
}

/** Asks the cluster whether it would create the topics, and retries rejected ones without tiered storage or Iceberg. */
async function validate(cluster: Cluster, topics: readonly TopicToRestore[], effective: EffectiveConfigs) {
  const tryOut = (some: readonly TopicToRestore[]) =>
    createRestoreTopics(
      cluster,
      some.map((topic) => withConfigs(topic, effective.pinned(topic))),
      true,
    )
  const firstAccepted = async (topic: TopicToRestore) => {
    for (const variant of withoutOptionalFeatures(topic))
      if ((await tryOut([variant.plain])).length === 0) return variant
    return undefined
  }
  const errors = new Map((await tryOut(topics)).map(({ topic, error }) => [topic.name, error]))
  const missing: TopicToRestore[] = []
  const refusals: string[] = []
  const leftOut: string[] = []
  for (const topic of topics) {
    const error = errors.get(topic.name)
    const accepted = error === undefined ? undefined : await firstAccepted(topic)
    if (error === undefined) missing.push(topic)
    else if (accepted !== undefined) {
      missing.push(accepted.plain)
      leftOut.push(`${accepted.leftOut} of topic ${topic.name}: ${error.explanation}`)
    } else refusals.push(error.explanation)
  }
  return { missing, refusals, leftOut }
}

/**
 * Finds the highest replication factor that the cluster accepts, by trial validation. Metadata does not show which
 * brokers share a machine.
 */
async function replicationFactorMax(cluster: Cluster, sample: TopicToRestore, brokers: number): Promise<number> {
  for (let replicationFactor = brokers; replicationFactor > 1; replicationFactor--) {
    const probe = { ...sample, partitions: 1, configs: {}, replicationFactor }
    const [refusal] = await createRestoreTopics(cluster, [probe], true)
    if (refusal?.error.code !== ErrorCode.INVALID_REPLICATION_FACTOR) return replicationFactor
  }
  return 1
}

/**
 * Gives the topics with two replicas the factor that the cluster would give them
 * (`chronik.replication.factor.raise.two`).
 */
async function withRaisedFactors(cluster: Cluster, topics: TopicToRestore[]): Promise<TopicToRestore[]> {
  const sample = topics.find(({ replicationFactor }) => replicationFactor === 2)
  if (sample === undefined) return topics
  const probe = { name: sample.name, partitions: 1, replicationFactor: 2 }
  const created = await createTopic(cluster, probe, { validateOnly: true, repeat: true }).catch((error: unknown) => {
    // The validation of all topics reports a refusal.
    if (error instanceof KafkaError && !error.retriable) return probe
    throw error
  })
  if (created.replicationFactor !== 3) return topics
  return topics.map((topic) => (topic.replicationFactor === 2 ? { ...topic, replicationFactor: 3 } : topic))
}
