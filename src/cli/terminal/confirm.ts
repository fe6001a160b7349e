// Asks for confirmation before a command deletes something.

import type { Command } from 'commander'
import type { DataWorld } from '../data-world.ts'
import { Failure, usage } from '../../base/failure.ts'
import { suggestedAgain } from './suggestion.ts'

/** `command` is the running command, which has `--yes`. Fails if there is no terminal, or the answer is no. */
export async function confirm(
  world: Pick<DataWorld, 'ask' | 'environment'>,
  {
    question,
    command,
    nothing = 'nothing was deleted',
  }: { readonly question: string; readonly command: Command; readonly nothing?: string },
): Promise<void> {
  if (world.ask === undefined) {
    const line = suggestedAgain(world, command, '--yes')
    throw usage(`${nothing}: there is no terminal to ask for confirmation. To confirm, run:\n  ${line}`)
  }
  if (await world.ask(`${question} This can't be undone. [y/N] `)) return
  throw new Failure(nothing)
}
