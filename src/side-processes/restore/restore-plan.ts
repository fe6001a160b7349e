// Plans a restore before anything is changed: what the backup contains, and what the target cluster already has or
// would refuse.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { listStaleItems, type StaleItem } from '#side-processes/backup/stale-items.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { RESTORE_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { fetchClusterFeatureLevel } from '#clients/client/admin/feature-level.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster, ClusterInfo } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import { type AccessPlan, NO_ACCESS_CHANGES, planAccess } from './access-history.ts'
import {
  type TopicToRestore,
  chooseTopics,
  type RestoreTopicSelection,
  withConfigs,
  withoutOptionalFeatures,
} from './chosen-topics.ts'
import { withCompactionMark } from './compaction/topic-compaction.ts'
import { chooseCut, type CutChoice } from './cut-choice.ts'
import { listGroupsAhead, shareGroupsByTopic } from './group-offsets.ts'
import { EffectiveConfigs } from './effective-configs.ts'
import { describeRestoreStates, createRestoreTopics, withCutId } from './target-topics.ts'
import { missingSubjectWarnings } from './missing-subjects.ts'
import { type RestorePlanWarning, restorePlanWarnings } from './plan-warnings.ts'
import { authorizationProblems, findClusterLimitProblems } from './preflight.ts'
import {
  aclLevelRequirements,
  REVOCATIONS_LEVEL_REQUIREMENT,
  describeUnmetFeatureLevels,
  restoreLevelRequirements,
} from './required-level.ts'
import { planResumedConfigs } from './resumed-configs.ts'
import { checkSchemaIds, SCHEMA_CONFLICT_ADVICE } from './schema-conflicts.ts'
import { planSpace, type SpacePlan, type SpacePlanOptions } from './space-plan.ts'
import { type BackupRecordSizes, backupRecordSizes } from './topic-rounds.ts'
import { restoredAclsOf } from './restored-acls.ts'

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
  /** Topics that are not restored because the cluster has other topics with their names. */
  readonly skipped: readonly TopicToRestore[]
  /** True if the cluster has topics that this restore did not create. */
  readonly isInUse: boolean
  /** The users, ACLs and quotas to add, and those that stay out because an operator has removed them. */
  readonly access: AccessPlan
  /** True if a full restore leaves a new cluster without a registry, whose ids would therefore begin at 1. */
  readonly lacksRegistry: boolean
  /** The cluster's feature level. */
  readonly level: number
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
  const { nodes, wanted, begun, complete, skipped, conflicts, transactions } = await planTopics(
    options,
    metadata,
    there,
  )
  const backup = transactions.cut === undefined ? options.backup : options.backup.withCut(transactions.cut)
  const effective = await EffectiveConfigs.read(cluster, backup.topicDefaults, metadata)
  const { missing, refusals, leftOut } = await validate(cluster, wanted, effective)
  const resumed = await planResumedConfigs(cluster, options, { begun, complete })
  leftOut.push(...resumed.leftOut)
  const hasWork = wanted.length + begun.length + complete.length > 0
  // A name conflict is an error for explicitly requested topics, unless an earlier run restored the topics and only its
  // cleanup is left.
  const isTidying = complete.length > 0 && begun.length === 0 && wanted.length === 0
  // `restoresRemoved` also brings back the users, ACLs and quotas that the target has had and no longer has.
  const { restoresRemoved = false } = options
  const isSameCluster = there.clusterId === backup.clusterId
  const access =
    options.topics === undefined
      ? await planAccess(cluster, metadata, {
          isSameCluster,
          isEmpty: there.topics.every(({ internal }) => internal),
          restoresRemoved,
        })
      : NO_ACCESS_CHANGES
  // Users are missing after a restore without the key, for example.
  const addsAccess = access.added.some(({ kind }) => kind === 'user' || restoresRemoved)
  // With `isStrict`, a topic that would be skipped is an error.
  const maySkip = options.isStrict !== true && (options.topics === undefined ? hasWork || addsAccess : isTidying)
  const level = await fetchClusterFeatureLevel(cluster)
  const groupConfigs = options.topics === undefined ? [...metadata.groupConfigs.values()] : []
  const requirements = [
    ...(await restoreLevelRequirements(backup, [...begun, ...wanted], groupConfigs)),
    ...aclLevelRequirements(options.topics === undefined ? restoredAclsOf(metadata).acls : []),
    ...(options.topics === undefined && metadata.revocations.size > 0 ? [REVOCATIONS_LEVEL_REQUIREMENT] : []),
  ]
  const clusterWide = options.topics === undefined ? metadata.brokerConfigs.get('') : undefined
  const reasons = [
    ...describeUnmetFeatureLevels(requirements, level),
    ...(access.refusal === undefined ? [] : [access.refusal]),
    ...conflicts,
    ...transactions.refusals,
    ...(maySkip ? [] : nameConflicts(options, skipped, wanted)),
    ...refusals,
    ...resumed.refusals,
    ...(await findClusterLimitProblems(cluster, there, wanted, clusterWide)),
  ]
  if (reasons.length > 0) throw new RestoreRefused(reasons)
  const records = await planRecords(options, { backup, metadata, effective, missing, begun, complete }, resumed.topics)
  // The state topic is where restores record which users, ACLs and quotas the cluster has had.
  const own = new Set([RESTORE_STATE_TOPIC, ...[...begun, ...complete].map(({ name }) => name)])
  const isInUse = there.topics.some(({ name, internal }) => !internal && !own.has(name))
  const warnings = await restorePlanWarnings({
    backup,
    metadata,
    topics: [...resumed.topics, ...missing],
    present: presentTopics(options, there, [...complete, ...skipped]),
    acls: [...metadata.accessRules],
    shareGroups: await shareGroupsByTopic(backup, [...begun, ...missing].filter(isRenamed)),
    effective,
    nodes,
    nowMs: cluster.env.clock.nowMs(),
  })
  const bytes = await backupRecordSizes(backup)
  const topics = { missing: records.missing, begun, configChanges: resumed.changes, complete, skipped }
  const hasTransactions = requirements.some((requirement) => requirement.level === FeatureLevel.TRANSACTIONS)
  const staleness = {
    stale: await listStaleItems(backup),
    holdsOffsetsBack: backup.holdsOffsetsBack,
    groupsAhead: await listGroupsAhead(backup, [...begun, ...missing]),
  }
  return {
    backup,
    transactions,
    metadata,
    ...topics,
    ...staleness,
    access,
    isInUse,
    lacksRegistry: options.topics === undefined && !isSameCluster && !hasRegistry(metadata, there),
    level,
    hasTransactions,
    effective,
    bytes,
    space: records.space,
    warnings: [...warnings, ...records.warnings],
    leftOut,
  }
}

