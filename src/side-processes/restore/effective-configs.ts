// A topic that relied on a broker default of the old cluster must behave the same in the new one. Where the defaults
// differ, the restore sets the old value on the topic.

import {
  defaultsOfBackedUpTopic,
  topicDefaultsFromBroker,
  BACKED_UP_TOPIC_DEFAULTS,
  type BackedUpTopicDefaultName,
  mergeTopicDefaults,
  readTopicDefaults,
  type TopicDefaults,
} from '#side-processes/cluster-reader/topic-defaults.ts'
import { inheritedCleanupPolicy } from '#foundation/base/config/topic/deletion-risks.ts'
import { parseCleanupPolicies } from '#foundation/base/config/topic/topic-policy.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { TopicToRestore } from './chosen-topics.ts'

/**
 * The defaults assumed for a backup that did not record them. They delete nothing, since nothing proves that deletion
 * is safe.
 */
const DELETING_NOTHING: ReadonlyMap<string, string> = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
])

type Metadata = Pick<MetadataImage, 'brokerConfigs' | 'topicsById'>
type Topic = Pick<TopicToRestore, 'configs' | 'formerId'>

export class EffectiveConfigs {
  readonly #metadata: Metadata
  /** The old nodes' defaults, as far as the backup has them. */
  readonly #known: TopicDefaults
  /** Fallbacks for the defaults that the backup lacks. */
  readonly #assumed: TopicDefaults
  /** The defaults of each target node, both before and after the restore. */
  readonly #targets: readonly TopicDefaults[]

  /** `recorded` is undefined if the backup was made by version 0.2.0, or without the ACL to read the defaults. */
  constructor(recorded: TopicDefaults | undefined, metadata: Metadata, targets: readonly TopicDefaults[]) {
    const clusterWide = topicDefaultsFromBroker(metadata.brokerConfigs.get('') ?? new Map(), false)
    this.#metadata = metadata
    this.#known = recorded ?? clusterWide
    this.#assumed = new Map([...DELETING_NOTHING].filter(([name]) => !this.#known.has(name)))
    // Also compare with the targets' defaults after the backup's cluster-wide configs are applied, as a full restore
    // will do.
    this.#targets = [...targets, ...targets.map((target) => new Map([...target, ...clusterWide]))]
  }

  /** Throws KafkaError, RequestError. */
  static async read(
    cluster: Cluster,
    recorded: TopicDefaults | undefined,
    metadata: Metadata,
  ): Promise<EffectiveConfigs> {
    const targets = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
      const { nodes } = await cluster.refresh([])
      return Promise.all(nodes.map((node) => readTopicDefaults(cluster, node)))
    })
    return new EffectiveConfigs(recorded, metadata, targets)
  }

  /** Returns the overrides that the topic needs in order to keep the old cluster's defaults. */
  pinned(topic: Topic): Readonly<Record<string, string>> {
    const [{ configs }, source] = [topic, this.#sourceOf(topic)]
    const isTiered = configs['remote.storage.enable'] === 'true'
    const pinned = BACKED_UP_TOPIC_DEFAULTS.flatMap((name) => {
      const value = source.get(name)
      if (value === undefined || name in configs) return []
      if (name.startsWith('local.') && !isTiered) return []
      const inherited = (text: string): string =>
        name === 'cleanup.policy' ? inheritedCleanupPolicy(text, (key) => configs[key]) : text
      const differs = this.#targets.some((target) => isChange(name, value, inherited(target.get(name)!)))
      return differs ? [[name, value] as const] : []
    })
    return Object.fromEntries(pinned)
  }

  valueOf(topic: Topic, name: 'cleanup.policy' | 'retention.ms' | 'retention.bytes'): string {
    return topic.configs[name] ?? this.#sourceOf(topic).get(name)!
  }

  /** Like `valueOf`. If the backup lacks the old default, this is the longest that a node of the target has. */
  durationOf(topic: Topic, name: 'min.compaction.lag.ms' | 'delete.retention.ms'): number {
    return Number(topic.configs[name] ?? this.#sourceOf(topic).get(name) ?? mergeTopicDefaults(this.#targets).get(name))
  }

  /** Whether the topic gets a safe fallback value for some config because the backup did not record the old default. */
  isAssumed(topic: Topic): boolean {
    return Object.keys(this.pinned(topic)).some((name) => this.#assumed.has(name))
  }

  /** The defaults that the topic had in the old cluster. */
  #sourceOf({ formerId, configs }: Topic): TopicDefaults {
    // A topic with deletion protection has recorded its default cleanup policy, so none is assumed for it. Its
    // retention may have been longer than the recorded one, so those fallbacks still apply.
    const limits = [...this.#assumed].filter(([name]) => name !== 'cleanup.policy')
    const former = this.#metadata.topicsById.get(formerId)
    const own = defaultsOfBackedUpTopic(this.#metadata, former, new Map([...limits, ...this.#known]))
    const defaults = new Map([...this.#assumed, ...own])
    const wasInEffect = inheritedCleanupPolicy(defaults.get('cleanup.policy')!, (name) => former?.configs.get(name))
    return defaults.set(
      'cleanup.policy',
      inheritedCleanupPolicy(wasInEffect, (name) => configs[name]),
    )
  }
}

function isChange(name: BackedUpTopicDefaultName, source: string, target: string): boolean {
  // A target with a higher min.insync.replicas is safer, so that needs no override.
  if (name === 'min.insync.replicas') return Number(source) > Number(target)
  if (name !== 'cleanup.policy') return source !== target
  return parseCleanupPolicies(source).toSorted().join() !== parseCleanupPolicies(target).toSorted().join()
}
