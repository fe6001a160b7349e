// Kills Iceberg writers and nodes under a producer that aborts transactions and changes schemas. Three nodes and two writers run.
// Each engine must then return each committed record exactly once, with the values that the producer sent.
//   --kills N (50)   --seed N (1)   --engines PyIceberg,DuckDB,Spark

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseProgramArguments } from '../../harness/command-line.ts'
import { Engine, ENGINE_NAMES, type EngineName, prepareEngine } from '../../harness/iceberg/engine.ts'
import { Lake } from '../../harness/iceberg/lake.ts'
import { differencesOfRows, type Row } from '../../harness/iceberg/rows.ts'
import { Program } from '../../harness/program.ts'
import { PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { Faults } from './faults.ts'

const { values: given } = parseProgramArguments(import.meta.filename, {
  options: {
    kills: { type: 'string', default: '50' },
    seed: { type: 'string', default: '1' },
    engines: { type: 'string', default: ENGINE_NAMES.join() },
  },
})

const MODES = { avro: 'schema', json: 'schema', raw: 'raw' }
const TOPICS = Object.keys(MODES)
const PARTITIONS = 3
const KILLS_PER_PAUSE = 10

/** A line of `produce.py`. */
interface Transaction {
  readonly version: number
  readonly committed: readonly (readonly [topic: string, row: Row])[]
  readonly aborted: number
}

function transactionsOf(producer: Program): Transaction[] {
  const lines = producer.stdout.split('\n').slice(0, -1)
  return lines.map((line) => JSON.parse(line) as Transaction)
}

const rowsOf = (transactions: readonly Transaction[], topic: string): Row[] =>
  transactions.flatMap(({ committed }) => committed.filter(([name]) => name === topic).map(([, row]) => row))

async function startProducer(lake: Lake, directory: string): Promise<Program> {
  const { cluster } = lake
  const { python, env } = await prepareEngine('PyIceberg', directory)
  const registries = cluster.ids.map((id) => `http://127.0.0.1:${cluster.httpPort(id)}/schema-registry`).join()
  const args = [cluster.bootstrap(), registries, String(PARTITIONS), given.seed]
  return new Program(python, [path.join(import.meta.dirname, 'produce.py'), ...args], { env })
}

async function produceUnderFaults(lake: Lake, directory: string): Promise<Transaction[]> {
  const faults = new Faults(lake, new Prng(given.seed))
  await faults.startWriter()
  await faults.startWriter()
  for (const [topic, mode] of Object.entries(MODES))
    await lake.createTopic(topic, PARTITIONS, [`chronik.iceberg.mode=${mode}`, 'chronik.iceberg.commit.ms=1000'])
  const producer = await startProducer(lake, directory)
  await producer.until('rows of all topics', () => TOPICS.every((one) => rowsOf(transactionsOf(producer), one).length))
  for (const topic of TOPICS) await lake.waitForRows(topic, rowsOf(transactionsOf(producer), topic))

  for (let kill = 1; kill <= Number(given.kills); kill++) {
    console.log(`${kill}: ${await (kill % 2 === 1 ? faults.killWriter() : faults.killNode())}`)
    if (kill % KILLS_PER_PAUSE === 0) console.log(await faults.pauseWriter())
    if (producer.hasEnded) throw producer.failure('ended')
  }
  if ((await producer.endInput()) !== 0) throw producer.failure('failed')
  const transactions = transactionsOf(producer)
  for (const topic of TOPICS) {
    const { gapCount, undecodableRecords, generation } = await lake.waitForRows(topic, rowsOf(transactions, topic))
    assert.deepEqual({ gapCount, undecodableRecords }, { gapCount: 0, undecodableRecords: 0 }, topic)
    console.log(`${topic} is complete, in generation ${generation}`)
  }
  faults.assertNoWriterEnded()
  return transactions
}

async function compare(engine: Engine, lake: Lake, transactions: readonly Transaction[]): Promise<void> {
  await engine.attach(lake.catalog)
  for (const topic of TOPICS) {
    const expected = rowsOf(transactions, topic).map((row, _, all) => {
      const { amount, ...rest } = row
      // The column gets a suffix once its field has a second one.
      return amount !== undefined && 'amount_v2' in all.at(-1)! ? { ...rest, amount_v1: amount } : row
    })
    const differences = differencesOfRows(await engine.rows(topic), expected)
    assert.deepEqual(differences.slice(0, 20), [], `${engine.name} finds ${differences.length} differences in ${topic}`)
    console.log(`${engine.name} returns each of the ${expected.length} committed records of ${topic} once`)
    if (engine.name !== 'PyIceberg') continue
    const { operations, files } = await engine.describe(topic)
    const merges = operations.filter((operation) => operation === 'replace').length
    console.log(`  ${operations.length} snapshots, of which ${merges} are merges; ${files.length} live data files`)
  }
}

const engines = given.engines.split(',') as EngineName[]
for (const name of engines)
  assert.ok(
    ENGINE_NAMES.some((one) => one === name),
    `--engines takes ${ENGINE_NAMES.join()}`,
  )
const directory = mkdtempSync(path.join(tmpdir(), 'chronik-iceberg-kills-'))
const lake = new Lake({ directory, portBase: await freePorts(PORTS_PER_CLUSTER), nodes: 3 })
try {
  await lake.open()
  const transactions = await produceUnderFaults(lake, directory)
  const aborted = transactions.reduce((sum, one) => sum + one.aborted, 0)
  const versions = transactions.at(-1)!.version + 1
  console.log(`${transactions.length} transactions, ${aborted} aborted records, ${versions} versions of each schema`)
  assert.ok(aborted > 0 && versions > 1, 'the run was too short to abort a transaction and change a schema')
  for (const name of engines) {
    const engine = await Engine.start(name, directory)
    await compare(engine, lake, transactions)
    await engine.close()
  }
  for (const topic of TOPICS) assert.equal((await lake.verify(topic)).compared, rowsOf(transactions, topic).length)
  console.log(`passed: ${given.kills} kills`)
} catch (error) {
  console.error(error)
  console.error(`data and logs are in ${directory}\nnode verify/iceberg/kills.ts ${process.argv.slice(2).join(' ')}`)
  process.exitCode = 1
} finally {
  await lake.close()
}
if (process.exitCode === undefined) rmSync(directory, { recursive: true, force: true })
process.exit() // ends the programs that a failure left running
