import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { asNodeId, type LogId } from '../../base/brand.ts'
import { Simulation } from '../../env/sim/simulation.ts'
import { Reader } from '../../protocol/reader.ts'
import { readWholeFile } from '../../storage/files.ts'
import { HistoryCheck } from './history-check.ts'
import { HISTORY_FILE, type StoredHistories } from './history-file.ts'
import { decodeProgress, encodeProgress } from './history-messages.ts'
import { HistoryStore } from './history-store.ts'
import { PROGRESS_FILE } from './progress-file.ts'

const two = { node: asNodeId(2), directory: 'two' }
const run = { number: 3, id: 4_000_000_000, recoveries: 1, lsn: 10 }
const shortened = { count: 1, partitions: [{ topic: 't', partition: 0, endOffset: 7 }] }
const STATE: StoredHistories = {
  histories: [{ ...two, runs: [run] }],
  isRunOpen: false,
  separations: [{ node: asNodeId(3), directory: 'three', forked: two }],
  conflict: { log: 'log' as LogId, leader: two.node, commitOffset: 5, peers: [two] },
  rollback: { stage: 'handled', report: { detectedAtMs: 1_800_000_000_000, detectedBy: 2, shortened } },
}
const LSN = 2 ** 40

async function saved() {
  const simulation = new Simulation(1)
  const host = simulation.host('node')
  host.files.makeDirectory('/data')
  host.powerCut('keep')
  const env = host.boot()
  const store = await simulation.settle(HistoryStore.open(env, '/data'))
  store.update(STATE)
  await simulation.settle(store.save())
  store.advance({ ...two, ...run, lsn: LSN })
  await simulation.settle(store.save())
  const reopen = () => {
    host.powerCut('lose')
    return simulation.settle(HistoryStore.open(host.boot(), '/data'))
  }
  return { simulation, host, env, store, reopen }
}

test('the files and the frame of version 1 keep their bytes, and survive a power cut', async () => {
  const { simulation, env, reopen } = await saved()
  for (const name of [HISTORY_FILE, PROGRESS_FILE]) {
    const fixture = new URL(`fixtures/v1-${name}.bin`, import.meta.url)
    const bytes = Buffer.from(await simulation.settle(readWholeFile(env.disk, `/data/${name}`)))
    if (process.env.CHRONIK_WRITE_FIXTURE === 'history') writeFileSync(fixture, bytes, { flag: 'wx' })
    assert.deepEqual(bytes, readFileSync(fixture))
  }
  assert.deepEqual((await reopen()).state, { ...STATE, histories: [{ ...two, runs: [{ ...run, lsn: LSN }] }] })
  const frame = Buffer.concat(encodeProgress(run))
  assert.equal(frame.toString('hex'), '0900000003ee6b2800000000000000000a')
  assert.deepEqual(decodeProgress(new Reader(frame.subarray(1))), { number: 3, id: run.id, lsn: 10 })
})

test('corrupt bytes never add to what a node knows', async () => {
  const { host, reopen } = await saved()
  host.files.file(`/data/${PROGRESS_FILE}`, 'rot').rot(17, 7)
  assert.deepEqual((await reopen()).state, STATE)
  host.files.file(`/data/${HISTORY_FILE}`, 'rot').rot(71, 0)
  assert.deepEqual((await reopen()).state.histories, [])
})

test('a run is told to no peer before it is durable, and a full disk only delays that', async () => {
  const { simulation, host, store } = await saved()
  const check = new HistoryCheck({ self: two, store, isRecovering: false, isPeer: () => false })
  const told = () => [check.run?.id, check.histories[0]!.runs.length]
  check.beginRun({ id: 9, lsn: LSN })
  host.files.capacityBytes = 0
  assert.deepEqual([await simulation.settle(store.save()), ...told()], [false, undefined, 1])
  host.files.capacityBytes = 1e6
  assert.deepEqual([await simulation.settle(store.save()), ...told()], [true, 9, 2])
})

test('a bad sector in the progress file stops neither the history file nor a start', async () => {
  const { simulation, host, store, reopen } = await saved()
  for (const operation of ['read', 'write'] as const)
    host.faults.add({ operation, path: /progress/, code: 'EIO', times: Infinity })
  store.advance({ ...two, ...run, lsn: LSN + 1 })
  store.expediteSync()
  await simulation.settle(store.save())
  assert.equal((await reopen()).runsOf('two')[0]?.lsn, LSN + 1)
})