/** A topic's `former` name and id are those in the backup. */
const isRenamed = ({ name, formerName }: TopicToRestore): boolean => name !== formerName

/** A deleted queue usually leaves its companions behind, so only a topic that was asked for by name is in conflict. */
function nameConflicts(
  { topics, isStrict }: RestoreTopicSelection,
  skipped: readonly TopicToRestore[],
  wanted: readonly TopicToRestore[],
): string[] {
  const conflicts = skipped
    .filter(({ formerName }) => isStrict === true || topics?.includes(formerName) !== false)
    .map((topic) => `topic ${topic.name} already exists: ${nameConflictAdvice(topic)}`)
  const companions = wanted.filter(({ formerName }) => topics?.includes(formerName) === false)
  // A renamed queue's schedule topic gets its new target only if both are restored together.
  if (conflicts.length === 0 || companions.length === 0 || [...skipped, ...companions].some(isRenamed)) return conflicts
  const options = companions.map(({ name }) => `--topic ${name}`).join(' ')
  return [...conflicts, `to restore only the companion topics that the cluster lacks, name them instead: ${options}`]
}

/**
 * The topics that the cluster already has, by their names in the backup. With renames, only `found` counts, because an
 * existing companion still belongs to the old name.
 */
function presentTopics(
  { renames }: RestoreTopicSelection,
  there: ClusterInfo,
  found: readonly TopicToRestore[],
): Set<string> {
  const existing = (renames?.size ?? 0) === 0 ? there.topics.map(({ name }) => name) : []
  return new Set([...existing, ...found.map(({ formerName }) => formerName)])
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
  const { conflicts, warnings } = await checkSchemaIds(options, plan, restoresRegistry ? [] : topics)
  if (conflicts.size > 0) {
    throw new RestoreRefused([
      ...Array.from(conflicts, ([name, why]) => `topic ${name}: ${why}`),
      SCHEMA_CONFLICT_ADVICE,
    ])
  }
  const space = await planSpace(options, { ...plan, begun: resumed })
  if (space.shortage.length > 0 && options.skipsSpaceCheck !== true) throw new RestoreRefused(space.shortage)
  const missing = plan.missing.map((topic) => {
    // The mark is stored in a topic config, so that a resumed restore leaves out the same records.
    const compaction = space.compactions.get(topic.formerId)
    return compaction === undefined ? topic : withCompactionMark(topic, compaction)
  })
  const subjects = await missingSubjectWarnings(options, plan.backup, [...resumed, ...plan.missing])
  return { missing, space, warnings: [...warnings, ...subjects] }
}

