// The console's page of push endpoints, with a real `chronik push run`.

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { ChronikServer } from '#commands/testbed/processes/server.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import type { QueueStatus } from '../../../console/api/types.ts'
import { CHRONIK } from '../../../harness/paths.ts'
import { PushReceiver } from '../../../harness/push-process.ts'
import { equal } from '../clients/host.ts'
import type { Test } from '../suite.ts'
import { createTopic } from './console-own-page.ts'
import type { ConsoleFixture } from './console.ts'

export const pushTests = (bench: ConsoleFixture): readonly Test[] => [
  { name: 'push: the backlog, last error and settings of each endpoint', run: () => endpointsShown(bench) },
  { name: 'push: restored records have waited at least since their restore', run: () => restoredBacklog(bench) },
]

async function endpointsShown({ console, cluster }: ConsoleFixture): Promise<void> {
  const topic = 'pushed'
  await console.go('push')
  await console.shows('There are no push endpoints')
  await console.api('/topics', 'POST', { name: topic, partitions: 1 })
  for (const value of ['1', '2', '3']) await console.api(`/topics/${topic}/records`, 'POST', { value })
  using receiver = await PushReceiver.start(({ url }, _body, response) => {
    response.writeHead(url === '/down' ? 503 : 204).end()
  })
  const directory = mkdtempSync(path.join(tmpdir(), 'chronik-console-push-'))
  const pusher = receiver.startPusher(directory, cluster.bootstrap(), { down: { topic, attempts: 9 }, up: { topic } })
  const shows = (processes: string): Promise<void> =>
    console.same(
      'the endpoints',
      async () =>
        (await console.rows('Push endpoints')).map((row) => [
          ...row.slice(0, 3),
          row[4]?.replace(/\d{4}-\d\d-\d\d .*$/, ''),
        ]),
      async () => [
        ['down', processes, '3', 'the endpoint responded with status 503'],
        ['up', processes, '0', 'no error reported'],
      ],
    )
  const showsAttempts = async (wanted: string): Promise<void> => {
    await console.go(`queues/${topic}?group=push.down`)
    const seen = async () => (await console.rows('Settings'))[0]
    await console.same('the attempts', seen, async () => ['attempts', wanted, 'the endpoint', 'attempts'])
    const command = `queue describe ${topic} --group push.down --json --bootstrap ${cluster.bootstrap()}`
    const printed = JSON.parse((await runOrThrow(CHRONIK, command.split(' '))).stdout.toString()) as QueueStatus
    equal(printed.settings[0]!.value, wanted, "the command line's attempts")
    await console.go('push')
  }
  try {
    await shows('1')
    await showsAttempts('9')
    await pusher.stop()
    await shows('none')
    await showsAttempts('unknown')
  } finally {
    await pusher.kill()
    rmSync(directory, { recursive: true, force: true })
  }
  await console.go('overview')
  // An endpoint without an error has no record.
  equal(console.complaints(/status of 404/), [], 'complaints of the page')
  for (const name of ['down', 'up']) await console.api(`/groups/push.${name}?consent=true`, 'DELETE')
}

/** It has a node of its own, so that the backup is small. */
async function restoredBacklog({ open, directory }: ConsoleFixture): Promise<void> {
  const [home, store] = [path.join(directory, 'restoring'), path.join(directory, 'backups')]
  mkdirSync(store)
  const port = await freePorts(2)
  const server = new ChronikServer({ directory: home, port })
  await server.start()
  try {
    const console = await open(port + 1)
    const environment = { CHRONIK_BOOTSTRAP: server.bootstrap, CHRONIK_CLUSTER_HTTP: console.origin }
    const chronik = (line: string) => runOrThrow(CHRONIK, line.split(' '), { env: environment })
    await createTopic(console, 'orders', ['1', '2'])
    await chronik(`backup --store ${store} --once --without-credentials`)
    await chronik(`restore --store ${store} --topic orders --rename orders=restored`)
    for (const topic of ['orders', 'restored'])
      await chronik(`group reset-offsets push.${topic} --share --topic ${topic} --to-earliest --execute`)
    await console.go('push')
    await console.same(
      'the lag in time',
      async () => (await console.rows('Push endpoints')).map((row) => row[3]?.replace(/\d+/, 'N')),
      async () => ['N s', 'at least N s'],
    )
    equal(console.complaints(/status of 404/), [], 'complaints of the page')
    await console.page.close()
  } finally {
    await server.stop()
  }
}
