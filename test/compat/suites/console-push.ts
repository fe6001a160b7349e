// The console's page of push endpoints, with a real `chronik push run`.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { PushReceiver } from '../../../harness/push-process.ts'
import { equal } from '../clients/host.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

export const pushTests = (bench: ConsoleFixture): readonly Test[] => [
  { name: 'push: the backlog and last error of each endpoint', run: () => endpointsShown(bench) },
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
  const pusher = receiver.startPusher(directory, cluster.bootstrap(), { down: { topic }, up: { topic } })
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
  try {
    await shows('1')
    await pusher.stop()
    await shows('none')
  } finally {
    await pusher.kill()
    rmSync(directory, { recursive: true, force: true })
  }
  await console.go('overview')
  // An endpoint without an error has no record.
  equal(console.complaints(/status of 404/), [], 'complaints of the page')
  for (const name of ['down', 'up']) await console.api(`/groups/push.${name}?consent=true`, 'DELETE')
}
