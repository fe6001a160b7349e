// Tests the events route with the libraries of real senders, and its guide.
// COMPAT_WEBHOOK_KILLS says how often nodes are killed (default 8).

import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { textHeadersOf } from '#clients/queue/job-record.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { postEvents } from '#node/admin/testing/post-events.ts'
import { Chronik } from '#node/server/chronik.ts'
import { check, equal } from '../clients/host.ts'
import type { Suite } from '../suite.ts'
import { storeExampleEvents } from '../webhooks/examples.ts'
import { followWebhookGuide } from '../webhooks/guide.ts'
import { deliverThroughKills } from '../webhooks/kills.ts'
import { loadSenders, type Senders } from '../webhooks/senders.ts'

const ROUND_MS_MAX = 60_000

export const webhooksSuite: Suite = {
  name: 'webhooks',
  needs: ['chromium'],
  async tests(context) {
    if (context.server.kind !== 'chronik') return []
    const kills = Number(process.env['COMPAT_WEBHOOK_KILLS'] ?? 8)
    check(Number.isInteger(kills) && kills >= 1, 'COMPAT_WEBHOOK_KILLS must be a whole number of at least 1')
    const senders = await loadSenders()
    return [
      { name: 'the guide, with its page in a browser', timeoutMs: 300_000, run: () => followWebhookGuide(context) },
      {
        name: "the manual's recipes store every published example event",
        timeoutMs: 300_000,
        run: () => storeExampleEvents(senders),
      },
      { name: "CloudEvents' SDK reads from the record what it has posted", run: () => cloudEvents(senders) },
      {
        name: 'while nodes are killed, each acknowledged webhook is stored, and no wrong or stale one',
        timeoutMs: (kills + 2) * ROUND_MS_MAX,
        run: () => deliverThroughKills(context, senders, kills),
      },
    ]
  },
}

async function cloudEvents({ cloudEvents: { CloudEvent, HTTP, Kafka } }: Senders): Promise<void> {
  const topic = 'cloud'
  const attributes = {
    id: '7',
    source: '/shop',
    type: 'order.paid',
    time: '2026-01-02T03:04:05.000Z',
    partitionkey: 'ada',
  }
  const event = new CloudEvent({
    ...attributes,
    tenant: 'a b',
    datacontenttype: 'application/json',
    data: { amount: 19.99 },
  })
  const plain = (value: object): unknown => JSON.parse(JSON.stringify(value))
  const node = await Chronik.start({ http: { host: '127.0.0.1', port: 0 } })
  try {
    await new ApiCaller(node.http).call('createTopic', { body: { name: topic, partitions: 1 } })
    await withClusterAt(nodeEnv(), `127.0.0.1:${node.listeners[0]!.advertisedPort}`, async (client) => {
      const consumer = new Consumer(client)
      consumer.assign([{ topic, partition: 0, from: 'beginning' }])
      for (const mode of ['binary', 'structured'] as const) {
        const { headers, body } = HTTP[mode](event)
        equal((await postEvents(node.http!, { topic, headers, body: body as string })).status, 201, 'the status')
        const [record] = await consumer.poll(30_000)
        const [key, value] = [record!.key!, record!.value!].map((bytes) => Buffer.from(bytes).toString())
        equal(
          plain(Kafka.toEvent({ key, value, headers: textHeadersOf(record!.headers) })),
          plain(event),
          `the ${mode} event`,
        )
      }
      consumer.close()
    })
  } finally {
    await node.stop()
  }
}
