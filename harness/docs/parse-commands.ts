// Parses the `chronik` commands of a manual's page with today's command line, without running them.

import { type Command, CommanderError } from 'commander'
import { Failure } from '#foundation/base/failure.ts'
import { commands } from '#commands/cli/commands.ts'
import { buildCommandLineParser } from '#commands/cli/program.ts'
import { commandLines, extractChronikArguments, quotedCommands } from './manual-commands.ts'

/** Parse errors that are tolerated for commands quoted in prose, which may omit arguments or use placeholders. */
const INCOMPLETE = /missingArgument|MissingArgument|missingMandatory|invalidArgument|^missing the name/

function disarm(command: Command): void {
  const ignore = (): void => undefined
  command.configureOutput({ writeOut: ignore, writeErr: ignore })
  for (const child of command.commands) disarm(child.action(ignore))
}

/** Parses the arguments without running the command. */
async function problemOf(args: readonly string[], isQuoted = false): Promise<string | undefined> {
  const program = await buildCommandLineParser(args, commands)
  disarm(program)
  try {
    await program.parseAsync(args, { from: 'user' })
    return undefined
  } catch (error) {
    if (!(error instanceof CommanderError || error instanceof Failure)) throw error
    const isExcused = isQuoted && INCOMPLETE.test(error instanceof Failure ? error.message : error.code)
    return error.exitCode === 0 || isExcused ? undefined : error.message
  }
}

/** Returns one line for each command of the page that today's command line rejects. */
export async function findUnparsableCommands(page: string): Promise<string[]> {
  const problems: string[] = []
  for (const find of [commandLines, quotedCommands]) {
    for (const args of find(page).flatMap(extractChronikArguments)) {
      const isQuoted = find === quotedCommands
      const problem = await problemOf(
        args.filter((arg) => arg !== '…'),
        isQuoted,
      )
      if (problem !== undefined) problems.push(`chronik ${args.join(' ')}: ${problem}`)
    }
  }
  return problems
}
