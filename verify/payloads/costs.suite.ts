// Several senders at once give a real node the costliest payloads within its limits. It must stay within the memory
// budget of a 512 MiB machine, and keep answering the producer of another topic.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import http, { type IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { test, type TestContext } from 'node:test'
import { sleep } from '#commands/testbed/processes/process.ts'
import { ChronikServer } from '#commands/testbed/processes/server.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { batchOf, produce } from '#kafka/broker/testing/requests.ts'
import { buildPackage } from '../../harness/built-library.ts'
import { sampleProcess } from '../../harness/process-sample.ts'
import { waitFor } from '../../harness/wait.ts'
import { type Batch, CHECKED_LOADS, GITHUB_SECRET, LOADS, type Post, SCHEMAS } from './loads.ts'

const BUDGET_MIB = 384
const P99_MS_MAX = 100
/** The event loop reads each of a batch's 170,000 records there, up to four times. */
const CHECKED_P99_MS_MAX = 500
const SENDERS = 4
const PROBE_INTERVAL_MS = 20
const RETRY_MS = 500
const WAIT_MS_MAX = 120_000
const { network } = nodeEnv()
const mibOf = (megabytes: number): number => Math.ceil(megabytes / 1.024)

async function startNode(t: TestContext): Promise<ChronikServer> {
  const directory = mkdtempSync(path.join(tmpdir(), 'chronik-payload-costs-'))
  const settings = ['--set', `chronik.memory.bytes=${BUDGET_MIB * 2 ** 20}`]
  const node = new ChronikServer({ directory, port: await freePorts(2), settings })
  t.after(async () => {
    await node.stop()
    rmSync(directory, { recursive: true, force: true })
  })
  await node.start()
  const call = async (route: string, body: object): Promise<void> => {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
    const response = await fetch(`http://127.0.0.1:${node.port + 1}${route}`, request)
    assert.ok(response.ok, `${route}: ${await response.text()}`)
  }
  // Snappy and LZ4 can't bring 63 MiB below the default size of a batch.
  const createTopic = (name: string, configs: object = {}) =>
    call('/api/v1/topics', { name, partitions: 1, configs: { 'max.message.bytes': String(26 * 2 ** 20), ...configs } })
  const checkedBy = (subject: string) => ({
    'chronik.value.payload.validation': 'reject',
    'chronik.value.schema.subject': `${subject}-value`,
  })
  for (const [name, schema] of Object.entries(SCHEMAS)) {
    await call(`/schema-registry/subjects/${name}-value/versions`, schema)
    await createTopic(name, checkedBy(name))
  }
  for (const name of ['plain', 'github']) await createTopic(name)
  const defaultSize = { 'max.message.bytes': '1048588' }
  await createTopic('queue', { ...defaultSize, 'chronik.queue.enable': 'true' })
  await call('/schema-registry/subjects/ids-value/versions', SCHEMAS.json)
  await createTopic('ids', { ...defaultSize, 'confluent.value.schema.validation': 'true' })
  for (const name of ['other', 'checked-github']) await createTopic(name, checkedBy('json'))
  for (const topic of ['github', 'checked-github']) {
    await call('/api/v1/cluster/webhooks/set', { topic, scheme: 'github', secret: GITHUB_SECRET })
  }
  return node
}

/** `fetch` would copy the body, and this process's probes would wait for that. */
function post(port: number, { topic, headers, body }: Post): Promise<IncomingMessage> {
  const target = { host: '127.0.0.1', port, path: `/api/v1/topics/${topic}/events`, method: 'POST', headers }
  return new Promise((resolve, reject) => void http.request(target, resolve).on('error', reject).end(body))
}

/** Retries as a client does, until the outcome is final. */
async function send(port: number, client: RawClient, load: Batch | Post): Promise<void> {
  const attempt = async (): Promise<boolean> => {
    if ('bytes' in load) {
      const { errorCode, errorMessage } = await produce(client, load.topic, load.bytes, { timeoutMs: 30_000 })
      if (errorCode === ErrorCode.NOT_ENOUGH_REPLICAS) return false
      assert.equal(errorCode, load.expected, errorMessage ?? 'the batch was accepted')
      return true
    }
    const response = await post(port + 1, load).catch((error: NodeJS.ErrnoException) => {
      // A node that has no memory for the body responds and closes the connection while the body is being sent.
      if (['EPIPE', 'ECONNRESET'].includes(error.code!)) return undefined
      throw error
    })
    if (response === undefined) return false
    const body = await text(response)
    if (response.statusCode === 503) return false
    assert.equal(response.statusCode, load.expected, body.slice(0, 500))
    return true
  }
  await waitFor(
    `a final response from ${load.topic}`,
    WAIT_MS_MAX,
    async () => (await attempt()) || sleep(RETRY_MS).then(() => false),
  )
}

/** Sends at a fixed rate, so that a stall counts for every record that it delays. Returns the sorted latencies. */
async function probeUntil(client: RawClient, ended: AbortSignal): Promise<number[]> {
  const probes: Promise<number>[] = []
  for (; !ended.aborted; await sleep(PROBE_INTERVAL_MS)) {
    const startMs = performance.now()
    const response = produce(client, 'other', batchOf(['[]']))
    probes.push(response.then(({ errorCode }) => (errorCode === 0 ? performance.now() - startMs : Infinity)))
  }
  return (await Promise.all(probes)).toSorted((a, b) => a - b)
}

// A node that runs the sources has a larger heap, and so longer pauses.
await buildPackage()

for (const [name, build] of Object.entries({ ...LOADS, ...CHECKED_LOADS })) {
  test(name, async (t) => {
    const loads = build()
    const { port, pid } = await startNode(t)
    const connect = async (clientId: string): Promise<RawClient> => {
      const client = await RawClient.connect(network, port, { clientId })
      t.after(() => client.close())
      return client
    }
    const prober = await connect('other')
    await send(port, prober, { topic: 'other', bytes: batchOf(['[]']), expected: ErrorCode.NONE })
    const idleMib = mibOf(sampleProcess(pid!).residentMegabytes)
    const ended = new AbortController()
    const probing = probeUntil(prober, ended.signal)
    const senders = Array.from({ length: SENDERS }, async (_, sender) => {
      const client = await connect(`sender ${sender}`)
      for (let i = 0; i < Math.max(2, loads.length); i++) await send(port, client, loads[(sender + i) % loads.length]!)
    })
    await Promise.all(senders).finally(() => ended.abort())
    const latencies = await probing
    const p99Ms = latencies[Math.floor(0.99 * latencies.length)]!
    const peakMib = mibOf(sampleProcess(pid!).peakMegabytes)
    t.diagnostic(
      `peak ${peakMib} MiB, from ${idleMib}; p99 ${p99Ms.toFixed(0)} ms of ${latencies.length} other records`,
    )
    assert.ok(peakMib <= BUDGET_MIB, 'the node exceeded its budget')
    assert.ok(p99Ms < (name in CHECKED_LOADS ? CHECKED_P99_MS_MAX : P99_MS_MAX), 'another topic was delayed')
  })
}
