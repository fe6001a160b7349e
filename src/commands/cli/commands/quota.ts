// `chronik quota`: sets, lists and removes client quotas.

import { Command } from 'commander'
import { parseAmountInConfigUnit } from '#foundation/base/config/amount.ts'
import { usageError } from '#foundation/base/failure.ts'
import {
  alterQuotas,
  type ListedQuotas,
  listQuotas,
  newQuotaProblem,
  findQuotas,
  quotaEntityAsJson,
  quotaEntityFromJson,
  removeQuotas,
} from '#clients/client/admin/quotas.ts'
import type { QuotaEntity } from '#foundation/security/client-quota.ts'
import {
  type KafkaConnectionOptions,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { realCliContext } from '../real-cli-context.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

const EVERYBODY = '*'
const NONE = 'none'

/** The quota types, keyed by the command-line option that sets each. */
const QUOTAS = {
  produce: { name: 'producer_byte_rate', unit: 'bytes/s', what: 'produce rate, in bytes per second' },
  consume: { name: 'consumer_byte_rate', unit: 'bytes/s', what: 'fetch rate, in bytes per second' },
  requests: { name: 'request_percentage', unit: '%', what: "percentage of a node's request processing time" },
  partitions: {
    name: 'controller_mutation_rate',
    unit: 'per second',
    what: 'partitions created or deleted per second',
  },
  connections: {
    name: 'connection_creation_rate',
    unit: 'per second',
    what: 'new connections per second; only with --ip',
  },
} as const
type QuotaOption = keyof typeof QUOTAS
const OPTIONS = Object.keys(QUOTAS) as QuotaOption[]

interface EntityOptions extends KafkaConnectionOptions {
  readonly user?: string
  readonly clientId?: string
  readonly ip?: string
}

const EXAMPLES = `
Quotas are enforced per node. If several quotas match a client, the most specific one applies.

Examples:
  chronik quota set --user alice --produce 5MB --consume 20MB
  chronik quota set --client-id '*' --requests 25      # the default for all client ids
  chronik quota set --user alice --produce none
  chronik quota remove --user alice`

export function command(getContext: () => CliContext = realCliContext): Command {
  const quota = new Command('quota').description('Sets, lists and removes client quotas.')
  quota.addCommand(set(getContext))
  quota.addCommand(list(getContext))
  quota.addCommand(remove(getContext))
  return quota.addHelpText('after', EXAMPLES)
}

function addEntityOptions(command: Command): Command {
  return addKafkaConnectionOptions(command)
    .option('-u, --user <name>', "a user; '*' is the default for users without their own quota")
    .option('-c, --client-id <name>', "a client id, alone or with --user; '*' selects the default quota")
    .option('--ip <address>', "an IP address; '*' selects the default quota")
}

function set(getContext: () => CliContext): Command {
  const command = addEntityOptions(new Command('set')).description(
    `Sets the given quotas and keeps the others. The value "${NONE}" removes a quota.`,
  )
  for (const option of OPTIONS) command.option(`--${option} <amount>`, QUOTAS[option].what)
  return command.action(async (options: EntityOptions & { readonly [Name in QuotaOption]?: string }) => {
    const entity = entityOf(options)
    const changes = Object.fromEntries(
      OPTIONS.flatMap((option) => {
        const text = options[option]
        return text === undefined ? [] : [[QUOTAS[option].name, amountOf(option, text)]]
      }),
    )
    if (Object.keys(changes).length === 0) {
      throw usageError(`give at least one quota: ${OPTIONS.map((option) => `--${option}`).join(', ')}`)
    }
    const context = getContext()
    await withCluster(context, options, async (cluster) => {
      const problem = await newQuotaProblem(cluster, entity, changes)
      if (problem !== undefined) throw usageError(problem)
      await alterQuotas(cluster, entity, changes)
    })
    context.say(`changed the quotas of ${nameOf(entity)}`)
  })
}

function list(getContext: () => CliContext): Command {
  return addEntityOptions(new Command('list'))
    .description('Lists the quotas, or those of one user, client id or address.')
    .option('--json', 'print JSON lines')
    .action(async (options: EntityOptions & { readonly json?: boolean }) => {
      const context = getContext()
      const all = await withCluster(context, options, listQuotas)
      const asked = Object.entries(givenEntity(options))
      const found = all.filter(({ entity }) =>
        asked.every(([type, name]) => Object.entries(entity).some((own) => own[0] === type && own[1] === name)),
      )
      if (options.json === true) {
        for (const { entity, values } of found) {
          await context.output.write(`${JSON.stringify({ ...quotaEntityAsJson(entity), quotas: values })}\n`)
        }
      } else if (found.length === 0) {
        context.say('no quotas match; to set one, see "chronik quota set --help"')
      } else {
        await context.output.write(table(found))
      }
    })
}

function remove(getContext: () => CliContext): Command {
  return addEntityOptions(new Command('remove'))
    .description('Removes all quotas of a user, a client id or an address.')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (options: EntityOptions & { readonly yes?: boolean }, self: Command) => {
      const entity = entityOf(options)
      const context = getContext()
      await withCluster(context, options, async (cluster) => {
        const found = await findQuotas(cluster, entity)
        if (found === undefined) {
          context.say(`no quotas match; ${suggestedCommand(context, options, 'quota list')} lists all quotas`)
          return
        }
        if (options.yes !== true) {
          const question = `${table([found])}Remove the quotas of ${nameOf(entity)}?`
          await confirm(context, { question, command: self })
        }
        await removeQuotas(cluster, found)
        context.say(`removed the quotas of ${nameOf(entity)}`)
      })
    })
}

function givenEntity({ user, clientId, ip }: EntityOptions): QuotaEntity {
  const nameIn = (text: string | undefined) => (text === EVERYBODY ? null : text)
  return quotaEntityFromJson({ user: nameIn(user), clientId: nameIn(clientId), ip: nameIn(ip) })
}

function entityOf(options: EntityOptions): QuotaEntity {
  const entity = givenEntity(options)
  if (Object.keys(entity).length > 0) return entity
  throw usageError('give the quota entity: --user, --client-id, both, or --ip')
}

function amountOf(option: QuotaOption, text: string): number | null {
  if (text === NONE) return null
  const { name, unit } = QUOTAS[option]
  const amount = unit === 'bytes/s' ? parseAmountInConfigUnit('bytes', text) : Number(text)
  if (amount !== undefined && amount > 0) return amount
  const example = unit === 'bytes/s' ? '5MB' : '25'
  throw usageError(`--${option}: "${text}" is not a valid ${name}; give an amount such as ${example}, or ${NONE}`)
}

/** Formats a quota entity, such as `user alice, each client id`. */
function nameOf(entity: QuotaEntity): string {
  const words = { user: 'user', 'client-id': 'client id', ip: 'address' } as const
  const parts = Object.entries(words).flatMap(([type, word]) => {
    const name = entity[type as keyof QuotaEntity]
    if (name === undefined) return []
    return [name === null ? `each ${word}` : `${word} ${name}`]
  })
  return parts.join(', ')
}

function table(quotas: readonly ListedQuotas[]): string {
  const rows = quotas.flatMap(({ entity, values }) =>
    Object.entries(values).map(([name, value]) => {
      const unit = Object.values(QUOTAS).find((quota) => quota.name === name)?.unit ?? ''
      return [nameOf(entity), name, `${value} ${unit}`.trim()]
    }),
  )
  return textTable(['entity', 'quota', 'amount'], rows)
}
