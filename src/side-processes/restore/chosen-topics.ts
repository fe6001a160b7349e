// Chooses the topics that a restore creates, and adapts their settings from the backup to the target cluster.

import { PROTECTED_DEFAULTS_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { formerSourcesIn } from '#foundation/base/config/topic/former-sources.ts'
import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import type { TopicConfigName } from '#foundation/base/config/topic/topic-configs.ts'
import { conventionalCompanionName } from '#foundation/base/features/companion-topics.ts'
import {
  DEAD_LETTER_PREFIX_CONFIG,
  FORMER_SOURCES_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIG,
} from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_PAUSED_CONFIG, SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { isTopicIncludedInBackup } from '#kafka/controller/internal-topics.ts'
import { companionTopicsIn } from '#kafka/controller/metadata/companions-of-image.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'

/** Marks a topic that a restore is still filling. */
export const RESTORING_CONFIG_NAME: TopicConfigName = 'chronik.restoring'
/** Holds the id that a restored topic has in the backup. */
export const RESTORED_FROM_CONFIG_NAME: TopicConfigName = 'chronik.restored.from'

/** The replication factor for a topic that had a replica on every node of a smaller cluster. */
const REPLICAS_WANTED = 3

export interface TopicToRestore {
  readonly name: string
  /** The `former` fields hold the topic's name, id and replication factor in the backup. */
  readonly formerName: string
  readonly formerId: string
  readonly formerReplicationFactor: number
  readonly partitions: number
  readonly replicationFactor: number
  readonly configs: Readonly<Record<string, string>>
}

/**
 * `cut` aborts the transactions after the backup's cut, its last transactionally consistent point. `latest` keeps every
 * commit marker that the backup has.
 */
export const TRANSACTION_MODES = ['cut', 'latest'] as const
export type TransactionMode = (typeof TRANSACTION_MODES)[number]

/** What happens to records that retention would delete right after the restore. */
export const EXPIRED_CHOICES = ['keep', 'delete'] as const

/** What the operator asked for. */
export interface RestoreTopicSelection {
  /**
   * The topics to restore with their companions, by their names in the backup. Undefined restores all, plus users,
   * ACLs, quotas and configs.
   */
  readonly topics: readonly string[] | undefined
  /** New names, by name in the backup. */
  readonly renames?: ReadonlyMap<string, string> | undefined
  readonly replicationFactor?: number | undefined
  /** See `chooseCut` for the default. */
  readonly transactions?: TransactionMode | undefined
  /** Also restores the users, ACLs and quotas that the target has had and no longer has. */
  readonly restoresRemoved?: boolean | undefined
  /** Without a choice, a restore of such records is refused. */
  readonly expired?: (typeof EXPIRED_CHOICES)[number] | undefined
  readonly allowsStale?: boolean | undefined
  readonly withoutCredentials?: boolean | undefined
  /** Accepts that the restore's own user has another password than in the backup. */
  readonly keepsPassword?: boolean | undefined
  /** Leaves out a topic that already exists, and the offsets of a group that is in use, instead of failing. */
  readonly skipsExisting?: boolean | undefined
  readonly skipsAclCheck?: boolean | undefined
  readonly skipsTombstoneCheck?: boolean | undefined
  readonly skipsSpaceCheck?: boolean | undefined
  readonly skipsSchemaCheck?: boolean | undefined
  /** Set on every restored topic, in place of the backup's values. */
  readonly topicConfigs?: Readonly<Record<string, string>> | undefined
}

type BackupTopics = Pick<MetadataState, 'topics' | 'brokers' | 'groupConfigs' | 'brokerConfigs'>

export const isRenamed = ({ name, formerName }: Pick<TopicToRestore, 'name' | 'formerName'>): boolean =>
  name !== formerName

/** `nodes` is the target's node count. `problems` lists why the choice cannot be carried out. */
export function chooseTopics(
  metadata: BackupTopics,
  choice: RestoreTopicSelection,
  nodes: number,
): { readonly chosen: readonly TopicToRestore[]; readonly problems: readonly string[] } {
  const { topics, brokers } = metadata
  const { topicConfigs } = choice
  const { wanted, renames } = namesOf(metadata, choice)
  const chosen = [...topics.values()]
    .filter((topic) => isTopicIncludedInBackup(topic) && (wanted?.has(topic.name) ?? true))
    .map(({ name, id, partitions, configs, isInternal }) => {
      const former = partitions[0]?.replicas.length ?? 1
      // A topic that was on every node of a small cluster gets the usual replication factor in a larger one.
      const fitted = former >= brokers.size ? Math.max(former, REPLICAS_WANTED) : former
      return {
        name: renames.get(name) ?? name,
        formerName: name,
        formerId: id,
        formerReplicationFactor: former,
        partitions: partitions.length,
        replicationFactor: (isInternal ? undefined : choice.replicationFactor) ?? Math.min(nodes, fitted),
        configs: {
          // Drop the broker defaults that deletion protection recorded. The target records its own, and
          // `EffectiveConfigs` turns the old ones into overrides.
          ...Object.fromEntries([...configs].filter(([key]) => key !== PROTECTED_DEFAULTS_CONFIG)),
          ...(isInternal ? {} : topicConfigs),
          // `--topic-config` can make it a schedule topic too.
          ...(isInternal ? {} : scheduleConfigs(topicConfigs?.[SCHEDULE_TARGET_CONFIG]?.trim() ?? '', new Map())),
          ...scheduleConfigs(scheduleTargetOf(configs), renames),
          ...renamedDeadLetterTopic(configs, renames),
          [RESTORED_FROM_CONFIG_NAME]: id,
          [RESTORING_CONFIG_NAME]: 'true',
        },
      }
    })
  const found = new Set(chosen.map(({ formerName }) => formerName))
  const problems = [
    ...[...(wanted ?? [])].flatMap((name) => (found.has(name) ? [] : [`the backup has no topic ${name}`])),
    ...[...renames.keys()].flatMap((name) =>
      found.has(name) ? [] : [`--rename: ${name} is not among the topics to restore`],
    ),
    ...[...Map.groupBy(chosen, ({ name }) => name)].flatMap(([name, { length }]) =>
      length === 1 ? [] : [`--rename: ${length} topics would be named ${name}`],
    ),
  ]
  return { chosen, problems }
}

/** Adds the companions. One that has the conventional name follows the new name of its owner. */
function namesOf(metadata: BackupTopics, { topics, renames: requestedRenames }: RestoreTopicSelection) {
  const [wanted, renames] = [topics && new Set(topics), new Map(requestedRenames)]
  const companions = companionTopicsIn(metadata)
  const prefix = metadata.brokerConfigs.get('')?.get(DEAD_LETTER_PREFIX_CONFIG)
  for (const { topic, role, owner } of [...(wanted ?? renames.keys())].flatMap((name) =>
    companions.companionsOf(name),
  )) {
    wanted?.add(topic)
    const renamed = renames.get(owner)
    if (renamed === undefined || renames.has(topic) || topic !== conventionalCompanionName(role, owner, prefix))
      continue
    renames.set(topic, conventionalCompanionName(role, renamed, prefix))
  }
  return { wanted, renames }
}

/**
 * Lists the old name of each renamed topic among its former sources, so that the Deny ACLs of that name cover it. So it
 * does with the sources of a renamed companion, except those whose own renamed copy covers it.
 */
export function withFormerNames(metadata: BackupTopics, topics: readonly TopicToRestore[]): TopicToRestore[] {
  const companions = companionTopicsIn(metadata)
  const renamed = new Set(topics.filter(isRenamed).map(({ formerName }) => formerName))
  return topics.map((topic) => {
    if (!isRenamed(topic)) return topic
    const sources = new Set([
      ...formerSourcesIn(metadata.topics.get(topic.formerName)?.configs),
      ...companions.sourcesOf(topic.formerName).filter((source) => !renamed.has(source)),
      topic.formerName,
    ])
    sources.delete(topic.name)
    return withConfigs(topic, { [FORMER_SOURCES_CONFIG]: [...sources].join() })
  })
}

function renamedDeadLetterTopic(
  configs: ReadonlyMap<string, string>,
  renames: ReadonlyMap<string, string>,
): Record<string, string> {
  const renamed = renames.get(configs.get(QUEUE_DEAD_LETTER_TOPIC_CONFIG)?.trim() ?? '')
  return renamed === undefined ? {} : { [QUEUE_DEAD_LETTER_TOPIC_CONFIG]: renamed }
}

/** A restored schedule topic is paused, because a trial restore must not deliver its jobs (law R14 in docs/laws.md). */
function scheduleConfigs(target: string, renames: ReadonlyMap<string, string>): Record<string, string> {
  if (target === '') return {}
  return { [SCHEDULE_TARGET_CONFIG]: renames.get(target) ?? target, [SCHEDULE_PAUSED_CONFIG]: 'true' }
}

export const withConfigs = (topic: TopicToRestore, configs: Readonly<Record<string, string>>): TopicToRestore => ({
  ...topic,
  configs: { ...topic.configs, ...configs },
})

/** The features that a restore leaves out if the cluster refuses them, each with the prefix of its topic configs. */
const OPTIONAL_FEATURES = [
  { feature: 'tiered storage', prefix: 'remote.' },
  { feature: 'the Iceberg table', prefix: 'chronik.iceberg.' },
] as const

/** Returns the topic without each of the optional features that it uses, and last without all of them. */
export function withoutOptionalFeatures(
  topic: TopicToRestore,
): { readonly plain: TopicToRestore; readonly leftOut: string }[] {
  const entries = Object.entries(topic.configs)
  const used = OPTIONAL_FEATURES.filter(({ prefix }) => entries.some(([name]) => name.startsWith(prefix)))
  const choices = [...used.map((name) => [name]), ...(used.length > 1 ? [used] : [])]
  return choices.map((features) => {
    const kept = entries.filter(([name]) => !features.some(({ prefix }) => name.startsWith(prefix)))
    const leftOut = features.map(({ feature }) => feature).join(' and ')
    return { plain: { ...topic, configs: Object.fromEntries(kept) }, leftOut }
  })
}
