// The warnings of `chronik group alter` about configs that are valid but will not have the expected effect.

import { groupTypeOfConfig } from '#foundation/base/features/group-config-types.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { findGroup } from '#clients/client/admin/groups.ts'
import { isRequestFailure, KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { findShareOffsets } from '#clients/client/share/admin-share-offsets.ts'

export interface GroupConfigChange {
  readonly cluster: Cluster
  readonly groupId: string
  /** The configs that were given a value. */
  readonly configs: ReadonlyMap<string, string>
  /** Formats a suggested command line that targets the same cluster. */
  readonly suggest: (words: string, operand: string) => string
}

const OPT_IN = 'errors.deadletterqueue.group.enable'

/**
 * Returns warnings about a config change that was just applied. A check that fails, for example for lack of an ACL, is
 * skipped.
 */
export async function groupConfigChangeWarnings(change: GroupConfigChange): Promise<string[]> {
  const notes = [groupNotes, deadLetterNotes].map((check) =>
    check(change).catch((error: unknown) => {
      if (isRequestFailure(error)) return []
      throw error
    }),
  )
  return (await Promise.all(notes)).flat()
}

async function groupNotes(change: GroupConfigChange): Promise<string[]> {
  const { cluster, groupId, configs, suggest } = change
  if (configs.size === 0) return []
  const type = (await findGroup(cluster, groupId))?.type
  if (type === undefined) return [`there is no group ${groupId} yet; it will have these configs`]
  const notes = [...configs.keys()].flatMap((name) => {
    const usedBy = groupTypeOfConfig(name)
    if (usedBy === type) return []
    const users = usedBy === 'share' ? 'share groups' : `members with group.protocol=${usedBy}`
    return [`warning: ${name} applies only to ${users}, and ${groupId} is a ${type} group`]
  })
  if (type !== 'share' || !configs.has('share.auto.offset.reset')) return notes
  const offsets = await findShareOffsets(cluster, groupId)
  if (offsets.every(({ startOffset }) => startOffset === null)) return notes
  const reset = suggest('group reset-offsets --all-topics --to-earliest', groupId)
  return [
    ...notes,
    `warning: share.auto.offset.reset does not move the start offsets that ${groupId} already has (${reset} shows how a reset would)`,
  ]
}

async function deadLetterNotes({ cluster, configs, suggest }: GroupConfigChange): Promise<string[]> {
  const name = configs.get('errors.deadletterqueue.topic.name') ?? ''
  if (name === '') return []
  const warning = (problem: string, command: string): string[] => [
    `warning: topic ${name} ${problem}; failed records are kept, and can stop the queue, until you run ${suggest(command, name)}`,
  ]
  try {
    const entries = await describeConfig(cluster, { type: 'topic', name })
    const values = new Map(entries.map((entry) => [entry.name, entry.value]))
    if (values.get(OPT_IN) !== 'true') {
      return warning('takes no dead letters', `topic alter --config ${OPT_IN}=true`)
    }
    if (values.get('cleanup.policy')?.includes('compact') !== true) return []
    const problem = 'is compacted, and refuses dead letters without a key'
    return warning(problem, 'topic alter --config cleanup.policy=delete')
  } catch (error) {
    if (!(error instanceof KafkaError) || error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error
    const create = suggest(`topic create --config ${OPT_IN}=true`, name)
    return [
      `warning: topic ${name} does not exist; unless the cluster creates dead-letter topics automatically, ` +
        `failed records are kept, and can stop the queue, until you run ${create}`,
    ]
  }
}
