// `chronik push run` on three nodes, while it and the nodes are killed. The Standard Webhooks library verifies every request.

import path from 'node:path'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { addressesOf } from '#commands/testbed/clients/addresses.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { PushReceiver } from '../../../harness/push-process.ts'
import { waitFor } from '../../../harness/wait.ts'
import { equal } from '../clients/host.ts'
import type { Suite, SuiteContext } from '../suite.ts'
import { loadSenders } from '../webhooks/senders.ts'

const [RECORDS, KEYS, KILLS] = [3500, 20, 6]
/** The first attempt of every such record fails. */
const FAILS_EVERY = 50
const WAIT_MS_MAX = 120_000

export const pushSuite: Suite = {
  name: 'push',
  needs: [],
  tests: (context) =>
    Promise.resolve(
      context.server.kind === 'chronik'
        ? [
            {
              name: "every record arrives, in its key's order, with one id",
              run: () => pushThroughKills(context),
              timeoutMs: 600_000,
            },
          ]
        : [],
    ),
}

async function pushThroughKills(context: SuiteContext): Promise<void> {
  const { verifyStandard } = await loadSenders()
  const directory = path.join(context.directory, 'push')
  const nodes = new ClusterProcesses({ directory, nodes: 3, portBase: await context.freePorts(PORTS_PER_CLUSTER) })
  const client = new Cluster(nodeEnv(), { bootstrap: addressesOf(nodes.bootstrap()) })
  const [ids, accepted, problems] = [new Map<number, unknown>(), new Set<number>(), [] as string[]]
  using receiver = await PushReceiver.start(({ headers }, body, response) => {
    try {
      verifyStandard(receiver.secret, body, headers)
    } catch (error) {
      problems.push(`${body}: ${String(error)}`)
    }
    const { index } = JSON.parse(body) as { index: number }
    const isFirst = !ids.has(index)
    if (ids.getOrInsert(index, headers['webhook-id']) !== headers['webhook-id']) problems.push(`${index} has two ids`)
    if (index >= KEYS && !accepted.has(index - KEYS)) problems.push(`${index} came before its predecessor`)
    const fails = isFirst && index % FAILS_EVERY === 0
    if (!fails) accepted.add(index)
    setTimeout(() => response.writeHead(fails ? 503 : 204).end(), 10)
  })
  const startPusher = () =>
    receiver.startPusher(directory, nodes.bootstrap(), { billing: { topic: 'orders', backoff: '50ms' } })
  await nodes.open()
  let pusher = startPusher()
  try {
    const configs = { 'chronik.queue.enable': 'true', 'chronik.share.ordering': 'key' }
    await createTopic(client, { name: 'orders', partitions: 1, replicationFactor: 3, configs })
    const records = Array.from({ length: RECORDS }, (_, index) => ({
      topic: 'orders',
      key: Buffer.from(String(index % KEYS)),
      value: Buffer.from(JSON.stringify({ index, city: 'São Paulo' })),
    }))
    equal(
      (await new Producer(client).sendAll(records)).filter((outcome) => outcome instanceof Error).length,
      0,
      'the refusals',
    )
    const untilAccepted = (count: number) => waitFor(`${count} records`, WAIT_MS_MAX, () => accepted.size >= count)
    for (let kill = 1; kill <= KILLS; kill++) {
      await untilAccepted((kill * RECORDS) / (KILLS + 1))
      if (kill % 2 === 0) await nodes.kill(kill / 2).then(() => nodes.start(kill / 2))
      else pusher = await pusher.kill().then(startPusher)
    }
    await untilAccepted(RECORDS)
    equal(problems.slice(0, 5), [], 'the problems')
    equal(new Set(ids.values()).size, RECORDS, 'the distinct ids')
    await pusher.says(/pushing to/)
    equal((await pusher.stop()).code, 0, 'the exit code after SIGTERM')
  } finally {
    await pusher.kill()
    client.close()
    await nodes.close()
  }
}
