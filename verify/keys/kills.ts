// Writers, transactions and readers use the keys of one compacted partition on three real nodes. Leaders are killed or paused, and
// their key indexes are damaged or deleted while they are down. Porcupine must find the history linearizable (law R21).
//   node verify/keys/kills.ts [--kills 20] [--stale]
// With --stale the readers accept stale answers, and Porcupine must object.

import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseProgramArguments, wholeNumberOf } from '../../harness/command-line.ts'
import { goProgram } from '../../harness/install/compile.ts'
import { cachePath, THIS_BUILD } from '../../harness/paths.ts'
import { waitFor } from '../../harness/wait.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { TransactionError } from '#clients/client/transactions/transaction-error.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { KeyReader, KeyReaderError } from '#clients/keys/library.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { nodeClientEnv } from '#foundation/env/node/embedded/client-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'

const TOPIC = 'keys'
const CONFIGS = {
  'chronik.key.index': 'true',
  'cleanup.policy': 'compact',
  'segment.ms': '1000',
  'delete.retention.ms': '1000',
  'min.cleanable.dirty.ratio': '0.1',
}
const SETTINGS = ['log.cleaner.backoff.ms=500', 'transaction.state.log.num.partitions=1']
/** The entries of hot keys are in memory. Cold keys are written so rarely that theirs reach the runs. */
const KEYS = { hot: 6, cold: 600 }
/** Other keys, which fill the tables of the index. */
const FILLER = { keys: 60_000, perBatch: 400, pauseMs: 100 }
const NEVER_US = Number.MAX_SAFE_INTEGER

interface Operation {
  readonly key: string
  readonly isWrite: boolean
  /** Empty for a tombstone, and for a lookup that found nothing. */
  readonly value: string
  readonly callUs: number
  returnUs: number
}

const { values } = parseProgramArguments(import.meta.filename, {
  options: { kills: { type: 'string', default: '20' }, stale: { type: 'boolean', default: false } },
})
const kills = wholeNumberOf('kills', values.kills)
const checker = await goProgram('porcupine-keys', path.join(import.meta.dirname, 'checker')).build()
const history: Operation[] = []
const counts = { lookups: 0, unanswered: 0, committed: 0, aborted: 0 }
let isStopped = false
let serial = 0

const nowUs = (): number => Math.round(performance.now() * 1000)
const anyKey = (): string => (randomInt(2) === 0 ? `hot ${randomInt(KEYS.hot)}` : `cold ${randomInt(KEYS.cold)}`)
const isClientFailure = (error: unknown): boolean => error instanceof ProduceError || error instanceof TransactionError

function newWrite(key: string): Operation {
  return { key, isWrite: true, value: randomInt(6) === 0 ? '' : `${serial++}`, callUs: nowUs(), returnUs: NEVER_US }
}

const recordOf = ({ key, value }: Pick<Operation, 'key' | 'value'>) => ({
  topic: TOPIC,
  key: Buffer.from(key),
  value: value === '' ? null : Buffer.from(value),
})

/** Repeats `step`, and begins again with a new producer after a failure. */
async function repeat<P>(
  open: () => P,
  step: (producer: P) => Promise<void>,
  close: (producer: P) => void,
): Promise<void> {
  while (!isStopped) {
    const producer = open()
    try {
      while (!isStopped) await step(producer)
    } catch (error) {
      if (!isClientFailure(error)) throw error
    } finally {
      close(producer)
    }
  }
}

async function write(producer: Producer): Promise<void> {
  const operation = newWrite(anyKey())
  history.push(operation)
  await producer.send(recordOf(operation))
  operation.returnUs = nowUs()
  await sleep(randomInt(20))
}

async function fill(producer: Producer): Promise<void> {
  const records = Array.from({ length: FILLER.perBatch }, () =>
    recordOf({ key: `filler ${randomInt(FILLER.keys)}`, value: 'x' }),
  )
  await Promise.all(records.map((record) => producer.send(record)))
  await sleep(FILLER.pauseMs)
}

/** A write enters the history only when its commit is requested, so a lookup that returns an aborted one is illegal. */
async function transact(producer: TransactionalProducer, reader: KeyReader<string>): Promise<void> {
  if (producer.state === 'new') await producer.init()
  await producer.begin()
  const writes = [...new Set([anyKey(), anyKey()])].map(newWrite)
  await Promise.all(writes.map((operation) => producer.send(recordOf(operation))))
  await sleep(randomInt(40))
  if (randomInt(3) === 0) {
    await producer.abort()
    counts.aborted++
  } else {
    history.push(...writes)
    await producer.commit()
    for (const operation of writes) operation.returnUs = nowUs()
    counts.committed++
  }
  await lookUp(reader, writes[0]!.key)
}

