// What a query must not do: read what its caller may not, touch files or the network, or outgrow its limits. The files and the server
// that the queries aim at are this test's own. Run it with `node --test`, on Linux.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { getPriority } from 'node:os'
import path from 'node:path'
import { test } from 'node:test'
import { waitFor } from '../../harness/wait.ts'
import type { ConfinedProcesses, Confinement } from '#foundation/env/confined-process.ts'
import { nodeConfinedProcesses } from '#foundation/env/node/processes/confined-processes.ts'
import type { EngineCall } from '#side-processes/query/engine-messages.ts'
import type { QueryRequest } from '#side-processes/query/query.ts'
import { QuerySession } from '#side-processes/query/runner/query-session.ts'
import { queryAnswer } from '#side-processes/query/testing/query-answer.ts'
import { MIB, NODE_LIMITS, startQueryFixture } from './fixture.ts'

const { cluster, directory } = await startQueryFixture()
const ask = (sql: string, request: Partial<QueryRequest> = {}) =>
  queryAnswer({ cluster }, { sql, limits: NODE_LIMITS, ...request })
const ENDLESS = 'SELECT sum(hash(range)) FROM range(1000000000000)'

/** Sorts `copies` rows of `bytes` each for every record of the topic `large`. */
function sortOf(bytes: number, copies: number): string {
  const sorted = `SELECT left(padding, ${bytes}) p FROM large, range(${copies}) ORDER BY hash(id, range) OFFSET 1`
  return `SELECT count(*), max(length(p)) FROM (${sorted})`
}

const childrenOf = (pid: number): number[] =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean).map(Number)

test('a topic that the caller may not read is refused everywhere, and never suggested', async () => {
  const seen: (readonly string[])[] = []
  const context = { cluster, mayRead: (topic: string) => topic === 'orders' || topic === 'salarie' }
  const audited = { ...context, onTopics: (topics: readonly string[]) => void seen.push(topics) }
  for (const sql of ['DESCRIBE salaries', 'FROM orders ORDER BY (FROM salaries)', 'FROM absent']) {
    await assert.rejects(queryAnswer(audited, sql), { code: 'forbidden' }, sql)
  }
  assert.deepEqual(
    seen.map((topics) => topics.toSorted().join()),
    ['salaries', 'orders,salaries', 'absent'],
  )
  await assert.rejects(queryAnswer(context, 'FROM salarie'), { code: 'unknown-topic', message: /^(?!.*salaries)/ })
  assert.deepEqual((await queryAnswer(context, 'SHOW TABLES')).rows, [['orders']])
})

test('the runner refuses an engine that asks for more than its topics', async () => {
  const asked: string[] = []
  const schemas = {
    byId: (_: unknown, subject: string) => Promise.resolve(String(asked.push(subject))),
    versions: (subject: string) => Promise.resolve((asked.push(subject), [])),
  }
  const counts = { scannedRecords: 0, undecodableRecords: 0, binaryRecords: 0, undecodable: [] }
  for (const call of [
    { kind: 'topics', names: ['salaries'] },
    { kind: 'plan', topic: 'salaries', bounds: {} },
    { kind: 'open', topic: 'salaries', sample: true },
    { kind: 'versions', topic: 'salaries' },
    { kind: 'schema', topic: 'orders', id: { id: 1 }, subject: 'salaries-value' },
    { kind: 'next', scan: 0, counts },
  ] satisfies EngineCall[]) {
    const script = [{ kind: 'topics', names: ['orders'] }, call]
    const replies: unknown[] = []
    const engine = {
      createFiles: () => {},
      send: (body: unknown) => void replies.push(body),
      receive: () => Promise.resolve({ body: script.shift() }),
      stop: () => Promise.resolve(),
    }
    const processes = { start: () => engine } as unknown as ConfinedProcesses
    await assert.rejects(queryAnswer({ cluster, schemas, processes }, 'FROM orders'))
    assert.deepEqual([replies.length, asked], [2, []], `only the job and the first call are answered: ${call.kind}`)
  }
})

