// Plans the changes of `chronik apply` to the cluster-wide broker configs, which a file declares in its `cluster`
// section. Topics inherit these defaults, so they are then planned against the new values.

import { DELETION_RULES } from '#foundation/base/config/topic/deletion-risks.ts'
import { deadLetterTopicsIn } from '#foundation/base/config/topic/queue-configs.ts'
import type { TopicConfigName } from '#foundation/base/config/topic/topic-configs.ts'
import { DEAD_LETTER_PREFIX_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { aclReachChangeWarnings } from '#clients/client/admin/acl-reach-notes.ts'
import { alterConfig, describeConfigWithSynonyms } from '#clients/client/admin/configs.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import {
  clusterConfigs,
  commonStaticDefaults,
  INHERITING_CONFIGS,
  readClusterDefaults,
  shadowedDefaultWarnings,
} from './cluster-configs.ts'
import { configDifferences, locatedRefusal } from './config-values.ts'
import { type BrokerConfigEntries, type PlanContext, unlessClusterDenies } from './plan-context.ts'
import type { ApplyStep } from './plan.ts'
import { inheritedValue } from './retention.ts'
import type { DeclaredConfigs } from './spec.ts'

type Changes = ReadonlyMap<string, string | null>

export interface DefaultsPlan {
  /**
   * Whether the cluster refuses a topic's or a group's config only because of a default that the plan changes first.
   */
  readonly excuses: (refusal: string, declared: DeclaredConfigs) => boolean
  /** The topic configs whose default changes. */
  readonly inherited: readonly TopicConfigName[]
  /** Those whose default changes in `deleting`. */
  readonly shortened: readonly TopicConfigName[]
  /** Whether `deleting` changes anything. */
  readonly mayDelete: boolean
  /** Each broker's configs after `keeping`, and after both steps. */
  readonly between: readonly BrokerConfigEntries[]
  readonly after: readonly BrokerConfigEntries[]
  /** Changes the defaults that cause no deletion of records. A topic's override may be removed only afterwards. */
  readonly keeping: ApplyStep
  /** Changes the defaults that may delete records. A topic's new override must be set before this step. */
  readonly deleting: ApplyStep
}

const ALL_BROKERS = { type: 'broker', name: '' } as const

export async function planClusterDefaults(context: PlanContext): Promise<DefaultsPlan> {
  const { cluster, brokers } = context
  const changes = await planChanges(context)
  const after = await brokersAfter(context, changes)
  const mayDelete = (name: string): boolean => {
    const inheriting = INHERITING_CONFIGS.get(name)
    const rule = inheriting && DELETION_RULES.get(inheriting)
    const valueOn = (broker: BrokerConfigEntries): string => inheritedValue(inheriting!, broker)!
    return rule !== undefined && brokers.some((broker, i) => rule.deletes(valueOn(broker), valueOn(after[i]!)))
  }
  const { true: deleting = [], false: keeping = [] } = Object.groupBy(changes, ([name]) => `${mayDelete(name)}`)
  const stepOf = (some: typeof keeping) => async () => {
    if (some.length > 0) await alterConfig(cluster, ALL_BROKERS, Object.fromEntries(some))
  }
  return {
    excuses: (refusal, declared) =>
      changes.has(DEAD_LETTER_PREFIX_CONFIG) &&
      refusal.includes(DEAD_LETTER_PREFIX_CONFIG) &&
      deadLetterTopicsIn(Array.from(declared, ([name, { value }]) => ({ name, value }))).every((topic) =>
        topic.startsWith(after[0]!.get(DEAD_LETTER_PREFIX_CONFIG)!.value!),
      ),
    inherited: [...changes.keys()].flatMap((name) => INHERITING_CONFIGS.get(name) ?? []),
    shortened: deleting.map(([name]) => INHERITING_CONFIGS.get(name)!),
    mayDelete: deleting.length > 0,
    between: await brokersAfter(context, new Map(keeping)),
    after,
    keeping: stepOf(keeping),
    deleting: stepOf(deleting),
  }
}

/** `skippedDefaults` are the defaults in a file from `chronik export` that this cluster does not take over. */
async function planChanges({ cluster, spec, plan, brokers, skippedDefaults = [] }: PlanContext): Promise<Changes> {
  const declared = new Map([...spec.cluster].filter(([name]) => !skippedDefaults.includes(name)))
  const [first] = declared.values()
  if (first === undefined) return new Map()
  const read = brokers.length === 0 ? undefined : await unlessClusterDenies(readClusterDefaults(cluster))
  if (read === undefined) {
    plan.hasUnreadableDefaults = true
    plan.problems.push(`${first.at}: the section cluster needs the ACL describeConfigs on the cluster, which you lack`)
    return new Map()
  }
  // An export also lists the defaults from the nodes' config files. Count those as present, so that applying an export
  // to its own cluster changes nothing.
  const present = commonStaticDefaults(brokers)
  for (const [name, { value }] of declared) if (value === null) present.delete(name)
  for (const [name, value] of read) present.set(name, value ?? '')
  const changes = configDifferences(clusterConfigs, present, declared, () => false)
  for (const warning of shadowedDefaultWarnings(declared, brokers)) plan.warnings.add(warning)
  if (changes.size === 0) return changes
  plan.replacesDynamicDefault = [...changes.keys()].some((name) => read.has(name))
  const details = Array.from(changes, ([name, value]) => {
    const before = brokers[0]!.get(name)?.value ?? 'default'
    return `${name}: ${before || "''"} -> ${value === null ? 'default' : value || "''"}`
  })
  plan.add('update', 'cluster', 'config', details)
  try {
    await alterConfig(cluster, ALL_BROKERS, Object.fromEntries(changes), { validateOnly: true })
    // The reach is a config that says what ACLs deny beyond the resources and principals that they name.
    for (const warning of await aclReachChangeWarnings(cluster, changes)) plan.warnings.add(warning)
    return changes
  } catch (error) {
    if (!(error instanceof KafkaError) || error.retriable) throw error
    plan.problems.push(locatedRefusal(clusterConfigs, spec.cluster, first.at, error.message))
    return new Map()
  }
}

async function brokersAfter(
  { cluster, brokers }: PlanContext,
  changes: Changes,
): Promise<readonly BrokerConfigEntries[]> {
  if (changes.size === 0) return brokers
  const changed = brokers.map(async (broker) => {
    const node = (broker.get('node.id') ?? broker.get('broker.id'))?.value ?? ''
    const removes = [...changes.values()].includes(null)
    const described = removes ? await describeConfigWithSynonyms(cluster, { type: 'broker', name: node }) : []
    const after = new Map(broker)
    for (const [name, value] of changes) {
      if (broker.get(name)?.source === 'node') continue
      const own = described
        .flatMap(({ synonyms }) => synonyms)
        .find((synonym) => synonym.name === name && synonym.source === 'file or flags')
      const fallback = own ?? ({ value: clusterConfigs[name]?.defaultText ?? null, source: 'built in' } as const)
      const set = value === null ? fallback : ({ value, source: 'default of all nodes' } as const)
      after.set(name, { name, readOnly: false, isDefault: true, ...set })
    }
    return after
  })
  return Promise.all(changed)
}