async function lookUp(reader: KeyReader<string>, key: string): Promise<boolean> {
  const callUs = nowUs()
  try {
    const record = await reader.get(key, { stale: values.stale })
    history.push({ key, isWrite: false, value: record?.value ?? '', callUs, returnUs: nowUs() })
    counts.lookups++
    return true
  } catch (error) {
    if (!(error instanceof KeyReaderError) || error.code !== 'unavailable') throw error
    counts.unanswered++
    return false
  }
}

async function read(reader: KeyReader<string>): Promise<void> {
  while (!isStopped) await lookUp(reader, anyKey()).then(() => sleep(randomInt(10)))
}

/** Flips a bit in each run of the node, or deletes one. Returns the number of its runs. */
function damageRuns(directory: string, deletes: boolean): number {
  const runs = globSync(path.join(directory, 'key-index/*/*.run'))
  for (const run of deletes ? [] : runs) {
    const bytes = readFileSync(run)
    bytes[randomInt(bytes.length)]! ^= 1
    writeFileSync(run, bytes)
  }
  if (deletes && runs.length > 0) rmSync(runs[randomInt(runs.length)]!)
  return runs.length
}

const directory = mkdtempSync(cachePath('verify-keys-'))
const nodes = new ClusterProcesses({
  directory,
  nodes: 3,
  portBase: await freePorts(PORTS_PER_CLUSTER),
  checkout: THIS_BUILD,
  settings: SETTINGS.flatMap((setting) => ['--set', setting]),
})
const cluster = new Cluster(nodeClientEnv(), {
  bootstrap: parseAddresses(nodes.bootstrap(), 'the nodes'),
  requestTimeoutMs: 5_000,
})
const readers = [0, 1, 2].map(() => new KeyReader<string>(TOPIC, { bootstrap: nodes.bootstrap(), encoding: 'text' }))
let damagedRuns = 0
let compactedBytes = 0
try {
  await nodes.open()
  await createTopic(cluster, { name: TOPIC, partitions: 1, configs: CONFIGS })
  const plain = (step: typeof write) =>
    repeat(
      () => new Producer(cluster, { lingerMs: 0 }),
      step,
      (producer) => producer.abort(),
    )
  const load = Promise.all([
    ...[write, write, fill].map(plain),
    repeat(
      () => new TransactionalProducer(cluster, { transactionalId: 'keys', transactionTimeoutMs: 10_000 }),
      (producer) => transact(producer, readers[0]!),
      (producer) => producer.close(),
    ),
    ...readers.flatMap((reader) => [read(reader), read(reader)]),
  ])
  for (let kill = 0; kill < kills; kill++) {
    const before = { ...counts }
    const hasWorked = (): boolean => counts.lookups > before.lookups + 1_000 && counts.aborted > before.aborted + 5
    await Promise.race([load, waitFor('lookups and transactions go on', 120_000, hasWorked)])
    await cluster.refresh([TOPIC])
    const leader = cluster.leaderOf(TOPIC, 0)?.node.id ?? 1
    const metrics = await (await fetch(`http://127.0.0.1:${nodes.httpPort(leader)}/metrics`)).text()
    compactedBytes += Number(/^chronik_compaction_read_bytes_total\S* (\S+)/m.exec(metrics)?.[1] ?? 0)
    if (kill % 4 === 3) {
      nodes.pause(leader)
      await sleep(3_000)
      nodes.resume(leader)
    }
    await sleep(randomInt(300))
    await nodes.kill(leader)
    if (kill % 3 > 0) damagedRuns += damageRuns(nodes.dataOf(leader), kill % 3 === 1)
    await nodes.start(leader)
  }
  isStopped = true
  await load
  for (const key of new Set(history.map(({ key }) => key)))
    assert.ok(await lookUp(readers[0]!, key), `${key} gets an answer`)
} finally {
  isStopped = true
  cluster.close()
  await Promise.all([...readers.map((reader) => reader.close()), nodes.close()])
  rmSync(directory, { recursive: true })
}

const { stdout } = await runOrThrow(checker, [], { input: JSON.stringify(history), timeoutMs: 600_000 })
const illegal = JSON.parse(stdout.toString()) as string[]
console.log(
  `${kills} kills, ${history.length - counts.lookups} writes, ${counts.lookups} lookups and ${counts.unanswered} without an answer, ` +
    `${counts.committed} committed and ${counts.aborted} aborted transactions, ${(compactedBytes / 1e6).toFixed(1)} MB compacted, ` +
    `${damagedRuns} runs in damaged indexes: ${illegal.length} keys are not linearizable`,
)
if (values.stale) assert.notDeepEqual(illegal, [], 'Porcupine finds the stale answers')
else {
  const file = cachePath('verify-keys-history.json')
  if (illegal.length > 0) writeFileSync(file, JSON.stringify(history.filter(({ key }) => illegal.includes(key))))
  assert.deepEqual(illegal, [], `their history is in ${file}`)
  assert.ok(compactedBytes > 0, 'the log was compacted')
}