test('the runner leaves the search for a similar topic name to the engine', async () => {
  const session = new QuerySession({ cluster, processes: nodeConfinedProcesses() }, true, {})
  const { reply } = await session.answer({ kind: 'topics', names: ['order'] })
  assert.deepEqual(reply, { name: 'order', readable: ['large', 'orders', 'salaries'] })
  await assert.rejects(session.answer({ kind: 'plan', topic: 'order', bounds: {} }))
  session.close()
})

test('every fetched byte is charged, and a throttled query has two fetches in flight at most', async () => {
  let [charged, waiting, waitingMax] = [0, 0, 0]
  const onFetched = async (_: string, bytes: number): Promise<void> => {
    charged += bytes
    waitingMax = Math.max(waitingMax, ++waiting)
    await new Promise((resolve) => setTimeout(resolve, 30))
    waiting--
  }
  const { fetchedBytes } = await queryAnswer(
    { cluster, onFetched },
    'SELECT count(*) FROM large a JOIN large b USING (id)',
  )
  assert.ok(charged === fetchedBytes && charged > 80_000_000, `${charged} bytes`)
  assert.ok(waitingMax <= 2, `${waitingMax} fetches`)
})

test('neither the statement check nor DuckDB alone lets a query reach files or the network', async (t) => {
  let connections = 0
  const server = createServer((socket) => socket.destroy(void connections++))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  t.after(() => server.close())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const file = path.join(directory, 'private.csv')
  writeFileSync(file, 'a\nprivate\n')
  const attempts = [
    `FROM '${file}'`,
    `FROM read_text('${file}')`,
    `FROM glob('${directory}/*')`,
    `FROM query('FROM read_csv(''${file}'')')`,
    `FROM read_csv('${url}/a.csv')`,
    `COPY (SELECT 1) TO '${directory}/copy.csv'`,
    `ATTACH '${directory}/attached.db'`,
    `INSTALL httpfs FROM '${url}'`,
    `LOAD '${file}'`,
    'SET enable_external_access = true',
    "SET memory_limit = '9GB'",
  ]
  for (const sql of attempts) await assert.rejects(ask(sql), { code: /^(invalid-query|unknown-topic)$/ }, sql)
  assert.deepEqual(loadedLibraries(), [], 'the runner does not load DuckDB')

  const { openLockedDatabase } = await import('#side-processes/query/engine/database.ts')
  for (const sql of attempts) {
    const job = { memoryBytes: 64 * MIB, threads: 1, scratchDirectory: undefined, parquetFile: undefined }
    await assert.rejects((await openLockedDatabase(job)).run(sql), /disabled|locked|does not exist/, sql)
  }
  assert.equal(loadedLibraries().length, 1)
  assert.deepEqual([connections, readdirSync(directory)], [0, ['private.csv']])
})

function loadedLibraries(): string[] {
  return [...new Set(readFileSync('/proc/self/maps', 'utf8').match(/duckdb\.node/g))]
}

test('the engine has no environment, low priority and hard limits, and cancelling kills it', async () => {
  const controller = new AbortController()
  const running = Promise.withResolvers<void>()
  const request = { sql: ENDLESS, limits: NODE_LIMITS, signal: controller.signal }
  const answer = queryAnswer({ cluster }, request, { onColumns: () => running.resolve() })
  await Promise.race([running.promise, answer])
  const [pid] = childrenOf(process.pid)
  try {
    const read = (name: string): string => readFileSync(`/proc/${pid}/${name}`, 'utf8')
    const variables = read('environ').split('\0').filter(Boolean)
    assert.deepEqual(
      variables.filter((variable) => !/^(PWD|SHLVL|_|LD_LIBRARY_PATH)=/.test(variable)),
      [],
      'only the variables of the shell and the loader',
    )
    assert.equal(read('oom_score_adj').trim(), '1000')
    assert.deepEqual(
      new Set(readdirSync(`/proc/${pid}/task`).map((thread) => getPriority(Number(thread)))),
      new Set([Math.min(getPriority() + 10, 19)]),
    )
    assert.match(read('limits'), /cpu time +601 +602[^]*data size +\d+ +\d+[^]*core file size +0 +0/)
  } finally {
    controller.abort()
  }
  await assert.rejects(answer, { code: 'cancelled' })
  assert.deepEqual(childrenOf(process.pid), [])
})

