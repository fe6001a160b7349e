// Generates the reference of the command line from the commands' own definitions. An option that several commands share is explained once.

import assert from 'node:assert/strict'
import type { Command, Option } from 'commander'
import { markdownTable } from '../../harness/docs/markdown.ts'
import { commands } from '#commands/cli/commands.ts'
import { settings } from '#commands/cli/options/options.ts'
import { anchorOf } from '../tidy-docs.ts'

/** The sets of options that many commands take, each as one command defines it. */
const SHARED = [
  { title: 'Kafka options', of: 'chronik topic list', flags: '--bootstrap --command-config --profile --timeout' },
  {
    title: 'HTTP options',
    of: 'chronik cluster wait',
    flags: '--bootstrap --command-config --profile --timeout --http --token-file',
  },
  { title: 'Registry options', of: 'chronik export', flags: '--registry --http --token-file' },
  { title: 'Object store options', of: 'chronik backup list', flags: '--config --set' },
  { title: 'Format options', of: 'chronik consume', flags: '--key-format --value-format' },
  {
    title: 'Protobuf options',
    of: 'chronik consume',
    flags: '--schema --message --key-schema --key-message --proto-path',
  },
]

/** Options whose usual meaning the page's introduction gives. */
const SELF_EXPLANATORY = new Set(['print JSON', 'do not ask for confirmation'])
/** A command refers to an earlier one of its family, such as `chronik acl`, if that saves explaining this many options again. */
const REPEATED_MIN = 2
/** Commands that belong to a family of another name. */
const FAMILIES: Readonly<Record<string, string>> = { 'chronik search': 'sql', 'chronik restore': 'backup' }

interface OptionSet {
  readonly title: string
  readonly options: readonly Option[]
}

interface NamedCommand {
  readonly name: string
  readonly command: Command
}

/** The commands that do something themselves, which excludes those that only group others. */
function leavesOf(name: string, command: Command): NamedCommand[] {
  const children = command.commands.flatMap((child) => leavesOf(`${name} ${child.name()}`, child))
  return children.length > 0 && optionsOf(command).length === 0 ? children : [{ name, command }, ...children]
}

const optionsOf = ({ options }: Command): Option[] => options.filter(({ hidden }) => !hidden)
const escaped = (text: string): string => text.replaceAll(/\s+/g, ' ').replaceAll(/[<*]/g, '\\$&')

