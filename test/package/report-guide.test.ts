// Runs the two programs of the guide on a report job, and uses their page as its table describes.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { HANG_MS } from '#foundation/env/node/testing/event-loop.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { Chronik } from '#node/server/chronik.ts'
import { ROOT } from '../../harness/paths.ts'
import { Program } from '../../harness/program.ts'
import { waitFor } from '../../harness/wait.ts'

test('the page orders, pauses and cancels reports, and a killed worker leaves one result', async (t) => {
  const config = { 'offsets.topic.num.partitions': '1', 'share.coordinator.state.topic.num.partitions': '1' }
  const node = await Chronik.start({ config })
  const programs: Program[] = []
  t.after(async () => {
    await Promise.all(programs.map((program) => program.stop('SIGKILL')))
    await node.stop()
  })
  const port = await freePorts(1)
  const library = pathToFileURL(path.join(ROOT, 'src/clients/queue/library.ts')).href
  const guide = readFileSync(path.join(ROOT, 'docs/guides/job-results.md'), 'utf8')
  const [workerCode, pageCode] = Array.from(guide.matchAll(/^```js\n([^]*?)^```/gm), ([, code]) =>
    code!.replaceAll('3000', `${port}`).replace('localhost:9092', node.bootstrap).replace('chronik/queue', library),
  )
  const start = (code: string): Program =>
    programs[programs.push(new Program(process.execPath, ['--input-type=module', '-e', code])) - 1]!
  const [worker, server] = [start(workerCode!), start(pageCode!)]
  await waitFor('the page', HANG_MS, () => server.output.includes('http://'))

  const get = async (url: string, method = 'GET'): Promise<string> =>
    (await fetch(`http://127.0.0.1:${port}${url}`, { method })).text()
  async function press(label: string): Promise<string> {
    const page = await get('/')
    return get(new RegExp(`formaction="([^"]*)">${label}<`).exec(page)?.[1] ?? assert.fail(page), 'POST')
  }
  const untilShown = (pattern: RegExp) => waitFor(`${pattern}`, HANG_MS, async () => pattern.test(await get('/')))
  const RUNNING = /12 months<\/a> active\s+<progress value="0\.\d/

  await press('Pause')
  await press('Yearly report')
  assert.match(await press('Urgent quarter'), /3 months<\/a> waiting[^]*12 months<\/a> waiting/)
  const [yearly, urgent] = [get('/result?id=0%3A0'), get('/result?id=0%3A1')]
  await press('Resume')
  assert.equal(await Promise.race([yearly, urgent]), '{"total":6}')
  await untilShown(RUNNING)
  await worker.stop('SIGKILL')
  start(workerCode!)
  assert.equal(await yearly, '{"total":78}')

  await get('/add?months=1200&priority=1', 'POST')
  const cancelled = get('/result?id=0%3A2')
  await untilShown(/1200 months<\/a> active/)
  assert.doesNotMatch(await press('Cancel'), /1200 months/)
  assert.match(await cancelled, /job 0:2/)
  // The worker has one slot, so this report runs only if the cancelled one has stopped.
  await press('Urgent quarter')
  assert.equal(await get('/result?id=0%3A3'), '{"total":6}')
  assert.equal((await get('/')).match(/completed/g)?.length, 3)
})
