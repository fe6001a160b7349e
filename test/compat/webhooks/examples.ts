// Posts published example events to topics that are set up by the manual's recipes, signed by the providers' libraries.

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { textHeadersOf } from '#clients/queue/job-record.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import type { WebhookScheme } from '#foundation/security/webhooks/webhook.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { postEvents } from '#node/admin/testing/post-events.ts'
import { Chronik } from '#node/server/chronik.ts'
import { installFromNpm } from '../../../harness/install/provide.ts'
import { ROOT } from '../../../harness/paths.ts'
import { check, equal } from '../clients/host.ts'
import type { Senders } from './senders.ts'

/** Stripe publishes no events as a package, so these are recordings of its deliveries. */
const PACKAGES = ['@octokit/webhooks-examples@7.6.1', 'stripe-mock-data@1.0.3']
const SECRET = `whsec_${'A'.repeat(32)}`

interface Example {
  readonly id: string
  readonly body: string
  readonly key: string | number | null | undefined
  readonly headers: Readonly<Record<string, string>>
}

interface Recipe {
  readonly scheme: WebhookScheme
  readonly parameters: string
  readonly schema?: string
  readonly examples: readonly Example[]
}

const read = (...parts: string[]): string => readFileSync(path.join(...parts), 'utf8')

/** The parameters that the page's `webhook set` chooses for the scheme. */
function parametersIn(page: string, scheme: WebhookScheme): string {
  const [, pointer, optional] =
    new RegExp(`--scheme ${scheme} --generate[\\s\\\\]+--key-pointer (\\S+)( --key-optional)?`).exec(page) ?? []
  check(pointer !== undefined, `the manual has no recipe for ${scheme}`)
  return `keyPointer=${pointer}${optional === undefined ? '' : '&keyOptional=true'}`
}

async function loadRecipes(): Promise<Recipe[]> {
  const modules = path.join(await installFromNpm('webhook-examples', PACKAGES), 'node_modules')
  const [guide, reference] = [read(ROOT, 'docs/guides/webhooks.md'), read(ROOT, 'docs/reference/webhooks.md')]
  const kinds = JSON.parse(read(modules, '@octokit/webhooks-examples/api.github.com/index.json')) as {
    name: string
    examples: { repository?: { id: number } | null }[]
  }[]
  const github = kinds.flatMap(({ name, examples }) =>
    examples.map((event, i) => ({
      id: `${name}-${i}`,
      body: JSON.stringify(event),
      key: event.repository?.id,
      headers: { 'content-type': 'application/json', 'x-github-event': name },
    })),
  )
  const recordings = globSync('stripe-mock-data/data/webhooks/2015-*/*.json', { cwd: modules }).flatMap(
    (file) => JSON.parse(read(modules, file)) as { data: { object: { customer?: string | null } } }[],
  )
  const stripe = recordings.map((event, i) => {
    // The recordings all have the same id.
    const id = `evt_${i}`
    const headers = { 'content-type': 'application/json; charset=utf-8' }
    return { id, body: JSON.stringify({ ...event, id }, null, 2), key: event.data.object.customer, headers }
  })
  const schema = /\$ echo ([^|]+)\| chronik schema register/.exec(guide)![1]!.replaceAll(/['\\]/g, '')
  const standard = github.map((event) => ({ ...event, key: null, headers: { 'content-type': 'application/json' } }))
  return [
    { scheme: 'github', parameters: parametersIn(reference, 'github'), examples: github },
    { scheme: 'stripe', parameters: parametersIn(guide, 'stripe'), schema, examples: stripe },
    { scheme: 'standard', parameters: 'none', examples: standard },
  ]
}

export async function storeExampleEvents(senders: Senders): Promise<void> {
  const recipes = await loadRecipes()
  const node = await Chronik.start({ http: { host: '127.0.0.1', port: 0 } })
  try {
    for (const recipe of recipes) await followRecipe(node, senders, recipe)
  } finally {
    await node.stop()
  }
}

async function followRecipe(node: Chronik, { sign }: Senders, recipe: Recipe): Promise<void> {
  const { scheme, parameters, schema, examples } = recipe
  const [topic, api] = [scheme, new ApiCaller(node.http)]
  check(examples.length >= 100, `there are only ${examples.length} examples of ${scheme}`)
  let configs = {}
  if (schema !== undefined) {
    const response = await fetch(`http://127.0.0.1:${node.http!.port}/schema-registry/subjects/${topic}/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schemaType: 'JSON', schema }),
    })
    check(response.ok, await response.text())
    configs = { 'chronik.value.schema.subject': topic, 'chronik.value.payload.validation': 'reject' }
  }
  await api.call('createTopic', { body: { name: topic, partitions: 1, configs } })
  await api.call('setWebhook', { body: { topic, scheme, secret: SECRET, parameters } })
  const refusals: string[] = []
  for (const { id, body, headers } of examples) {
    const signature = await sign[scheme]({ id, body, secret: SECRET, atMs: Date.now() })
    const { status, text } = await postEvents(node.http!, { topic, body, headers: { ...headers, ...signature } })
    if (status !== 201) refusals.push(`${id}: ${text}`)
  }
  equal(refusals, [], `the refused events of ${scheme}`)
  await withClusterAt(nodeEnv(), `127.0.0.1:${node.listeners[0]!.advertisedPort}`, async (client) => {
    const consumer = new Consumer(client)
    consumer.assign([{ topic, partition: 0, from: 'beginning' }])
    const textOf = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString()
    for (let next = 0; next < examples.length;) {
      const records = await consumer.poll(30_000)
      check(records.length > 0, `${topic} has only ${next} records`)
      for (const record of records) {
        const { id, body, key, headers } = examples[next++]!
        equal(
          [textOf(record.key), textOf(record.value), Object.entries(textHeadersOf(record.headers)).toSorted()],
          [key?.toString() ?? null, body, Object.entries({ ...headers, 'webhook-id': id }).toSorted()],
          `the record of ${id}`,
        )
      }
    }
    consumer.close()
  })
}
