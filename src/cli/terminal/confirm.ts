// Asks for confirmation before a command deletes something.

import type { Command } from 'commander'
import type { CliContext } from '../cli-context.ts'
import { Failure, usageError } from '../../base/failure.ts'
import { suggestedRerun } from './suggestion.ts'

/** `command` is the running command, which has `--yes`. Fails if there is no terminal, or the answer is no. */
export async function confirm(
  world: Pick<CliContext, 'ask' | 'environment'>,
  {
    question,
    command,
    nothing = 'nothing was deleted',
  }: { readonly question: string; readonly command: Command; readonly nothing?: string },
): Promise<void> {
  if (world.ask === undefined) {
    const line = suggestedRerun(world, command, '--yes')
    throw usageError(`${nothing}: there is no terminal to ask for confirmation. To confirm, run:\n  ${line}`)
  }
  if (await world.ask(`${question} This can't be undone. [y/N] `)) return
  throw new Failure(nothing)
}
