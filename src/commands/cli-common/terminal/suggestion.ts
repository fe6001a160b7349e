// Builds the command lines that messages suggest. Users paste them, so each must address the same cluster and target as
// the command that was run. Always build suggestions with these functions.

import type { Command, Option } from 'commander'
import {
  BOOTSTRAP_ENV_VAR,
  COMMAND_CONFIG_ENV_VAR,
  CLUSTER_HTTP_ENV_VAR,
  TOKEN_FILE_ENV_VAR,
} from '../connect/access-variables.ts'
import { REDACTED } from '#foundation/base/text/redaction.ts'
import type { CliContext } from '../cli-context.ts'
import { quoteShellCommand } from '#foundation/base/text/shell-words.ts'

type Context = Pick<CliContext, 'environment'>

export interface ClusterSelection {
  readonly bootstrap?: string
  readonly http?: string
  readonly tokenFile?: string
  readonly commandConfig?: string
  readonly profile?: string
}

const SELECTORS = [
  { key: 'bootstrap', flag: '--bootstrap', variable: BOOTSTRAP_ENV_VAR },
  { key: 'http', flag: '--http', variable: CLUSTER_HTTP_ENV_VAR, isHttp: true },
  { key: 'tokenFile', flag: '--token-file', variable: TOKEN_FILE_ENV_VAR, isHttp: true },
  { key: 'commandConfig', flag: '--command-config', variable: COMMAND_CONFIG_ENV_VAR },
  { key: 'profile', flag: '--profile' },
] as const

type Selector = (typeof SELECTORS)[number]

/** These commands use only the HTTP API, and --bootstrap only to find it. The others use the Kafka protocol. */
const HTTP_COMMANDS: readonly string[] = ['cluster', 'tier', 'schema', 'webhook', 'iceberg status', 'iceberg drop']

const isHttpCommand = (words: string): boolean => HTTP_COMMANDS.some((name) => `${words} `.startsWith(`${name} `))

/**
 * The selectors of a command that uses only HTTP. It needs one address, and a flag takes precedence over a variable.
 */
function httpSelectors({ environment }: Context, { http, bootstrap }: ClusterSelection): Selector[] {
  const usesHttp = http !== undefined || (bootstrap === undefined && Boolean(environment[CLUSTER_HTTP_ENV_VAR]))
  return SELECTORS.filter(({ key }) => key !== (usesHttp ? 'bootstrap' : 'http'))
}

/**
 * Formats another command for the same cluster, in double quotes: `"chronik topic list --bootstrap host:9092"`. `words`
 * are the command's name and options, and `operands` its positional arguments.
 */
export function suggestedCommand(
  context: Context,
  selection: ClusterSelection,
  words: string,
  ...operands: readonly string[]
): string {
  const names = words.split(' ')
  const selectors = isHttpCommand(words)
    ? httpSelectors(context, selection)
    : SELECTORS.filter((selector) => !('isHttp' in selector))
  const options = selectors.flatMap((selector) => selecting(context, selection, selector))
  return `"${lineOf(['chronik', ...names], operands, options)}"`
}

/** `chronik backup list` for the same store, in double quotes. */
export function suggestedBackupList(options: {
  readonly store?: string
  readonly config?: string
  readonly set?: readonly string[]
}): string {
  const { store, config, set = [] } = options
  return `"${quoteShellCommand([
    ...'chronik backup list'.split(' '),
    ...(store === undefined ? [] : ['--store', store]),
    ...(config === undefined ? [] : ['--config', config]),
    ...set.flatMap((pair) => ['--set', withoutSecret(pair)]),
  ])}"`
}

/** Redacts a secret value, because messages end up in logs. The user has to type it again. */
function withoutSecret(pair: string): string {
  const [name = ''] = pair.split('=', 1)
  return /secret|password/i.test(name) ? `${name}=${REDACTED}` : pair
}

/** A `chronik dev` command for the cluster in `dataDir`, in double quotes. `program` is how chronik is started. */
export function suggestedDevCommand(program: string, words: string, dataDir: string | undefined): string {
  const where = dataDir === undefined ? [] : ['--data-dir', dataDir]
  return `"${program} ${quoteShellCommand(['dev', ...words.split(' '), ...where])}"`
}

/** Formats the running command with all its arguments and options, followed by `more`. */
export function suggestedRerun(context: Context, command: Command, ...more: readonly string[]): string {
  const path: Command[] = []
  for (let at: Command | null = command; at !== null; at = at.parent) path.unshift(at)
  const selection = command.optsWithGlobals<ClusterSelection>()
  const names = path.map((step) => step.name())
  const selectors = isHttpCommand(names.slice(1).join(' ')) ? httpSelectors(context, selection) : SELECTORS
  const implicit = selectors.filter(
    ({ key, flag }) => selection[key] === undefined && command.options.some(({ long }) => long === flag),
  )
  const operands: readonly unknown[] = command.processedArgs.flat()
  return lineOf(
    names,
    operands.filter((operand) => typeof operand === 'string'),
    [
      // Skip hidden options, which are aliases of visible ones.
      ...path.flatMap((step) => step.options.flatMap((own) => (own.hidden ? [] : typed(step, own)))),
      ...implicit.flatMap((selector) => selecting(context, selection, selector)),
      ...more,
    ],
  )
}

/**
 * Returns the flag and value that select the cluster, if set. A value from an environment variable is also written as a
 * flag, because the variable may have been set for this one command only. This covers profiles too, since they set
 * variables.
 */
function selecting(context: Context, selection: ClusterSelection, selector: Selector): string[] {
  const { key, flag } = selector
  // Credentials in --command-config take precedence over the token variable. Passing that token as --token-file would
  // reverse the precedence, so omit it.
  const isOverridden = key === 'tokenFile' && selection.commandConfig !== undefined
  const variable = 'variable' in selector ? context.environment[selector.variable] : undefined
  const value = selection[key] ?? (isOverridden ? '' : (variable ?? ''))
  return value === '' ? [] : [flag, value]
}

function typed(command: Command, option: Option): string[] {
  const name = option.attributeName()
  if (command.getOptionValueSource(name) !== 'cli') return []
  const values: readonly unknown[] = [command.getOptionValue(name)].flat()
  const flag = option.long ?? option.flags
  return values.flatMap((value) => (typeof value === 'string' ? [flag, value] : [flag]))
}

function lineOf(names: readonly string[], operands: readonly string[], options: readonly string[]): string {
  const looksLikeOption = operands.some((operand) => operand.startsWith('-'))
  return quoteShellCommand(
    looksLikeOption ? [...names, ...options, '--', ...operands] : [...names, ...operands, ...options],
  )
}
