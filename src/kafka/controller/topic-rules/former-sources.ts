// Keeps a topic's Deny ACLs applying to copies of its records in other topics, such as its dead letters (decision
// 0157). The copies outlast the configs that tie the two topics together. So a change that ends a tie also adds the
// source to a config of the other topic, the list of its former sources.
//
// `bounds` logs a warning when a limit is reached.

import {
  DEAD_LETTER_PREFIX_CONFIG,
  FORMER_SOURCES_CONFIG,
  QUEUE_CONFIG,
} from '#foundation/base/features/queue-terms.ts'
import { FORMER_SOURCES_MAX, formerSourcesIn } from '#foundation/base/config/topic/former-sources.ts'
import { formatAclBinding, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { aclCoversName } from '#foundation/security/acls/acl-overlap.ts'
import type { CommandContext } from '../commands.ts'
import { companionTopicsIn } from '../metadata/companions-of-image.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from '../metadata/metadata-state.ts'
import { TYING_CONFIGS } from './protected-companions.ts'

const mayUntie = (record: MetadataRecord): boolean =>
  record.type === 'topicDeleted' ||
  ((record.type === 'topicConfig' || record.type === 'groupConfig' || record.type === 'brokerConfig') &&
    (record.name === QUEUE_CONFIG || TYING_CONFIGS.includes(record.name)))

/** The records that must be committed with `changes`. Only a source that has an ACL is recorded. */
export function formerSourceRecords(
  state: MetadataState,
  changes: readonly MetadataRecord[],
  { brokerLayers, bounds }: Pick<CommandContext, 'brokerLayers' | 'bounds'>,
): MetadataRecord[] {
  if (state.accessRules.size === 0 || !changes.some(mayUntie)) return []
  const prefix = brokerLayers.staticBroker.get(DEAD_LETTER_PREFIX_CONFIG)?.trim()
  // A source that the request itself takes off a list stays off it.
  const edits = changes.filter((change) => change.type === 'topicConfig' && change.name === FORMER_SOURCES_CONFIG)
  const before = companionTopicsIn(edits.reduce(applyRecord, state), prefix)
  const covered = [...state.topics.keys()].flatMap((name) => {
    const sources = before.sourcesOf(name).filter((source) => state.accessRules.hasAclsFor(AclResource.topic, source))
    // A redrive topic records which dead letters were sent back. It holds only offsets, so it needs no cover.
    return sources.length === 0 || before.ownersOf(name)[0]?.role === 'redrive' ? [] : [{ name, sources }]
  })
  if (covered.length === 0) return []
  const next = changes.reduce(applyRecord, state)
  const after = companionTopicsIn(next, prefix)
  return covered.flatMap(({ name, sources }): MetadataRecord[] => {
    const topic = next.topics.get(name)
    const kept = new Set(after.sourcesOf(name))
    const lost = sources.filter((source) => !kept.has(source))
    if (topic === undefined || lost.length === 0) return []
    const { listed, uncovered } = withinLimit(state, [...formerSourcesIn(topic.configs), ...lost])
    if (uncovered.length > 0) {
      const fields = { topic: name, sources: uncovered.join(), advice: `deny ${name} itself to keep it closed` }
      bounds.refused(
        'covering copies by the Deny ACLs of their source',
        FORMER_SOURCES_CONFIG,
        FORMER_SOURCES_MAX,
        fields,
      )
    }
    return [{ type: 'topicConfig', topicId: topic.id, name: FORMER_SOURCES_CONFIG, value: listed.join() }]
  })
}

/**
 * Shortens the list to its limit, by dropping the oldest sources that have no Deny ACLs or the same ones as an earlier
 * source. `uncovered` are the sources that had to be dropped although their Deny ACLs were needed.
 */
function withinLimit(
  { accessRules }: MetadataState,
  sources: readonly string[],
): { readonly listed: readonly string[]; readonly uncovered: readonly string[] } {
  if (sources.length <= FORMER_SOURCES_MAX) return { listed: sources, uncovered: [] }
  const denies = [...accessRules].filter(
    ({ resourceType, permission }) => resourceType === AclResource.topic && permission === Permission.deny,
  )
  const deniesOf = (source: string): string =>
    denies.flatMap((acl) => (aclCoversName(acl, source) ? formatAclBinding(acl) : [])).join('\n')
  const needed = [...Map.groupBy(sources, deniesOf)].flatMap(([key, [first]]) => (key === '' ? [] : first!))
  const kept = new Set([...new Set([...needed, ...sources.toReversed()])].slice(0, FORMER_SOURCES_MAX))
  return { listed: sources.filter((source) => kept.has(source)), uncovered: needed.slice(FORMER_SOURCES_MAX) }
}