const hasRegistry = ({ topics }: MetadataState, there: ClusterInfo): boolean =>
  topics.has(SCHEMAS_TOPIC) || there.topics.some(({ name }) => name === SCHEMAS_TOPIC)

/** Chooses the topics, and the one cut that serves them all. `wanted` are those that do not exist yet. */
async function planTopics(options: RestorePlanOptions, metadata: MetadataState, there: ClusterInfo) {
  const { cluster, backup, transactions: mode } = options
  // Count the nodes in replica lists too, because the Metadata response lists only the nodes that are up.
  const placed = there.topics.flatMap(({ partitions }) => partitions.flatMap((partition) => partition.replicas))
  const brokers = new Set([...there.nodes.map(({ id }) => id), ...placed]).size
  const existing = new Set(there.topics.map(({ name }) => name))
  const sample = chooseTopics(metadata, options, brokers).chosen.find(({ name }) => !existing.has(name))
  const nodes = sample === undefined ? brokers : await replicationFactorMax(cluster, sample, brokers)
  const { chosen, problems } = chooseTopics(metadata, options, nodes)
  if (problems.length > 0) throw new RestoreRefused(problems)
  const { earlierCuts, ...found } = await classify(
    cluster,
    chosen.filter(({ name }) => existing.has(name)),
  )
  const absent = await withRaisedFactors(
    cluster,
    chosen.filter(({ name }) => !existing.has(name)),
  )
  // A run that restores no records needs no decision.
  const concerned = absent.length + found.begun.length === 0 ? [] : [...absent, ...found.begun, ...found.complete]
  const topicIds = new Set(concerned.map(({ formerId }) => formerId))
  const isSameCluster = there.clusterId === backup.clusterId
  const transactions = await chooseCut(backup, metadata, { mode, topicIds, earlierCuts, isSameCluster })
  const { cut } = transactions
  return {
    nodes,
    ...found,
    transactions,
    wanted: absent.map((topic) => (cut === undefined ? topic : withCutId(topic, cut.id))),
  }
}

/**
 * What an operator can do about a topic whose name is taken. It never advises a deletion: a finished restore leaves no
 * mark on its topics, so this may be one of them, with newer records that no backup has.
 */
export function nameConflictAdvice({ name, formerName }: TopicToRestore): string {
  const other = name === formerName ? `${name}-restored` : `${name}-2`
  const otherwise =
    name === SCHEMAS_TOPIC
      ? "this cluster's schema registry has been written to, so its ids may conflict with the backup's: restore into a new cluster"
      : `restore it under another name (--topic ${formerName} --rename ${formerName}=${other}), or see ` +
        'docs/reference/restore.md#topics-that-already-exist'
  return `if an earlier restore completed it, nothing is left to do. Otherwise ${otherwise}`
}

/** Sorts topics whose names already exist by whether they came from this backup, and how far their restore got. */
async function classify(cluster: Cluster, topics: readonly TopicToRestore[]) {
  const made = await describeRestoreStates(
    cluster,
    topics.map(({ name }) => name),
  )
  const [begun, complete, skipped]: [TopicToRestore[], TopicToRestore[], TopicToRestore[]] = [[], [], []]
  const conflicts: string[] = []
  for (const topic of topics) {
    const { formerId = '', isRestoring = false } = made.get(topic.name) ?? {}
    if (formerId === topic.formerId) (isRestoring ? begun : complete).push(topic)
    else if (isRestoring) {
      conflicts.push(
        `topic ${topic.name} is being restored from another backup: finish that restore, or delete the topic`,
      )
    } else skipped.push(topic)
  }
  const earlierCuts = [...begun, ...complete].map(({ name }) => made.get(name)!.cutId)
  return { begun, complete, skipped, conflicts, earlierCuts }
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
