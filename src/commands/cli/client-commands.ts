// The short commands that only talk to a cluster. The build links them into the lazy bundle, from which they start faster
// (docs/decisions/0234-lazy-bundle.md).

export const CLIENT_COMMANDS_WITH_SUBCOMMANDS: readonly string[] = [
  'topic',
  'group',
  'transaction',
  'schema',
  'acl',
  'user',
  'quota',
  'schedule',
  'cluster',
]

export const CLIENT_COMMANDS: readonly string[] = [
  ...CLIENT_COMMANDS_WITH_SUBCOMMANDS,
  'produce',
  'consume',
  'search',
  'sql',
  'version',
]

/**
 * Names a client command and its subcommand, such as `topic-list`. Undefined for any other command line. The name is valid as a file
 * name, and a command line that succeeds has one of a fixed few.
 */
export function clientCommandOf([command = '', subcommand = '']: readonly string[]): string | undefined {
  if (!CLIENT_COMMANDS.includes(command)) return undefined
  const hasSubcommand = CLIENT_COMMANDS_WITH_SUBCOMMANDS.includes(command) && /^[a-z][a-z-]{1,20}$/.test(subcommand)
  return hasSubcommand ? `${command}-${subcommand}` : command
}
