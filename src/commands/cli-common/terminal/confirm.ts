// Asks for confirmation before a command deletes something.

import type { Command } from 'commander'
import type { CliContext } from '../cli-context.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import type { IfUnanswered } from './ask.ts'
import { suggestedRerun } from './suggestion.ts'

/**
 * Asks the user to confirm, and throws if the answer is no. Without a terminal, throws an error that suggests rerunning
 * `command` with `--yes`.
 */
export async function confirm(
  context: Pick<CliContext, 'ask' | 'environment'>,
  {
    question,
    command,
    nothing = 'nothing was deleted',
    ifUnanswered,
  }: {
    readonly question: string
    readonly command: Command
    readonly nothing?: string
    readonly ifUnanswered?: IfUnanswered
  },
): Promise<void> {
  if (context.ask === undefined) {
    const line = suggestedRerun(context, command, '--yes')
    throw usageError(`${nothing}: there is no terminal to ask for confirmation. To confirm, run:\n  ${line}`)
  }
  if (await context.ask(`${question} This can't be undone. [y/N] `, ifUnanswered)) return
  throw new Failure(nothing)
}
