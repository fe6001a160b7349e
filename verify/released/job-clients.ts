// The clients with which the queues of a fixture are written and checked. They use the cluster's clock, which is the fixture's.

import assert from 'node:assert/strict'
import { QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { JobQueue } from '#clients/queue/queue.ts'
import type { QueueEnv } from '#clients/queue/queue-env.ts'
import type { JobStateOfId } from '#clients/queue/types.ts'
import { type FixtureEndpoints, requestJson, until } from './features.ts'

export const DAY_MS = 86_400_000

export async function createQueue(
  cluster: Cluster,
  name: string,
  replicationFactor: number,
  configs: Readonly<Record<string, string>> = {},
): Promise<void> {
  await createTopic(cluster, {
    name,
    partitions: 1,
    replicationFactor,
    configs: { [QUEUE_CONFIG]: 'true', ...configs },
  })
}

/** Closes the client after its use, and fails if it has warned. */
export async function withClient<Client extends { close(): Promise<void> }>(
  cluster: Cluster,
  open: (env: QueueEnv) => Client,
  use: (client: Client) => Promise<void>,
): Promise<void> {
  const warnings: string[] = []
  const client = open({ ...cluster.env, warn: (text: string) => void warnings.push(text) })
  try {
    await use(client)
  } finally {
    await client.close()
  }
  assert.deepEqual(warnings, [])
}

export function withQueue(
  { cluster, bootstrap }: FixtureEndpoints,
  name: string,
  use: (queue: JobQueue<string>) => Promise<void>,
): Promise<void> {
  return withClient(cluster, (env) => new JobQueue<string>(env, name, { bootstrap, encoding: 'json' }), use)
}

/** Takes jobs until `isDone`, and returns their data. One that begins with `failed` is rejected, and with `busy` released once. */
export async function work(
  cluster: Cluster,
  name: string,
  isDone: (taken: number) => boolean | Promise<boolean>,
): Promise<string[]> {
  const consumer = new ShareConsumer(cluster, { groupId: name, topics: [name] })
  const taken: string[] = []
  await until(cluster, `the jobs of ${name}`, async () => {
    for (const record of await consumer.poll(100)) {
      const data = JSON.parse(Buffer.from(record.value!).toString()) as string
      taken.push(data)
      const isBusy = data.startsWith('busy') && record.deliveryCount === 1
      const verdict = data.startsWith('failed') ? 'reject' : isBusy ? 'release' : 'accept'
      assert.equal((await consumer.acknowledge(record, verdict)).kind, 'confirmed')
    }
    return consumer.assignment.length > 0 && isDone(taken.length)
  })
  await consumer.close()
  return taken
}

export function statesOf(queue: JobQueue<string>, ids: readonly string[]): Promise<JobStateOfId[]> {
  return Promise.all(ids.map((id) => queue.getJobState(id)))
}

/** Does what an operator can do to a job that awaits a retry. */
export async function actOnRetry(
  nodes: FixtureEndpoints,
  action: 'retry' | 'give-up',
  { group, topic, offset }: { readonly group: string; readonly topic: string; readonly offset: number },
): Promise<void> {
  const response = await requestJson(nodes, `POST /api/v1/groups/${group}/jobs/${action}`, {
    topic,
    partition: 0,
    offset,
  })
  assert.deepEqual(response, { result: 'done' })
}
