// Runs runaway queries over HTTP on three real nodes, beside a steady producer. The brokers must not notice them, and no engine
// process may outlive its caller or its node.

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { getPriority, tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { listLiveFiles } from '../../harness/live-files.ts'
import { reportNotRunnable } from '../../harness/not-runnable.ts'
import { waitFor } from '../../harness/wait.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'

if (process.platform !== 'linux') process.exit(reportNotRunnable('it reads /proc, which only Linux has'))

const MIB = 1024 * 1024
const TIMEOUT_MS = 8000
const PROCESS_MEMORY_BYTES = 768 * MIB
/** The producer writes less than 1 MiB. A sort that spilled would write hundreds. */
const GROWTH_BYTES_MAX = 8 * MIB
const RECORDS = 50_000

const ENDLESS = 'SELECT count(*) FROM range(1000000000000000) WHERE hash(range) = 1'

type Runaway = readonly [what: string, sql: string, outcome: string]

/** Only the time limit ends these. */
const ENDLESS_RUNAWAYS: readonly Runaway[] = [
  ['an endless loop', ENDLESS, 'time'],
  ['one slow function call', "SELECT levenshtein(repeat('a', 900000), repeat('b', 900000))", 'time'],
  ['a cross join of a topic', 'SELECT sum(hash(a.n, b.n, c.n)) FROM big a, big b, big c', 'time'],
]

/** Another limit must end these. Engines have a low priority, so their node has a time limit that a busy machine does not reach. */
const GREEDY_RUNAWAYS: readonly Runaway[] = [
  [
    'a sort that would spill',
    'SELECT md5(range::TEXT) AS m FROM range(1000000000) ORDER BY m OFFSET 999999999',
    'memory',
  ],
  ["a string beyond DuckDB's accounting", "SELECT length(upper(repeat('x', 2000000000)))", 'memory'],
  ['a huge cell', "SELECT repeat('x', 40000000)", 'result'],
  ['the largest rows', 'SELECT repeat(chr(1), 690000) || range FROM range(20)', 'result'],
  ['a huge result', "SELECT repeat('x', 5000) || range FROM range(1000000000)", 'result'],
  ['the largest result', "SELECT repeat('x', 1600) || range FROM range(1000000000)", 'rows'],
]
const GREEDY_NODE = 3
const GREEDY_TIMEOUT_MS = 240_000

const env = nodeEnv()
const directory = mkdtempSync(join(tmpdir(), 'chronik-runaway-'))
const nodes = new ClusterProcesses({
  directory,
  nodes: 3,
  portBase: await freePorts(PORTS_PER_CLUSTER),
  settings: ['--set', 'chronik.sql.enable=true'],
})
for (const id of nodes.ids) {
  nodes.configure(id, ['--set', `chronik.sql.timeout.ms=${id === GREEDY_NODE ? GREEDY_TIMEOUT_MS : TIMEOUT_MS}`])
}
const client = new Cluster(env, { bootstrap: [...nodes.kafka.values()] })

before(async () => {
  await nodes.open()
  const api = new ApiCaller(nodes.http.get(1))
  for (const name of ['steady', 'big']) {
    await api.call('createTopic', { body: { name, partitions: 6, replicationFactor: 3 } })
  }
  const producer = new Producer(client)
  const valueOf = (n: number) => Buffer.from(JSON.stringify({ n, text: 'x'.repeat(200) }))
  await Promise.all(
    Array.from({ length: RECORDS }, (_, n) => producer.send({ topic: 'big', key: null, value: valueOf(n) })),
  )
  await Promise.all(
    [0, 1, 2, 3, 4, 5].map((partition) => producer.send({ topic: 'steady', partition, key: null, value: valueOf(0) })),
  )
  await producer.close()
})

after(async () => {
  client.close()
  await nodes.close()
  rmSync(directory, { recursive: true })
})

/** Returns the exceeded limit, or any other response as it came. */
async function outcomeOf(id: number, query: string, signal?: AbortSignal): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${nodes.httpPort(id)}/api/v1/sql`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ query }),
    signal: signal ?? null,
  })
  const text = await response.text()
  const { error } = JSON.parse(text) as { error?: { limit?: string } }
  return error?.limit ?? text.slice(0, 1000)
}

/** Returns '' if the process has ended. */
function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8')
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return ''
    throw error
  }
}

const procNumber = (pid: number, file: string, field: string): number =>
  Number(RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(procFile(pid, file))?.[1] ?? 0)

const isAlive = (pid: number): boolean => /^State:\s+[^Z\s]/m.test(procFile(pid, 'status'))

function enginesOf(id: number): number[] {
  const pid = nodes.pidOf(id)!
  return procFile(pid, `task/${pid}/children`).split(' ').filter(Boolean).map(Number)
}

/** Without the journal, which changes to larger files for a while after the first burst of records. */
function dataBytesOf(id: number): number {
  const names = listLiveFiles(nodes.dataOf(id)).filter((name) => !name.startsWith('journal/'))
  return names.reduce(
    (sum, name) => sum + (statSync(join(nodes.dataOf(id), name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  )
}

/** The lines of all nodes' metrics that count elections. */
async function electionCounts(): Promise<string[][]> {
  const pages = nodes.ids.map(async (id) => (await fetch(`http://127.0.0.1:${nodes.httpPort(id)}/metrics`)).text())
  return (await Promise.all(pages)).map((page) => page.match(/^chronik_(elections|leader_changes)_total.*/gm) ?? [])
}

