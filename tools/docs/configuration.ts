// Generates docs/reference/configuration.md from the options table and the config tables.

import { allBrokerConfigs, brokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { AnyConfigDefinition, ConfigValue } from '#foundation/base/config/definition.ts'
import { groupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { GROUP_CONFIG_BOUNDS } from '#foundation/base/config/group/group-default-configs.ts'
import { kafkaOnlyConfigs } from '#foundation/base/config/kafka-configs.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { processSettings, type Setting, settings } from '#commands/cli/options/options.ts'
import { fixedLimitsTable } from './bounds.ts'
import { markdownTable } from '../../harness/docs/markdown.ts'

/** The broker configs that only give a group config its default, minimum or maximum. */
const GROUP_BOUND_NAMES = new Set<string | undefined>(
  [...GROUP_CONFIG_BOUNDS.values()].flatMap((bounds) => [bounds.default, bounds.min, bounds.max]),
)

export function configurationPage(): string {
  const own = settings.filter(({ key }) => Object.hasOwn(processSettings, key))
  const broker = settings.filter(({ key }) => Object.hasOwn(brokerConfigs, key))
  return `${[
    // The site's search adds the title's words to each row, so that a row is also found by its variable, which begins with CHRONIK_.
    '# Chronik configuration',
    '*Generated from the source code (`npm run docs`); do not edit.*',
    intro,
    '## The process',
    'These settings are not broker configs.',
    settingsTable(own),
    '## The broker',
    "Configs that exist in Kafka have Kafka's names and, unless noted, Kafka's defaults. Chronik-specific configs begin with `chronik.`. " +
      'A config that is marked *Dynamic* can be changed at runtime, with `chronik cluster config set NAME=VALUE`.',
    settingsTable(broker.filter(({ key }) => !GROUP_BOUND_NAMES.has(key))),
    '## Fixed limits',
    fixedLimitsTable(),
    '## Topics',
    topicsIntro,
    topicsTable(),
    '## Groups',
    groupsIntro,
    groupsTable(),
    'The table shows the built-in values of the broker configs for the defaults and the bounds. They accept these values:',
    groupBoundsTable(broker.filter(({ key }) => GROUP_BOUND_NAMES.has(key))),
    "## Kafka's other settings",
    otherIntro,
    otherSettings(),
  ].join('\n\n')}\n`
}

const intro = [
  'A node takes its settings from flags, the environment and a file (`--config chronik.toml` or `CHRONIK_CONFIG`), in that',
  'order of precedence. An unknown name, an invalid value',
  'or a value that would have no effect is rejected with the reason. Where a table gives no values, a setting takes text, or',
  '`true` and `false` if its default is one of these.',
  '',
  '- **Flags**: `--set` gives any setting by name, as in `--set log.retention.hours=24`.',
  '- **Environment**: the variable of a setting is `CHRONIK_` followed by the name of the setting in upper case, with underscores for',
  '  dots: `CHRONIK_LOG_RETENTION_HOURS`. A leading `chronik.` is not repeated: `CHRONIK_MEMORY_BYTES`. The tables show the exceptions.',
  '  With `CHRONIK_KAFKA_ENV=true`, a node also reads',
  "  [the variables of Kafka's images](../getting-started/compose.md#variables).",
  "- **File**: the config file is TOML, or Kafka's `server.properties`",
  '  ([how it is read](../getting-started/coming-from-kafka.md#serverproperties)).',
  '  In TOML, write `log.retention.hours = 24`, or `hours = 24` in the table `[log.retention]`.',
  '  A list is an array, as in this example of [several listeners](../operations/tls.md#listeners).',
].join('\n')

const topicsIntro =
  'A topic without an override uses the broker config in the last column. Both can be changed at runtime.'

const groupsIntro = [
  'Group configs apply to groups of the consumer protocol, share groups and streams groups; the members of a classic group bring their own',
  'settings. They can be set before the group exists, take effect at once, and remain when the group',
  'is deleted. Set them with `chronik group alter GROUP --config NAME=VALUE`.',
  '',
  'If a broker config has the same name after `group.`, it is the default, and those with `min.` and `max.` in their names',
  'are the bounds. A value outside the bounds is rejected. If the bounds change later, the nearest value within them applies.',
].join('\n')

const otherIntro = [
  'Kafka 4.4 has the following settings, but Chronik does not. In a Kafka properties file, such a setting is translated or ignored,',
  'and the node gives the reason at startup. Anywhere else, it is rejected with the reason. For those in the table, any but the accepted',
  'values would promise something that Chronik does not do, so the node refuses to start.',
].join('\n')

const kafkaNamesOf = ({ names }: { readonly names: readonly string[] }): string =>
  names.map((name) => `\`${name}${name.endsWith('.') ? '*' : ''}\``).join(', ')

/** Explains the settings that can prevent a start. For the others, the node's own message gives the reason. */
function otherSettings(): string {
  const rows = kafkaOnlyConfigs.flatMap((config) => {
    const { why, only, harmless } = config
    const accepted = only === undefined ? harmless?.values : only === '' ? 'none' : `\`${only}\``
    return accepted === undefined ? [] : [[kafkaNamesOf(config), `${why}. *Accepted values: ${accepted}.*`]]
  })
  const others = kafkaOnlyConfigs.filter(({ only, harmless }) => only === undefined && harmless === undefined)
  return [
    markdownTable(['name', 'why Chronik does not have it'], rows),
    `Chronik also lacks these, where \`*\` stands for the settings that this page does not list: ${others.map(kafkaNamesOf).join(', ')}.`,
  ].join('\n\n')
}

/** The variable that the page's introduction derives from a setting's name. */
const usualVariableOf = (key: string): string =>
  `CHRONIK_${key
    .replace(/^chronik\./, '')
    .replaceAll('.', '_')
    .toUpperCase()}`

function settingsTable(rows: readonly Setting[]): string {
  return markdownTable(
    ['name', 'default', 'values', 'meaning'],
    rows.map(({ key, environment, flag, definition }) => [
      `\`${key}\``,
      defaultOf(definition),
      valuesOf(definition),
      meaningOf(definition) +
        (flag === undefined ? '' : ` Flag: \`${flag.name}\`.`) +
        (flag === undefined && environment === usualVariableOf(key) ? '' : ` Variable: \`${environment}\`.`),
    ]),
  )
}

function topicsTable(): string {
  return markdownTable(
    ['name', 'default', 'values', 'meaning', 'broker default'],
    Object.entries(topicConfigs).map(([name, definition]) => [
      `\`${name}\``,
      defaultOf(definition),
      valuesOf(definition),
      meaningOf(definition),
      definition.synonyms.map((synonym) => `\`${synonym.name}\``).join(', '),
    ]),
  )
}

function groupsTable(): string {
  return markdownTable(
    ['name', 'default', 'values', 'meaning'],
    Object.entries(groupConfigs).map(([name, definition]) => {
      const bounds = GROUP_CONFIG_BOUNDS.get(name)
      const [min, max] = [bounds?.min, bounds?.max].map((bound) => bound && brokerConfigs[bound].default)
      return [
        `\`${name}\``,
        defaultOf(definition),
        bounds === undefined ? valuesOf(definition) : `${min ?? 0}…${max ?? ''}`,
        meaningOf(definition) + brokerDefaultOf(name, definition),
      ]
    }),
  )
}

/** Says where a group config's default comes from, unless the introduction's rule does. */
function brokerDefaultOf(name: string, { synonyms }: AnyConfigDefinition): string {
  return synonyms
    .filter((synonym) => synonym.name !== `group.${name}`)
    .map((synonym) => ` Its default is the broker's \`${synonym.name}\`.`)
    .join('')
}

function groupBoundsTable(rows: readonly Setting[]): string {
  return markdownTable(
    ['name', 'values'],
    Array.from(
      Map.groupBy(rows, ({ definition }) => valuesOf(definition) + whenChanged(definition)),
      ([values, alike]) => [alike.map(({ key }) => `\`${key}\``).join(', '), values],
    ),
  )
}

function defaultOf(definition: AnyConfigDefinition): string {
  return definition.defaultText === '' ? '' : `\`${definition.defaultText}\``
}

function valuesOf(definition: AnyConfigDefinition): string {
  const { type, values, min, max } = definition
  if (values !== undefined) return values.filter((value) => value !== '').join(', ')

  if (type !== 'int' && type !== 'long' && type !== 'double') return type === 'list' ? 'list' : ''
  if (refusesOnlyZero(definition)) return '-1, ≥1'
  const hasMin = min !== undefined && !(type === 'int' && min === -(2 ** 31))
  const hasMax = max !== undefined && max !== (type === 'int' ? 2 ** 31 - 1 : Number.MAX_SAFE_INTEGER)
  if (!hasMax) return hasMin ? `≥${min}` : 'number'
  return `${min}…${max}`
}

/** Whether the config takes -1 or a positive number. Its range then says all, and it needs no note. */
const refusesOnlyZero = (definition: AnyConfigDefinition): boolean =>
  definition.min === -1 && definition.refuse(0) !== undefined && definition.refuse(1) === undefined

const LARGE_PROBE = 2 ** 30

/** Returns a config's documentation, plus the values that this version rejects, which are found by probing. */
function meaningOf(definition: AnyConfigDefinition): string {
  const refused = probes(definition)
    .map((value) => ({ value, reason: definition.refuse(value) }))
    .filter(({ reason }) => reason !== undefined)
  const reason = refused[0]?.reason
  if (reason === undefined || refusesOnlyZero(definition))
    return `${definition.documentation}${whenChanged(definition)}`
  const all = refused.length === probes(definition).length
  // The probes lie next to the default, so they are all below the minimum of a config whose default is -1.
  const hasMinimum = all && definition.default === -1 && definition.refuse(LARGE_PROBE) === undefined
  if (hasMinimum) return `${definition.documentation} *Small values are rejected: ${reason}.*${whenChanged(definition)}`
  const which = all
    ? 'Only the default is accepted'
    : typeof definition.default === 'number' && definition.refuse(definition.default + 2) !== undefined
      ? `Values above ${definition.default} are rejected`
      : `Rejected values: ${refused.map(({ value }) => String(value)).join(', ')}`
  return `${definition.documentation} *${which}: ${reason}.*`
}

/** Returns a note for a dynamic config, and nothing for a read-only one. Topic configs can always be changed. */
function whenChanged({ dynamic }: AnyConfigDefinition): string {
  return dynamic === 'read-only' ? '' : ' *Dynamic.*'
}

/** Returns sample values of the config's type, other than the default. */
function probes({ type, default: fallback, values, min, max }: AnyConfigDefinition): ConfigValue[] {
  const others = ((): ConfigValue[] => {
    switch (type) {
      case 'boolean':
        return [true, false]
      case 'double':
        return [Number(fallback) / 2]
      case 'int':
      case 'long': {
        const base = Number(fallback)
        return [base - 1, base + 1, base + 2].filter((n) => n >= (min ?? -Infinity) && n <= (max ?? Infinity))
      }
      case 'enum':
        return [...(values ?? [])]
      case 'list':
        if (values !== undefined) return values.map((value) => [value])
        // A list that is empty by default has a syntax of its own, so the refusal of a made-up item says nothing about other values.
        return String(fallback) === '' ? [] : [['other']]
      case 'string':
      case 'password':
        return []
    }
  })()
  return others.filter((value) => String(value) !== String(fallback))
}

/** Returns the broker configs that are missing from the page. */
export function unlistedConfigs(page: string): string[] {
  return Object.keys(allBrokerConfigs).filter((name) => !page.includes(`\`${name}\``))
}
