// Measures `chronik push run` on one node: its rate beside a bare `node:http` client, and what sick endpoints cost the others.
//   npm run build; node bench/push.ts [--records 100000] [--endpoints 200] [--seconds 10] [--only rate|isolation]

import assert from 'node:assert/strict'
import path from 'node:path'
import { Producer } from '#clients/client/producer/producer.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { Program } from '../harness/program.ts'
import { PushReceiver } from '../harness/push-process.ts'
import { waitFor } from '../harness/wait.ts'
import { median } from './figures.ts'
import { benchEventOf } from './interfaces/events.ts'
import { InterfaceRig } from './interfaces/rig.ts'
import { formatMachineStatus } from './machine.ts'
import { withCluster } from './measured-node.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    records: { type: 'string', default: '100000' },
    endpoints: { type: 'string', default: '200' },
    seconds: { type: 'string', default: '10' },
    only: { type: 'string' },
  },
})
const [ROUNDS, CONCURRENCY, WAIT_MS_MAX] = [3, 64, 300_000]
/** Of each endpoint: the records a second while latency is measured, and those of the backlog. */
const [STEADY_RATE, BACKLOG] = [5, 200]
const BARE_CLIENT = `
  const { Agent, request } = require('node:http')
  const [url, count, body] = process.argv.slice(1)
  const agent = new Agent({ keepAlive: true })
  let left = Number(count)
  const post = () => left-- > 0 && request(url, { method: 'POST', agent }, (response) => response.resume().on('end', post)).end(body)
  for (let i = 0; i < ${CONCURRENCY}; i++) post()`

/** The requests a second, between the first and the last that the receiver gets. */
async function rateOf(records: number, start: (receiver: PushReceiver) => Program): Promise<number> {
  let [count, firstMs, lastMs] = [0, 0, 0]
  using receiver = await PushReceiver.start((_request, _body, response) => {
    lastMs = performance.now()
    if (count++ === 0) firstMs = lastMs
    response.writeHead(204).end()
  })
  const sender = start(receiver)
  await waitFor('all requests', WAIT_MS_MAX, () => count >= records).finally(() => sender.stop())
  assert.equal(count, records)
  return (1000 * records) / (lastMs - firstMs)
}

async function compareRates(rig: InterfaceRig): Promise<void> {
  const records = Number(options.records)
  const topic = await rig.eventsTopic(records)
  const bareArguments = [String(records), JSON.stringify(benchEventOf(0))]
  const [pushed, bare]: [number[], number[]] = [[], []]
  for (let round = 0; round < ROUNDS; round++) {
    const endpoints = { [`round${round}`]: { topic, concurrency: CONCURRENCY } }
    pushed.push(
      await rateOf(records, (receiver) => receiver.startPusher(rig.directory, rig.server.bootstrap, endpoints)),
    )
    bare.push(
      await rateOf(
        records,
        ({ origin }) => new Program(process.execPath, ['-e', BARE_CLIENT, origin, ...bareArguments]),
      ),
    )
  }
  const [ours, theirs] = [median(pushed), median(bare)]
  console.log(
    `one endpoint: ${ours.toFixed(0)} a second, a bare client ${theirs.toFixed(0)}, ratio ${(ours / theirs).toFixed(2)}`,
  )
}

/** With `isSick`, a tenth of the endpoints hang and another tenth fail. Only the other four fifths are measured. */
async function measureEndpoints(rig: InterfaceRig, isSick: boolean): Promise<void> {
  const topic = isSick ? 'sick' : 'healthy'
  const names = Array.from({ length: Number(options.endpoints) }, (_, i) => `${topic}${i}`)
  const measured = names.filter((name) => !/[01]$/.test(name)).length
  let latencies: number[] = []
  using receiver = await PushReceiver.start(({ url = '' }, body, response) => {
    if (!/[01]$/.test(url)) latencies.push(performance.now() - (JSON.parse(body) as { atMs: number }).atMs)
    if (!isSick || !url.endsWith('0')) response.writeHead(isSick && url.endsWith('1') ? 500 : 204).end()
  })
  await rig.api('POST', '/topics', { name: topic, partitions: 1, configs: { 'chronik.queue.enable': 'true' } })
  const endpoints = Object.fromEntries(names.map((name) => [name, { topic }]))
  const pusher = receiver.startPusher(path.join(rig.directory, topic), rig.server.bootstrap, endpoints)
  await withCluster(rig.server.port, async (cluster) => {
    const producer = new Producer(cluster, { lingerMs: 0 })
    /** Returns the seconds until the measured endpoints have all records. */
    const produce = async (records: number, gapMs: number): Promise<number> => {
      const startMs = performance.now()
      latencies = []
      const sent = []
      for (let i = 0; i < records; i++) {
        sent.push(producer.send({ topic, key: null, value: Buffer.from(JSON.stringify({ atMs: performance.now() })) }))
        if (gapMs > 0) await sleep(gapMs)
      }
      await Promise.all(sent)
      await waitFor('all requests', WAIT_MS_MAX, () => latencies.length >= records * measured)
      return (performance.now() - startMs) / 1000
    }
    await produce(BACKLOG, 0)
    const rate = (BACKLOG * measured) / (await produce(BACKLOG, 0))
    await sleep(3000)
    await produce(STEADY_RATE * Number(options.seconds), 1000 / STEADY_RATE)
    const [p50, p99] = [0.5, 0.99].map((share) =>
      latencies.toSorted((a, b) => a - b)[Math.floor(share * latencies.length)]!.toFixed(0),
    )
    console.log(
      `${names.length} endpoints, ${topic}: a backlog at ${rate.toFixed(0)} a second; steady p50 ${p50} ms, p99 ${p99} ms`,
    )
  }).finally(() => pusher.kill())
}

await using rig = await InterfaceRig.start(undefined)
console.log(formatMachineStatus())
if (options.only !== 'isolation') await compareRates(rig)
if (options.only !== 'rate') for (const isSick of [false, true]) await measureEndpoints(rig, isSick)