/** Produces 100 records a second until the returned function is called, which reports on them. */
function produceSteadily(): () => Promise<{ failures: string[]; latenciesMs: number[] }> {
  const producer = new Producer(client, { lingerMs: 0, deliveryTimeoutMs: 5000, requestTimeoutMs: 5000 })
  const [failures, latenciesMs] = [[] as string[], [] as number[]]
  const firstMs = performance.now()
  let sent = 0
  const timer = setInterval(() => {
    const startMs = performance.now()
    producer.send({ topic: 'steady', partition: sent++ % 6, key: null, value: Buffer.from('{}') }).then(
      () => latenciesMs.push(performance.now() - startMs),
      (error: unknown) => failures.push(`sent at ${Math.round(startMs - firstMs)} ms: ${String(error)}`),
    )
  }, 10)
  return async () => {
    clearInterval(timer)
    await producer.close()
    return { failures, latenciesMs: latenciesMs.toSorted((a, b) => a - b) }
  }
}

/** Samples the engine processes and the data directories until the returned function is called, which returns the peaks. */
function watchResources() {
  const startBytes = nodes.ids.map(dataBytesOf)
  const seen = { engines: new Set<number>(), engineBytes: 0, writtenBytes: 0, growthBytes: 0 }
  const timer = setInterval(() => {
    for (const pid of nodes.ids.flatMap(enginesOf)) {
      seen.engines.add(pid)
      seen.engineBytes = Math.max(seen.engineBytes, 1024 * procNumber(pid, 'status', 'RssAnon'))
      seen.writtenBytes = Math.max(seen.writtenBytes, procNumber(pid, 'io', 'write_bytes'))
    }
    seen.growthBytes = Math.max(seen.growthBytes, ...nodes.ids.map((id, i) => dataBytesOf(id) - startBytes[i]!))
  }, 250)
  return () => {
    clearInterval(timer)
    return seen
  }
}

test('runaway queries on every node cause no election, no failed produce and no write to disk', async (t) => {
  const electionsBefore = await electionCounts()
  assert.ok(electionsBefore.flat().length > 0)
  const [stopProducing, stopWatching] = [produceSteadily(), watchResources()]
  const unexpected: string[] = []
  const run = async (id: number, [what, sql, expected]: Runaway): Promise<void> => {
    const startMs = performance.now()
    const outcome = await outcomeOf(id, sql).catch(String)
    t.diagnostic(`node ${id}, ${what}: ${outcome} after ${Math.round(performance.now() - startMs)} ms`)
    if (outcome !== expected) unexpected.push(`${what}: ${outcome}`)
  }
  const greedy = { isDone: false }
  const runAll = async (id: number): Promise<void> => {
    if (id === GREEDY_NODE) {
      for (const runaway of GREEDY_RUNAWAYS) await run(id, runaway)
      greedy.isDone = true
      return
    }
    const { length } = ENDLESS_RUNAWAYS
    for (let i = 0; i < length || !greedy.isDone; i++) await run(id, ENDLESS_RUNAWAYS[(id + i) % length]!)
  }
  await Promise.all(nodes.ids.map(runAll))
  const { engines, engineBytes, writtenBytes, growthBytes } = stopWatching()
  const { failures, latenciesMs } = await stopProducing()
  const at = (share: number): number => Math.round(latenciesMs[Math.floor(share * (latenciesMs.length - 1))] ?? NaN)
  t.diagnostic(`${latenciesMs.length} records produced: p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, max ${at(1)} ms`)
  t.diagnostic(`largest engine: ${Math.round(engineBytes / MIB)} MiB; data grew by ${growthBytes} bytes`)

  assert.deepEqual(failures, [])
  assert.ok(latenciesMs.length > 1000 && engines.size >= 9)
  assert.deepEqual(await electionCounts(), electionsBefore)
  assert.deepEqual(unexpected, [])
  assert.ok(growthBytes < GROWTH_BYTES_MAX, `${growthBytes} bytes`)
  // A process that only reads is still charged for a few pages of file system metadata, such as access times.
  assert.ok(writtenBytes < MIB, `${writtenBytes} bytes`)
  assert.ok(engineBytes <= PROCESS_MEMORY_BYTES, `${engineBytes} bytes`)
  assert.deepEqual([...engines].filter(isAlive), [])
})

