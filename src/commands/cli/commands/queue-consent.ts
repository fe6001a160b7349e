// The consents that commands need beyond `--yes`, because they would run a queue's jobs again or delete unfinished ones.

import type { Command } from 'commander'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { briefly } from '#clients/client/admin/deletion-amounts.ts'
import { findGroup } from '#clients/client/admin/groups.ts'
import { findTopicReaders } from '#clients/client/admin/topic-readers.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { describeShareSource } from '#clients/client/redrive/dead-letter-topics.ts'
import { findShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import { suggestedRerun } from '#commands/cli-common/terminal/suggestion.ts'
import { usageError } from '#foundation/base/failure.ts'
import { QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'

interface Invocation {
  readonly context: CliContext
  readonly cluster: Cluster
  readonly command: Command
}

export const RERUN_OPTION = [
  '--allow-rerun',
  "also if workers that return would run a queue's finished jobs again",
] as const
export const UNFINISHED_OPTION = ['--allow-unfinished', "also delete a queue's unfinished jobs"] as const

/** Call it before the group's offsets are deleted, in these topics or in all. */
export async function confirmRerun(invocation: Invocation, groupId: string, topics?: readonly string[]): Promise<void> {
  const { cluster, command } = invocation
  if (command.opts()['allowRerun'] === true) return
  const group = await findGroup(cluster, groupId)
  // The broker refuses a group with members.
  if (group?.type !== 'share' || group.members.length > 0) return
  const started = (await findShareOffsets(cluster, groupId)).filter(({ startOffset }) => startOffset !== null)
  const finished: string[] = []
  for (const [topic, partitions] of Map.groupBy(started, (progress) => progress.topic)) {
    if (topics?.includes(topic) === false || !(await describeShareSource(cluster, groupId, topic)).isQueue) continue
    const starts = await findOffsets(
      cluster,
      partitions.map(({ partition }) => ({ topic, partition, at: 'beginning' })),
    )
    const count = partitions.reduce((sum, { startOffset }, i) => sum + Math.max(0, startOffset! - starts[i]!.offset), 0)
    if (count > 0) finished.push(`${plural(count, 'finished job')} of ${topic}`)
  }
  if (finished.length > 0)
    await requireConsent(
      invocation,
      RERUN_OPTION[0],
      `workers that return to the group would run ${finished.join(', ')} again`,
    )
}

/** Call it before the records from `from` up to `offset` are deleted. */
export async function confirmUnfinished(
  invocation: Invocation,
  topic: string,
  trimmed: readonly (TopicPartition & { readonly from: number; readonly offset: number })[],
): Promise<void> {
  const { cluster, command } = invocation
  if (command.opts()['allowUnfinished'] === true) return
  const configs = await briefly(cluster, describeConfig(cluster, { type: 'topic', name: topic }))
  if (configs?.find(({ name }) => name === QUEUE_CONFIG)?.value !== 'true') return
  const groups = (await findTopicReaders(cluster, topic)).filter(({ isShareGroup }) => isShareGroup)
  let count = 0
  for (const { partition, from, offset } of trimmed) {
    const starts = groups.map(({ offsets }) => Math.max(from, offsets.get(partition) ?? from))
    count += Math.max(0, offset - (starts.length === 0 ? from : Math.min(...starts)))
  }
  if (count > 0)
    await requireConsent(
      invocation,
      UNFINISHED_OPTION[0],
      `that deletes up to ${plural(count, 'unfinished job')} of ${topic}`,
    )
}

async function requireConsent({ context, command }: Invocation, flag: string, harm: string): Promise<void> {
  if (command.opts()['yes'] !== true) return confirm(context, { question: `Note that ${harm}. Continue?`, command })
  throw usageError(
    `nothing was deleted, because ${harm}. To accept that, run:\n  ${suggestedRerun(context, command, flag)}`,
  )
}
