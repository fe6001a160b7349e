// Measures the status, what-if, top and the console on a made-up cluster of many shards, one machine of which is down.
//   npm run build; node bench/many-shards.ts [--machines 16] [--shards 16] [--partitions 50000] [--pictures DIRECTORY]
// The times are CPU time of the node that answers, without what the other nodes spend on their reports.

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { sleep } from '#commands/testbed/processes/process.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { API_PATH } from '#node/admin/api-path.ts'
import { FakeMachines } from '#node/admin/testing/fake-machines.ts'
import { openBrowser, openPage } from '../harness/browser.ts'
import { parseProgramArguments } from '../harness/command-line.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    machines: { type: 'string', default: '16' },
    shards: { type: 'string', default: '16' },
    partitions: { type: 'string', default: '50000' },
    pictures: { type: 'string' },
  },
})

const ROUNDS = 5
const WATCHED_SECONDS = 15
const CONSOLE_DIRECTORY = path.join(import.meta.dirname, '../dist/console')

const cluster = new FakeMachines(nodeEnv(), { machines: Number(options.machines), shards: Number(options.shards) })
for (const { nodeId } of cluster.nodes) {
  for (let i = 0; i < 1_000; i++) cluster.logOf(nodeId).info(`an earlier event, number ${i}`)
}
cluster.kill(cluster.shardsOf(3))
for (let i = 0; i < 10; i++) cluster.addSpreadTopic(`topic-${i}`, Number(options.partitions) / 10)
const files = readdirSync(CONSOLE_DIRECTORY).map(
  (name) => [name, readFileSync(path.join(CONSOLE_DIRECTORY, name))] as const,
)
const listener = await cluster.serve(new Map(files))
const origin = `http://127.0.0.1:${listener.address.port}`

async function cpuMsOf(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
}

for (const route of [
  '/cluster',
  '/cluster/what-if?nodes=1&machine=true',
  '/cluster/top',
  '/stats',
  '/events?limit=2000',
]) {
  const times: number[] = []
  let bytes = 0
  for (let round = 0; round < ROUNDS; round++) {
    const get = async (): Promise<void> => {
      const response = await fetch(`${origin}${API_PATH}${route}`)
      if (!response.ok) throw new Error(`${route}: ${await response.text()}`)
      bytes = (await response.arrayBuffer()).byteLength
    }
    times.push(await cpuMsOf(get))
  }
  const median = times.sort((a, b) => a - b)[ROUNDS >> 1]!
  console.log(`${route.padEnd(40)}${median.toFixed(0).padStart(5)} ms${(bytes / 1000).toFixed(0).padStart(7)} kB`)
}

const browser = await openBrowser()
try {
  const { page, complaints } = await openPage(browser)
  const session = await page.context().newCDPSession(page)
  await session.send('Performance.enable', { timeDomain: 'threadTicks' })
  const pageMs = async (): Promise<number> =>
    1000 * (await session.send('Performance.getMetrics')).metrics.find(({ name }) => name === 'TaskDuration')!.value
  const picture = async (name: string): Promise<void> => {
    if (options.pictures !== undefined)
      await page.screenshot({ path: path.join(options.pictures, `${name}.png`), fullPage: true })
  }
  await page.route('**/groups?*', (route) =>
    route.fulfill({ json: { groups: [], next: null, total: 0, complete: true } }),
  )
  await page.goto(origin)
  await page.getByText('node is down').first().waitFor({ timeout: 60_000 })
  const loadedMs = await pageMs()
  console.log(`the console loads with ${loadedMs.toFixed(0)} ms of the page's CPU time`)
  const nodeMs = await cpuMsOf(() => sleep(1000 * WATCHED_SECONDS))
  const percent = (ms: number): string => `${(ms / WATCHED_SECONDS / 10).toFixed(1)}%`
  console.log(
    `while it is open, the page takes ${percent((await pageMs()) - loadedMs)} of a core, and the node ${percent(nodeMs)}`,
  )
  await picture('machines')
  await page.getByRole('button', { name: /^Show .* of machine 2$/ }).click()
  await page.getByRole('region', { name: 'Shards of machine 2' }).waitFor()
  await picture('shards')
  await page.goto(`${origin}/#/top`)
  await page.getByText('Busiest shard').waitFor()
  await picture('traffic')
  console.log(complaints.join('\n'))
} finally {
  await browser.close()
  await listener.close()
}