test('the time limit ends native code and a wait for the caller', async () => {
  const limits = { ...NODE_LIMITS, timeMs: 5_000 }
  const sql = "SELECT levenshtein(repeat('a', 3000000), repeat('b', 3000000))"
  await assert.rejects(ask(sql, { limits }), { code: 'time-limit' })
  const onFetched = () => new Promise<void>(() => undefined)
  await assert.rejects(queryAnswer({ cluster, onFetched }, { sql: 'FROM orders', limits }), { code: 'time-limit' })
  assert.deepEqual(childrenOf(process.pid), [])
})

test("a query can use DuckDB's share of the memory", async () => {
  // It sorts 160 MB, with a node's default overhead and with the smallest that its configs allow.
  for (const overhead of [512, 384]) {
    const limits = { ...NODE_LIMITS, processMemoryBytes: (256 + overhead) * MIB }
    assert.deepEqual((await ask(sortOf(1000, 4), { limits })).rows, [['159999', '1000']])
  }
})

test("the memory limit holds where DuckDB's own does not", async () => {
  const beyond = `SELECT length(repeat('x', ${NODE_LIMITS.processMemoryBytes} + id)) FROM orders WHERE id = 1`
  await assert.rejects(ask(beyond), { code: 'memory-limit' })
  // As on macOS, where the parent watches the child's size. The query keeps its 300 MB string until it is killed.
  const watched = { cluster, processes: nodeConfinedProcesses(false) }
  const held = "SELECT levenshtein(repeat('x', 300000000 + id), repeat('y', 1000)) FROM orders WHERE id = 1"
  const small = { ...NODE_LIMITS, processMemoryBytes: 280 * MIB }
  await assert.rejects(queryAnswer(watched, { sql: held, limits: small }), { code: 'memory-limit' })
  assert.deepEqual((await queryAnswer(watched, { sql: "SELECT 'a'", limits: small })).rows, [['a']])
  const processes = { ...nodeConfinedProcesses(), availableMemoryBytes: () => 100 * MIB }
  const request = { sql: 'SELECT 1', limits: NODE_LIMITS }
  await assert.rejects(queryAnswer({ cluster, processes }, request), { code: 'no-memory' })
})

test('a large sort spills only if it may, into a directory that is then removed', async () => {
  const sql = sortOf(100, 20)
  const limits = { memoryBytes: 64 * MIB, threads: 1 }
  await assert.rejects(ask(sql, { limits }), { code: 'memory-limit' })
  const real = nodeConfinedProcesses()
  const children: { readonly scratchDirectory: string | undefined }[] = []
  const start: ConfinedProcesses['start'] = <ToChild, ToParent>(programUrl: string, confinement: Confinement) => {
    const child = real.start<ToChild, ToParent>(programUrl, confinement)
    children.push(child)
    return child
  }
  const { rows } = await queryAnswer(
    { cluster, processes: { ...real, start } },
    { sql, limits: { ...limits, spill: true } },
  )
  assert.deepEqual(
    [rows, children.map(({ scratchDirectory = '/' }) => existsSync(scratchDirectory))],
    [[['799999', '100']], [false]],
  )
})

test('the engine ends when its parent is killed', async () => {
  const url = (file: string): string => JSON.stringify(new URL(`../../src/${file}`, import.meta.url).href)
  const script = `
    const { queryAnswer } = await import(${url('side-processes/query/testing/query-answer.ts')})
    const { Cluster } = await import(${url('clients/client/cluster.ts')})
    const { nodeEnv } = await import(${url('foundation/env/node/node-env.ts')})
    const cluster = new Cluster(nodeEnv({ log: { level: 'warn' } }), { bootstrap: [] })
    await queryAnswer({ cluster }, ${JSON.stringify(ENDLESS)}, { onColumns: () => console.log('running') })`
  const parent = spawn(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  await new Promise((resolve, reject) => parent.once('exit', reject).stdout.once('data', resolve))
  const [engine] = childrenOf(parent.pid!)
  parent.kill('SIGKILL')
  // A zombie has no command line.
  const isGone = (): boolean => !existsSync(`/proc/${engine}`) || readFileSync(`/proc/${engine}/cmdline`).length === 0
  await waitFor('the engine to end', 30_000, isGone)
})
