// `chronik webhook`: sets, rotates, lists and removes topics' webhook secrets, over HTTP. No option takes a secret
// itself, because every user of a machine can read a process's arguments.

import { Command, Option } from 'commander'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseDuration } from '#foundation/base/text/point-in-time.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import {
  WEBHOOK_OVERLAP_MS,
  WEBHOOK_SCHEMES,
  WEBHOOK_SECRET_PREFIX,
  type WebhookScheme,
} from '#foundation/security/webhooks/webhook.ts'
import { API_PATH, EVENTS_ROUTE } from '#node/admin/api-path.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import {
  type AdminCliContext,
  AdminClient,
  type AdminConnectionOptions,
  addAdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'
import { readSecret, secretFromInput, type SecretKind } from '#commands/cli-common/secret.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { NO_WEBHOOK_PARAMETERS } from '#foundation/base/config/topic/webhook-configs.ts'
import { signedParametersText } from '#node/admin/events/signed-parameters.ts'
import { realAdminCliContext } from '../real-admin-context.ts'

type Context = AdminCliContext & CliContext

interface SecretFlags extends AdminConnectionOptions {
  readonly secretFile?: string
  readonly generate?: boolean
}

interface SetFlags extends SecretFlags {
  readonly scheme: WebhookScheme
  readonly keyPointer?: string
  readonly keyHeader?: string
  readonly keyOptional?: boolean
  readonly headers?: string
  readonly cloudEvents?: boolean
}

const SECRET_KIND: SecretKind = { name: 'webhook secret', where: 'give it to the sender' }
const GENERATED_BYTES = 32

const examples = `
Examples:
  chronik webhook set pushes --scheme github --generate     # prints the secret for GitHub
  chronik webhook set payments --scheme stripe              # asks for Stripe's signing secret
  chronik webhook rotate payments --secret-file new.txt --overlap 1h

See docs/guides/webhooks.md.`

export function command(getContext: () => Context = realAdminCliContext): Command {
  return new Command('webhook')
    .description('Manages the secrets with which senders sign their HTTP posts to a topic.')
    .addCommand(set(getContext))
    .addCommand(rotate(getContext))
    .addCommand(list(getContext))
    .addCommand(remove(getContext))
    .addHelpText('after', examples)
}

const withSecretOptions = (name: string): Command =>
  addAdminConnectionOptions(new Command(name))
    .argument('<topic>', 'the name of the topic')
    .option('--secret-file <path>', 'read the secret from this file; - is standard input (default: ask for it)')
    .addOption(new Option('--generate', 'make a random secret, and print it once').conflicts('secretFile'))

function set(getContext: () => Context): Command {
  return withSecretOptions('set')
    .description("Sets a topic's webhook secret. Any earlier secret of the topic ends at once.")
    .addOption(
      new Option('--scheme <scheme>', 'how the sender signs; standard is Standard Webhooks')
        .choices(WEBHOOK_SCHEMES)
        .makeOptionMandatory(),
    )
    .option('--key-pointer <pointer>', 'take the key from this JSON pointer into each event, such as /repository/id')
    .addOption(new Option('--key-header <name>', 'take the key from this HTTP header').conflicts('keyPointer'))
    .option('--key-optional', 'store an event that lacks the key without one, instead of refusing it')
    .option('--headers <names>', 'the HTTP headers to store as record headers, comma-separated')
    .option('--cloud-events', 'take CloudEvents in binary and batch mode')
    .action(async (topic: string, options: SetFlags) => {
      const context = getContext()
      const client = await AdminClient.open(context, options)
      const secret = await secretOf(context, options)
      await client.change('webhooks/set', { topic, scheme: options.scheme, secret, ...parametersOf(options) })
      if (options.generate === true) await context.output.write(`${secret}\n`)
      context.say(
        `set the webhook secret of ${topic}; senders post to ${API_PATH}${EVENTS_ROUTE.replace('{name}', topic)}`,
      )
    })
}

