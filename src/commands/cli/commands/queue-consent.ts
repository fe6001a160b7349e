// The consents that commands need beyond `--yes`, because they would run a queue's jobs again or delete unfinished ones.

import type { Command } from 'commander'
import { rerunHarm, type TrimmedRange, unfinishedJobsHarm } from '#clients/client/admin/deletion-harms.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import { suggestedRerun } from '#commands/cli-common/terminal/suggestion.ts'
import { usageError } from '#foundation/base/failure.ts'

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
  const harm = await rerunHarm(cluster, groupId, (topic) => topics?.includes(topic) !== false)
  await requireConsent(invocation, RERUN_OPTION[0], harm)
}

export async function confirmUnfinished(
  invocation: Invocation,
  topic: string,
  trimmed: readonly TrimmedRange[],
): Promise<void> {
  const { cluster, command } = invocation
  if (command.opts()['allowUnfinished'] === true) return
  await requireConsent(invocation, UNFINISHED_OPTION[0], await unfinishedJobsHarm(cluster, topic, trimmed))
}

async function requireConsent({ context, command }: Invocation, flag: string, harm: string | undefined): Promise<void> {
  if (harm === undefined) return
  if (command.opts()['yes'] !== true) return confirm(context, { question: `Note that ${harm}. Continue?`, command })
  throw usageError(
    `nothing was deleted, because ${harm}. To accept that, run:\n  ${suggestedRerun(context, command, flag)}`,
  )
}
