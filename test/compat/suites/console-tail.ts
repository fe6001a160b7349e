// Tests tails with Chromium's own EventSource, in a page of another origin.

import { once } from 'node:events'
import { createServer } from 'node:http'
import { sleep } from '#commands/testbed/processes/process.ts'
import type { RecordPage } from '../../../console/api/types.ts'
import { waitFor } from '../../../harness/wait.ts'
import { equal } from '../clients/host.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

const WAIT_MS_MAX = 60_000

const PAGE = `<!doctype html><link rel="icon" href="data:,"><script>
  const tails = {}
  function follow(name, url) {
    const tail = (tails[name] = { source: new EventSource(url), records: [], gaps: 0, readies: 0 })
    tail.source.onmessage = ({ data }) => {
      const { partition, offset, value } = JSON.parse(data)
      tail.records.push([partition, offset + ' ' + value.text])
    }
    tail.source.addEventListener('gaps', () => tail.gaps++)
    tail.source.addEventListener('ready', () => tail.readies++)
  }
</script>`

export function tailTests(bench: ConsoleFixture): readonly Test[] {
  return [
    {
      name: 'EventSource gets every record once through a rolling restart and added partitions',
      run: () => rollingRestart(bench),
    },
  ]
}

async function rollingRestart({ cluster, console, open, foreignPagePort }: ConsoleFixture): Promise<void> {
  const site = createServer((_request, response) => response.writeHead(200, { 'content-type': 'text/html' }).end(PAGE))
  await once(site.listen(foreignPagePort, '127.0.0.1'), 'listening')
  const { page } = await open(foreignPagePort)
  const urlOf = (id: number, target: string): string =>
    `http://127.0.0.1:${cluster.httpPort(id)}/api/v1/topics/${target}`
  /** Records that get no response may be stored all the same, so the tails are compared with the log. */
  const post = (id: number, target: string, body: unknown): Promise<boolean> =>
    fetch(urlOf(id, target), {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    }).then(
      ({ ok }) => ok,
      () => false,
    )
  const finished = new AbortController()
  let posting = Promise.resolve()
  try {
    // The shared page would move to another node.
    await console.page.goto('about:blank')
    for (const name of ['rolling', 'quiet']) await console.api('/topics', 'POST', { name, partitions: 2 })
    for (const id of cluster.ids) await page.evaluate(`follow(${id}, '${urlOf(id, 'rolling/events')}')`)
    await page.evaluate(`follow('quiet', '${urlOf(1, 'quiet/events')}')`)
    const allReady = (times: number) => () =>
      page.evaluate<boolean>(`Object.values(tails).every((tail) => tail.readies >= ${times})`)
    await waitFor('the tails to be ready', WAIT_MS_MAX, allReady(1))
    posting = (async () => {
      for (let n = 0; !finished.signal.aborted; await sleep(20)) {
        const records = Array.from({ length: 10 }, () => ({ key: String(n), value: String(n++) }))
        await post(cluster.up[n % cluster.up.length]!, 'rolling/records/batch', { records })
      }
    })()
    for (const id of cluster.ids) {
      const other = (id % cluster.ids.length) + 1
      await cluster.stop(id)
      await waitFor('an added partition', WAIT_MS_MAX, async () => {
        await post(other, 'rolling/partitions', { total: 2 + id })
        return ((await (await fetch(urlOf(other, 'rolling'))).json()) as { partitions: number }).partitions === 2 + id
      })
      // The tail of this topic has seen no record, and its node is down.
      if (id === 1)
        equal(await post(other, 'quiet/records', { value: 'meanwhile' }), true, 'a record for the quiet topic')
      await cluster.start(id)
      await waitFor(
        `node ${id} to be ready`,
        WAIT_MS_MAX,
        async () => (await fetch(new URL('/readyz', urlOf(id, '')))).ok,
      )
    }
    await waitFor('the tails to reconnect', WAIT_MS_MAX, allReady(2))
    await sleep(1000)
    finished.abort()
    await posting
    for (const [topic, names] of [
      ['rolling', cluster.ids],
      ['quiet', ['quiet']],
    ] as const) {
      const stored: [number, string][] = []
      for (let start = 'offset=0', isAtEnd = false; !isAtEnd;) {
        const { records, next, atEnd } = await console.api<RecordPage>(`/topics/${topic}/records?limit=500&${start}`)
        for (const { partition, offset, value } of records)
          stored.push([partition, `${offset} ${(value as { text: string }).text}`])
        ;[start, isAtEnd] = [`from=${next}`, atEnd]
      }
      equal(new Set(stored.map(([partition]) => partition)).size, topic === 'quiet' ? 1 : 5, 'partitions with records')
      for (const name of names) {
        const tail = `tails['${name}']`
        await waitFor(`the records of ${tail}`, WAIT_MS_MAX, () =>
          page.evaluate<boolean>(`${tail}.records.length >= ${stored.length}`),
        )
        const got = await page.evaluate<[number, string][]>(`${tail}.records`)
        // The sort is stable, so it keeps the order of arrival within each partition.
        equal(
          got.toSorted(([a], [b]) => a - b),
          stored.toSorted(([a], [b]) => a - b),
          `the records of ${tail}`,
        )
        equal(
          await page.evaluate(`[${tail}.gaps, ${tail}.source.readyState]`),
          [0, 1],
          `the gaps and the state of ${tail}`,
        )
      }
    }
  } finally {
    finished.abort()
    await posting
    await page.close()
    await console.go('')
    site.close()
  }
}