/** Without any of these options, the topic keeps its parameters. */
function parametersOf({ keyPointer, keyHeader, keyOptional = false, headers, cloudEvents = false }: SetFlags): {
  parameters?: string
} {
  const parameters = signedParametersText({ keyPointer, keyHeader, keyOptional, headers, cloudEvents })
  return parameters === NO_WEBHOOK_PARAMETERS ? {} : { parameters }
}

function rotate(getContext: () => Context): Command {
  return withSecretOptions('rotate')
    .description('Sets a new secret, and accepts the previous one too for a time.')
    .option('--overlap <duration>', 'how long the previous secret stays valid, at most 30d', '1d')
    .action(async (topic: string, options: SecretFlags & { readonly overlap: string }) => {
      const context = getContext()
      const overlap = parseDuration(options.overlap)
      if (!overlap.ok) throw usageError(`--overlap: ${overlap.message}`)
      if (overlap.timeMs > WEBHOOK_OVERLAP_MS.max) throw usageError('--overlap: give at most 30d')
      const client = await AdminClient.open(context, options)
      const secret = await secretOf(context, options)
      const overlapMs = Math.round(overlap.timeMs)
      const { previousExpiresMs } = await client.change('webhooks/rotate', { topic, secret, overlapMs })
      if (options.generate === true) await context.output.write(`${secret}\n`)
      context.say(`rotated the webhook secret of ${topic}`)
      if (previousExpiresMs === null) return
      const ending = suggestedCommand(context, options, 'webhook remove --previous', topic)
      context.say(
        `the previous secret is accepted until ${formatLocalTime(previousExpiresMs)}; ${ending} ends it sooner`,
      )
    })
}

function list(getContext: () => Context): Command {
  return addAdminConnectionOptions(new Command('list'))
    .description('Lists the topics that have a webhook secret. No command shows a secret.')
    .option('--json', 'print JSON lines')
    .action(async (options: AdminConnectionOptions & { readonly json?: boolean }) => {
      const context = getContext()
      const { webhooks } = await (await AdminClient.open(context, options)).query('webhooks', {})
      if (options.json === true) return context.output.write(webhooks.map((row) => `${JSON.stringify(row)}\n`).join(''))
      if (webhooks.length === 0) return context.say('no topic has a webhook secret')
      const rows = webhooks.map(({ topic, scheme, createdMs, by, previousExpiresMs: untilMs }) => [
        topic,
        scheme,
        formatLocalTime(createdMs),
        by,
        untilMs === null ? '-' : formatLocalTime(untilMs),
      ])
      await context.output.write(textTable(['topic', 'scheme', 'set at', 'by', 'previous secret until'], rows))
    })
}

function remove(getContext: () => Context): Command {
  return addAdminConnectionOptions(new Command('remove'))
    .description("Removes a topic's webhook secrets, so that signed requests are refused. Unsigned ones stay refused.")
    .argument('<topic>', 'the name of the topic')
    .option('--previous', 'remove only the secret that a rotation has replaced')
    .action(async (topic: string, options: AdminConnectionOptions & { readonly previous?: boolean }) => {
      const context = getContext()
      const onlyPrevious = options.previous === true
      const client = await AdminClient.open(context, options)
      await client.change('webhooks/remove', { topic, onlyPrevious }, { isRepeatable: onlyPrevious })
      context.say(onlyPrevious ? `${topic} accepts only its current secret` : `removed the webhook secrets of ${topic}`)
    })
}

async function secretOf(context: Context, { secretFile, generate }: SecretFlags): Promise<string> {
  // Standard Webhooks needs this form, and GitHub takes any text.
  if (generate === true) {
    return WEBHOOK_SECRET_PREFIX + Buffer.from(context.env.random.bytes(GENERATED_BYTES)).toString('base64')
  }
  if (secretFile !== undefined && secretFile !== '-') return readSecret(secretFile, SECRET_KIND, context)
  const typed =
    secretFile === '-' ? await secretFromInput(context.input) : await context.askSecret?.('Webhook secret: ')
  if (typed === undefined) {
    throw usageError('there is no terminal to prompt for the secret; give --secret-file <path> or --generate')
  }
  if (typed.trim() === '') throw new Failure('the secret is empty; nothing was changed')
  return typed.trim()
}