/** The page's introduction explains the ellipsis that replaces these words. */
const REPEATABLE = /; (may be repeated|repeatable)(?=$| \()/
const FORMATS = /one of Kafka's standard serializers \(string, .*\)$/

function rowOf({ flags, description, argChoices, defaultValue }: Option): [string, string] {
  const notes = [
    ...(argChoices === undefined ? [] : [argChoices.join(', ')]),
    ...(typeof defaultValue === 'string' ? [`default: ${defaultValue}`] : []),
  ]
  const meaning = escaped(description + (notes.length === 0 ? '' : ` (${notes.join('; ')})`))
    .replace(REPEATABLE, '')
    .replace(FORMATS, "[one of Kafka's standard serializers](consume.md#binary-keys-and-values)")
  return [`\`${flags}\`${REPEATABLE.test(description) ? '…' : ''}`, meaning]
}

const keyOf = (option: Option): string => rowOf(option).join()

const among = (options: readonly Option[], others: readonly Option[]): Option[] =>
  options.filter((option) => others.some((other) => keyOf(other) === keyOf(option)))
const without = (options: readonly Option[], others: readonly Option[]): Option[] =>
  options.filter((option) => among([option], others).length === 0)
/** A single option needs no table. */
const tableOf = (options: readonly Option[]): string =>
  options.length === 1 ? `${rowOf(options[0]!).join(': ')}.` : markdownTable(['Option', 'Meaning'], options.map(rowOf))
const familyOf = (name: string): string | undefined => FAMILIES[name] ?? name.split(' ')[1]
const linkTo = (title: string): string => `[${title}](#${anchorOf(title)})`

/** Names an option that needs no row of its own, or returns undefined. */
function mentionOf({ long, short, description }: Option): string | undefined {
  if (SELF_EXPLANATORY.has(description)) return `\`${short === undefined ? '' : `${short}, `}${long}\``
  const [, output] = /^print (one JSON object|JSON lines)$/.exec(description) ?? []
  return output === undefined ? undefined : `\`${long}\` (${output})`
}

const givesSetting = ({ long }: Option): boolean =>
  settings.some(({ flag }) => flag !== undefined && flag.name === long)

interface Context {
  readonly shared: readonly OptionSet[]
  /** The shared sets that the section of the command's family names. */
  readonly ofFamily: readonly OptionSet[]
  readonly earlier: readonly OptionSet[]
}

const setsOf = (command: Command, shared: readonly OptionSet[]): OptionSet[] =>
  shared.filter(({ options }) => among(options, optionsOf(command)).length === options.length)

/** Returns the command's section, and the options that its table explains. */
function sectionOf(
  { name, command }: NamedCommand,
  { shared, ofFamily, earlier }: Context,
): OptionSet & { text: string } {
  const all = optionsOf(command)
  const used = setsOf(command, shared)
  const mentions = [
    ...all.flatMap((option) => mentionOf(option) ?? []),
    ...used.filter((set) => !ofFamily.includes(set)).map(({ title }) => linkTo(title)),
  ]
  let own = without(
    all.filter((option) => mentionOf(option) === undefined),
    used.flatMap(({ options }) => options),
  )
  const references: string[] = []
  if (name === 'chronik start') {
    const flags = own.filter(givesSetting).map(({ long }) => `\`${long}\``)
    references.push(
      `The [configuration](configuration.md) explains the options that give one setting: ${flags.join(', ')}.`,
    )
    own = own.filter((option) => !givesSetting(option))
  }
  for (const { title, options } of [...earlier, ...shared]) {
    const repeated = among(own, options)
    const isRelated = familyOf(title) === familyOf(name) || shared.some((set) => set.title === title)
    if (!isRelated || repeated.length < REPEATED_MIN) continue
    own = without(own, repeated)
    references.push(`As for ${linkTo(title)}: ${repeated.map(({ long }) => `\`${long}\``).join(', ')}.`)
  }
  const operands = command.registeredArguments.map((argument) => {
    const text = `${argument.name()}${argument.variadic ? '…' : ''}`
    return argument.required ? `<${text}>` : `[${text}]`
  })
  const text = [
    `${name.split(' ').length > 2 ? '###' : '##'} ${name}`,
    `${operands.length === 0 ? '' : `Arguments: \`${operands.join(' ')}\`. `}${escaped(command.description().split('\n\n')[0]!)}`,
    ...(own.length === 0 ? [] : [tableOf(own)]),
    ...references,
    ...(mentions.length === 0 ? [] : [`Takes ${mentions.join(', ')}.`]),
  ].join('\n\n')
  return { title: name, options: own, text }
}

export async function commandLinePage(): Promise<string> {
  const loaded = await Promise.all(
    commands.map(async ({ name, load }) => leavesOf(`chronik ${name}`, (await load()).command())),
  )
  const leaves = loaded.flat()
  const shared = SHARED.map(({ title, of, flags }): OptionSet => {
    const defined = leaves.filter(({ name }) => name === of).flatMap(({ command }) => optionsOf(command))
    const options = defined.filter(({ long = '' }) => flags.split(' ').includes(long))
    assert.equal(options.length, flags.split(' ').length, `${of} lacks one of ${flags}`)
    return { title, options }
  })
  const earlier: OptionSet[] = []
  const sections = loaded.flatMap((family) => {
    const head = family[0]!.name.split(' ').slice(0, 2).join(' ')
    // A family whose first word is a command itself has that command's section as its own.
    const isGroup = family[0]!.name !== head
    const ofFamily = shared.filter(
      (set) => isGroup && family.every(({ command }) => setsOf(command, shared).includes(set)),
    )
    const texts = isGroup ? [`## ${head}`] : []
    if (ofFamily.length > 0) texts.push(`These commands take ${ofFamily.map(({ title }) => linkTo(title)).join(', ')}.`)
    for (const leaf of family) {
      const section = sectionOf(leaf, { shared, ofFamily, earlier })
      earlier.push(section)
      texts.push(section.text)
    }
    return texts
  })
  return `${[
    '# Command reference',
    '*Generated from the source code (`npm run docs`); do not edit.*',
    'Every command, with its options. `--help` adds examples, and the [guide](../guides/command-line.md) shows the everyday tasks. ' +
      'A command exits with 0 on success, 1 on a failure, and 2 on a usage error. `chronik get` exits with 3 if the key has no record.',
    '## Shared options',
    'With `--json`, a command prints JSON. With `--yes`, it does not ask for confirmation. ' +
      'An option that is followed by … may be repeated. Most commands also take one of these sets of options.',
    ...shared.flatMap(({ title, options }) => [`### ${title}`, tableOf(options)]),
    ...sections,
  ].join('\n\n')}\n`
}