test('rows of the largest size that can be configured fit in the default memory', async () => {
  const configs = [`chronik.sql.timeout.ms=${GREEDY_TIMEOUT_MS}`, `chronik.sql.result.bytes.max=${64 * MIB}`]
  await nodes.stop(GREEDY_NODE)
  nodes.configure(
    GREEDY_NODE,
    configs.flatMap((config) => ['--set', config]),
  )
  await nodes.start(GREEDY_NODE)
  // One character outside Latin-1 doubles the size of a JavaScript string.
  const text = `repeat('x', ${16 * MIB - 100}) || '€' || range`
  assert.match(await outcomeOf(GREEDY_NODE, `SELECT ${text} AS text FROM range(2)`), /^{"columns":/)
  assert.match(await outcomeOf(GREEDY_NODE, `SELECT [${text}] AS list FROM range(1)`), /^{"columns":/)
})

/** Starts an endless query, and resolves when DuckDB computes it and no longer touches the pipe. */
async function startEndlessQuery(id: number, signal?: AbortSignal) {
  const outcome = outcomeOf(id, ENDLESS, signal).catch(() => 'disconnected')
  const pid = await waitFor('the engine process', TIMEOUT_MS, () => enginesOf(id)[0])
  const userTicks = (): number => Number(procFile(pid, 'stat').split(') ')[1]?.split(' ')[11])
  await waitFor('a busy engine', TIMEOUT_MS, () => userTicks() > 100)
  return { pid, outcome }
}

test('an engine has a low priority, the highest OOM score, and no environment of the node', async () => {
  const caller = new AbortController()
  const { pid } = await startEndlessQuery(1, caller.signal)
  assert.equal(procFile(pid, 'stat').split(') ')[1]?.split(' ')[16], String(Math.min(getPriority() + 10, 19)))
  assert.equal(procFile(pid, 'oom_score_adj'), '1000\n')
  assert.doesNotMatch(procFile(pid, 'environ'), /PATH=|HOME=/)
  assert.doesNotMatch(procFile(nodes.pidOf(1)!, 'maps'), /duckdb/)
  caller.abort()
  await waitFor('the end of the engine', TIMEOUT_MS, () => !isAlive(pid))
})

test('a query is killed when its caller disconnects', async () => {
  const caller = new AbortController()
  const { pid } = await startEndlessQuery(2, caller.signal)
  caller.abort()
  assert.match(await outcomeOf(2, 'SELECT 42'), /"rows":\[\["42"\]\]/)
  assert.ok(!isAlive(pid))
  const metrics = await (await fetch(`http://127.0.0.1:${nodes.httpPort(2)}/metrics`)).text()
  assert.match(metrics, /^chronik_sql_queries_total\{result="CANCELLED"\} 1$/m)
})

test('a query is killed when its node stops', async () => {
  const { pid, outcome } = await startEndlessQuery(3)
  await nodes.stop(3)
  assert.ok(!isAlive(pid))
  assert.match(await outcome, /the node is stopping/)
})

test('the engine of a killed node ends', async () => {
  const { pid } = await startEndlessQuery(1)
  await nodes.kill(1)
  await waitFor('the end of the orphan', 20 * TIMEOUT_MS, () => !isAlive(pid))
})
