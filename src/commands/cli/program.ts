// The top level of the CLI: command dispatch, help, version, and exit codes (0 success, 1 failure, 2 usage error,
// 3 key not found).

import { Command, CommanderError } from 'commander'
import { stackOfError } from '#foundation/base/error-text.ts'
import { commands, COMMANDS_BY_TASK, type CommandEntry } from './commands.ts'
import { warnOfOverriddenOptions } from './repeated-options.ts'
import { sanitizeForTerminal } from '#commands/cli-common/terminal/terminal-text.ts'
import { Failure } from '#foundation/base/failure.ts'
import { nearestName } from '#foundation/base/text/nearest.ts'
import { withoutSecrets } from '#foundation/base/text/redaction.ts'
import { VERSION } from '#foundation/base/version.ts'
import { packageRoot } from '#foundation/env/node/files/package-files.ts'

const OTHER_COMMANDS = 'Other commands:'

const about = `An event log that speaks the Kafka protocol and does not lose acknowledged messages.

Exit codes: 0 success, 1 failure, 2 usage error, 3 key not found.`

/** Runs this process's command line. */
export function runCommandLine(args: readonly string[]): Promise<0 | Failure['exitCode']> {
  return runProgram(args, commands, async () => {
    // A profile is a named cluster in the user's own file. It expands to environment variables that the commands read.
    if (!('CHRONIK_PROFILE' in process.env) && !args.some((arg) => arg.startsWith('--profile'))) return
    const { applyProfile } = await import('./connect/real-profile.ts')
    await applyProfile(args)
  })
}

/**
 * Runs one command line, given without the program name, and returns the exit code. `prepare` runs first, and its
 * errors are reported like a command's.
 */
export async function runProgram(
  args: readonly string[],
  table: readonly CommandEntry[] = commands,
  prepare?: () => Promise<void>,
): Promise<0 | Failure['exitCode']> {
  try {
    await prepare?.()
    const program = await buildCommandLineParser(args, table)
    await program.parseAsync(args, { from: 'user' })
    return 0
  } catch (error) {
    return report(error)
  }
}

/** The parser for these arguments; only the command that they name is loaded. */
export async function buildCommandLineParser(
  args: readonly string[],
  table: readonly CommandEntry[],
): Promise<Command> {
  const program = new Command('chronik')
    .description(about)
    .version(VERSION, '-v, --version', 'print the version')
    .usage('[options] [command]')
    .helpOption('-h, --help', 'show help')
    .commandsGroup(OTHER_COMMANDS)
    .helpCommand('help [command]', 'show help for a command')
    .addHelpText('after', () => `\nThe manual, whose pages messages name as docs/…, is in ${packageRoot()}/docs.`)
    .showHelpAfterError('(chronik --help shows the commands)')
  const wanted = args[0] === 'help' ? args[1] : args.find((arg) => !arg.startsWith('-'))
  for (const [heading, entry] of groupedByTask(table)) {
    const command = entry.name === wanted ? (await entry.load()).command() : new Command(entry.name)
    program.addCommand(command.name(entry.name).summary(entry.summary).helpGroup(heading))
  }
  program.action(() => {
    if (wanted === undefined) return program.help({ error: true })
    const near = nearestName(
      wanted,
      table.map(({ name }) => name),
    )
    const hint = near === undefined ? 'see chronik --help' : `did you mean ${near}?`
    throw new Failure(`there is no command "${wanted}"; ${hint}`, { exitCode: 2 })
  })
  program.argument('[command]').allowExcessArguments()
  for (const command of [program, ...descendants(program)]) {
    command
      .exitOverride()
      .configureOutput({ outputError: (text, write) => write(sanitizeForTerminal(withoutValues(text))) })
    warnOfOverriddenOptions(command, (text) => process.stderr.write(`${text}\n`))
  }
  return program
}

function groupedByTask(table: readonly CommandEntry[]): (readonly [heading: string, entry: CommandEntry])[] {
  const listed = Object.values(COMMANDS_BY_TASK).flat()
  const others = table.map(({ name }) => name).filter((name) => !listed.includes(name))
  return Object.entries({ ...COMMANDS_BY_TASK, [OTHER_COMMANDS]: others }).flatMap(([heading, names]) =>
    names.flatMap((name) => table.filter((entry) => entry.name === name).map((entry) => [heading, entry] as const)),
  )
}

/**
 * Redacts the arguments that Commander quotes in errors, which may be passwords: `--set ssl.key.password secret`,
 * `--password=secret`.
 */
function withoutValues(message: string): string {
  return withoutSecrets(message)
    .replace(/^(error: too many arguments.* but got \d+): [^]*\.(\n?)$/, '$1.$2')
    .replace(/^(error: unknown option '(?:--[^=']*(?==)|-[^-]))[^]*'/, "$1'")
}

function descendants(command: Command): Command[] {
  return command.commands.flatMap((child) => [child, ...descendants(child)])
}

function report(error: unknown): 0 | Failure['exitCode'] {
  if (error instanceof CommanderError) {
    // Commander has already printed the help, the version or the error. Explicitly requested help exits with 0.
    return error.exitCode === 0 ? 0 : 2
  }
  if (error instanceof Failure) {
    process.stderr.write(`chronik: ${sanitizeForTerminal(error.message)}\n`)
    return error.exitCode
  }
  const text = stackOfError(error)
  process.stderr.write(`chronik: unexpected failure, please report it\n${sanitizeForTerminal(text)}\n`)
  return 1
}
