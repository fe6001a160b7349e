// A real node with ACLs for the tests of posted events. Anonymous callers are superusers, and its clock can be moved.

import { alterQuotas } from '#clients/client/admin/quotas.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { textHeadersOf } from '#clients/queue/job-record.ts'
import { withOverrides } from '#foundation/base/with-overrides.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { type EventPost, postEvents } from '#node/admin/testing/post-events.ts'
import { Chronik } from '#node/server/chronik.ts'

export type EventsNode = Awaited<ReturnType<typeof startEventsNode>>

export async function startEventsNode() {
  const env = nodeEnv()
  const log = new FakeLogger('info')
  let aheadMs = 0
  const clock = withOverrides(env.clock, { nowMs: () => env.clock.nowMs() + aheadMs })
  const node = await Chronik.start({
    env: { ...env, log, clock },
    http: { host: '127.0.0.1', port: 0 },
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    },
  })
  const port = node.listeners[0]!.advertisedPort
  const client = new Cluster(env, { bootstrap: [{ host: '127.0.0.1', port }] })
  const api = new ApiCaller(node.http)
  return {
    http: node.http!,
    bootstrap: `127.0.0.1:${port}`,
    api,
    client,
    log,
    clock,
    advanceClock: (ms: number) => void (aheadMs += ms),
    create: (name: string, more: object = {}) => api.call('createTopic', { body: { name, partitions: 1, ...more } }),
    post: (post: EventPost) => postEvents(node.http!, post),
    limitBytes: (user: string, rate: number) => alterQuotas(client, { user }, { producer_byte_rate: rate }),
    /** The records of partition 0. Each character of a value is one byte. */
    async read(topic: string) {
      const place = { topic, partition: 0 }
      const [end] = await findOffsets(client, [{ ...place, at: 'end' }])
      const consumer = new Consumer(client, {})
      consumer.assign([{ ...place, from: 'beginning' }])
      const records = []
      while (records.length < end!.offset) records.push(...(await consumer.poll(100)))
      consumer.close()
      return records.map(({ key, value, headers }) => ({
        key: key && Buffer.from(key).toString(),
        value: value && Buffer.from(value).toString('latin1'),
        headers: textHeadersOf(headers),
      }))
    },
    async stop(): Promise<void> {
      client.close()
      await node.stop()
    },
  }
}
