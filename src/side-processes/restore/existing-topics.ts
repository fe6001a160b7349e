// Decides what a restore does about a topic whose name the target already has. It never writes to a topic that clients
// have written to, and it omits none unless the operator asks for that. A topic's `former` name and id are those in the
// backup.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { conventionalCompanionName } from '#foundation/base/features/companion-topics.ts'
import { DEAD_LETTER_PREFIX_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import type { Cluster, ClusterInfo } from '#clients/client/cluster.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { companionTopicsIn } from '#kafka/controller/metadata/companions-of-image.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import { isRenamed, type RestoreTopicSelection, type TopicToRestore } from './chosen-topics.ts'
import { namesOf } from './plan-warnings.ts'
import { describeRestoreStates } from './target-topics.ts'

export interface ExistingTopics {
  /** An earlier run has started to restore these. */
  readonly begun: TopicToRestore[]
  /** An earlier run has completed these, or an operator has opened them to clients. */
  readonly complete: TopicToRestore[]
  /** The cluster has other topics with these names, and the operator has chosen to leave them. */
  readonly skipped: TopicToRestore[]
  /** The cluster still has these very companions, so they need no restore. */
  readonly surviving: TopicToRestore[]
  /** The cut with which an earlier run created each of its topics. */
  readonly earlierCuts: string[]
  readonly refusals: string[]
}

interface Facts {
  readonly metadata: MetadataState
  readonly there: ClusterInfo
  readonly chosen: readonly TopicToRestore[]
}

/** Changes nothing. Throws KafkaError, RequestError. */
export async function classifyExistingTopics(
  options: RestoreTopicSelection & { readonly cluster: Cluster },
  facts: Facts,
): Promise<ExistingTopics> {
  const ids = new Map(facts.there.topics.map(({ name, topicId }) => [name, topicId]))
  const existing = facts.chosen.filter(({ name }) => ids.has(name))
  const states = await describeRestoreStates(
    options.cluster,
    existing.map(({ name }) => name),
  )
  const found: ExistingTopics = { begun: [], complete: [], skipped: [], surviving: [], earlierCuts: [], refusals: [] }
  const conflicts: TopicToRestore[] = []
  const renamed = new Set(facts.chosen.filter(isRenamed).map(({ name }) => name))
  for (const topic of existing) {
    const { name, formerName } = topic
    const { formerId = '', cutId = '', isRestoring = false } = states.get(name) ?? {}
    const isNamed = options.topics?.includes(formerName)
    // A surviving schedule topic delivers to the old name.
    const isNeededByCopy = renamed.has(topic.configs[SCHEDULE_TARGET_CONFIG] ?? '')
    if (formerId === topic.formerId) {
      found[isRestoring ? 'begun' : 'complete'].push(topic)
      found.earlierCuts.push(cutId)
    } else if (isRestoring) {
      found.refusals.push(
        `topic ${name} is being restored from another backup: finish that restore, or delete the topic`,
      )
    } else if (name === SCHEMAS_TOPIC && isNamed !== true) {
      // The registries are compared instead (schema-conflicts.ts).
      if (options.skipsExisting === true && isNamed === undefined) found.skipped.push(topic)
    } else if (isNamed === false && ids.get(name) === topic.formerId && !isNeededByCopy) found.surviving.push(topic)
    else (options.skipsExisting === true ? found.skipped : conflicts).push(topic)
  }
  found.refusals.push(...conflictRefusals(conflicts, facts))
  return found
}

/**
 * A topic that an earlier run has opened to clients takes no more records from a backup. It may lack some, if that run
 * had an earlier time or an operator opened it too soon. Throws ObjectStoreError, KafkaError, RequestError.
 */
export async function shortTopicRefusals(
  cluster: Cluster,
  backup: Pick<PointInTimeBackupView, 'partitions'>,
  complete: readonly TopicToRestore[],
): Promise<string[]> {
  if (complete.length === 0) return []
  const names = new Map(complete.map(({ formerId, name }) => [formerId, name]))
  const wanted = Array.from(
    (await backup.partitions(new Set(names.keys()))).values(),
    ({ topicId, partition, next }) => ({ topic: names.get(topicId)!, partition, next, at: 'end' as const }),
  )
  const present = wanted.filter(({ topic, partition }) => partition < (cluster.topic(topic)?.partitions.length ?? 0))
  const ends = await findOffsets(cluster, present)
  const whole = new Set(present.filter(({ next }, i) => ends[i]!.offset >= next))
  const short = new Set(wanted.filter((log) => !whole.has(log)).map(({ topic }) => topic))
  if (short.size === 0) return []
  return [
    `an earlier run restored ${namesOf([...short])} with fewer records than this one would: give that run's --copy and --at, ` +
      'restore them under other names with --rename, or leave them as they are with --skip-existing',
  ]
}

/**
 * Advises no deletion, because the topic may have acknowledged records that no backup has, and a running client would
 * create it again at once. The exception is the empty schedule topic that the deletion of its target leaves behind.
 */
function conflictRefusals(conflicts: readonly TopicToRestore[], facts: Facts): string[] {
  if (conflicts.length === 0) return []
  const renames = suggestedRenames(
    conflicts.filter(({ name }) => name !== SCHEMAS_TOPIC),
    facts,
  )
  return [
    ...conflicts.map(({ name, configs }) => {
      const target = configs[SCHEDULE_TARGET_CONFIG] ?? ''
      if (target === '' || facts.there.topics.some((topic) => topic.name === target))
        return `topic ${name} already exists`
      return (
        `topic ${name} already exists. If it is the empty one that the deletion of ${target} left behind, ` +
        `run "chronik topic delete ${name}", and repeat the restore`
      )
    }),
    'if an earlier restore completed them, nothing is left to do. Otherwise choose (docs/operations/restore.md#topics-that-already-exist):',
    ...(renames.length === 0 ? [] : [`  to get the backup's records beside this cluster's: ${renames.join(' ')}`]),
    "  to do without the backup's records of these topics: --skip-existing",
    '  to get them under their own names: keep the clients out, and restore into a cluster without these topics',
  ]
}

/** A companion with the conventional name is renamed with its owner. */
function suggestedRenames(conflicts: readonly TopicToRestore[], { metadata, there, chosen }: Facts): string[] {
  const companions = companionTopicsIn(metadata)
  const prefix = metadata.brokerConfigs.get('')?.get(DEAD_LETTER_PREFIX_CONFIG)
  const restored = new Set(chosen.map(({ formerName }) => formerName))
  const taken = new Set([...there.topics, ...chosen].map(({ name }) => name))
  const rootOf = (name: string): string => {
    const followed = companions
      .ownersOf(name)
      .find(({ topic, role, owner }) => topic === name && name === conventionalCompanionName(role, owner, prefix))
    return followed !== undefined && restored.has(followed.owner) ? rootOf(followed.owner) : name
  }
  const isFree = (name: string): boolean =>
    [
      name,
      ...(['schedule', 'dead-letter', 'events'] as const).map((role) => conventionalCompanionName(role, name, prefix)),
    ].every((candidate) => !taken.has(candidate))
  return Array.from(new Set(conflicts.map(({ formerName }) => rootOf(formerName))), (root) => {
    let name = `${root}-restored`
    for (let number = 2; !isFree(name); number++) name = `${root}-restored-${number}`
    return `--rename ${root}=${name}`
  })
}
