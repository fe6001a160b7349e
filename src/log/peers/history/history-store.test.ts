import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId, asOffset, type LogId } from '#foundation/base/brand.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { readWholeFile } from '#log/storage/files.ts'
import { HistoryCheck } from './history-check.ts'
import { HISTORY_FILE, type StoredHistories } from './history-file.ts'
import { decodeProgress, encodeProgress } from './history-messages.ts'
import { HistoryStore } from './history-store.ts'
import { PROGRESS_FILE, PROGRESS_OVERFLOW_FILE } from './progress-file.ts'
import { StoredCommits } from './stored-commits.ts'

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

const replica = (incarnation: number, id = `log-${incarnation}`) => ({ id: id as LogId, incarnation })
const position = (epoch: number, offset: number) => ({ epoch: asLeaderEpoch(epoch), offset: asOffset(offset) })

test('the commit positions of feature level 27 keep their bytes, and share the fsync of the progress', async () => {
  const { simulation, env, store, reopen } = await saved()
  store.commits.raise(replica(1), position(1_000_002, 2 ** 40))
  store.commits.raise(replica(7), position(0, 5))
  store.commits.raise(replica(7), position(0, 4))
  store.expediteSync()
  await simulation.settle(store.save())
  const fixture = new URL(`fixtures/v2-${PROGRESS_FILE}.bin`, import.meta.url)
  const bytes = Buffer.from(await simulation.settle(readWholeFile(env.disk, `/data/${PROGRESS_FILE}`)))
  if (process.env.CHRONIK_WRITE_FIXTURE === 'commits') writeFileSync(fixture, bytes, { flag: 'wx' })
  assert.deepEqual(bytes, readFileSync(fixture))
  store.commits.raise(replica(7), position(0, 6))
  await simulation.settle(store.save())
  const reopened = await reopen()
  assert.deepEqual(
    [replica(1), replica(7), replica(7, 'another'), replica(8, 'log-7')].map((log) => reopened.commits.get(log)),
    [position(1_000_002, 2 ** 40), position(0, 5), undefined, undefined],
  )
  assert.equal(reopened.runsOf('two')[0]?.lsn, LSN)
})

test('a corrupt commit position is ignored, and a failed write of one is repeated', async () => {
  const { simulation, host, store, reopen } = await saved()
  host.faults.add({ operation: 'write', path: /progress/, code: 'ENOSPC', times: 1 })
  for (const incarnation of [1, 2]) store.commits.raise(replica(incarnation), position(1, 9))
  await simulation.settle(store.save())
  await simulation.settle(store.close())
  host.files.file(`/data/${PROGRESS_FILE}`, 'rot').rot(4096 + 17, 7)
  const { commits } = await reopen()
  assert.deepEqual([commits.get(replica(1)), commits.get(replica(2))], [undefined, position(1, 9)])
})

test('the slots of deleted replicas are used again, and a large table is written at a bounded rate', async () => {
  const { simulation, host, env, store } = await saved()
  let live = [replica(0)]
  const logs = () => live.values() as never
  const commits = new StoredCommits({ log: env.log, histories: store, store: { logs } })
  for (let incarnation = 1; incarnation <= 1_000; incarnation++) {
    live = [replica(incarnation)]
    commits.record(replica(incarnation), position(0, 1))
  }
  await simulation.settle(store.save())
  assert.ok(host.files.file(`/data/${PROGRESS_FILE}`, 'read').bytes <= 4096 + 131 * 32)
  live = Array.from({ length: 10_000 }, (_, index) => replica(2_000 + index))
  const isWrittenAfter = async (ms: number, offset: number): Promise<boolean> => {
    await simulation.run({ untilMs: simulation.nowMs + ms })
    for (const log of live) commits.record(log, position(0, offset))
    await simulation.settle(store.save())
    return !store.commits.hasChanges
  }
  assert.deepEqual(
    [await isWrittenAfter(10, 1), await isWrittenAfter(200, 2), await isWrittenAfter(200, 3)],
    [true, false, true],
  )
})

test('two busy replicas of a large table have their positions written as promptly as in a small one', async () => {
  const { simulation, store, reopen } = await saved()
  for (let incarnation = 1; incarnation <= 16_000; incarnation++)
    store.commits.raise(replica(incarnation), position(0, 1))
  await simulation.settle(store.save())
  await simulation.run({ untilMs: simulation.nowMs + 1_000 })
  const busy = [replica(16_000), replica(1), replica(3)]
  for (const offset of [2, 3]) {
    await simulation.run({ untilMs: simulation.nowMs + 20 })
    for (const log of busy) store.commits.raise(log, position(0, offset))
    await simulation.settle(store.save())
    assert.ok(!store.commits.hasChanges, `offset ${offset} is written`)
  }
  await simulation.settle(store.close())
  const { commits } = await reopen()
  assert.deepEqual(
    [...busy, replica(2), replica(8_000)].map((log) => commits.get(log)?.offset),
    [3, 3, 3, 1, 1],
  )
})

test("an entry from before a corrupt journal does not hide the position of its incarnation's new replica", async () => {
  const { simulation, store, reopen } = await saved()
  for (const incarnation of [1, 2]) store.commits.raise(replica(incarnation), position(1, 9))
  await simulation.settle(store.close())
  const successor = replica(2, 'another')
  const restarted = await reopen()
  restarted.commits.retain([])
  restarted.commits.raise(successor, position(0, 5))
  await simulation.settle(restarted.close())
  const { commits } = await reopen()
  commits.retain([successor])
  assert.deepEqual([commits.get(successor), commits.size], [position(0, 5), 1])
})

test('the progress of 256 nodes survives a power cut, and its second file keeps its bytes', async () => {
  const { simulation, env, store, reopen } = await saved()
  const nodes = Array.from({ length: 256 }, (_, i) => ({ node: asNodeId(i + 1), directory: `d${i}` }))
  store.update({ histories: nodes.map((node) => ({ ...node, runs: [run] })) })
  await simulation.settle(store.save())
  for (const node of nodes) store.advance({ ...node, ...run, lsn: LSN + node.node })
  store.commits.raise(replica(1), position(1, 5))
  store.expediteSync()
  await simulation.settle(store.save())
  const fixture = new URL(`fixtures/v1-${PROGRESS_OVERFLOW_FILE}.bin`, import.meta.url)
  const bytes = Buffer.from(await simulation.settle(readWholeFile(env.disk, `/data/${PROGRESS_OVERFLOW_FILE}`)))
  if (process.env.CHRONIK_WRITE_FIXTURE === 'overflow') writeFileSync(fixture, bytes, { flag: 'wx' })
  assert.deepEqual(bytes, readFileSync(fixture))
  const reopened = await reopen()
  assert.deepEqual(
    nodes.map(({ directory }) => reopened.runsOf(directory)[0]?.lsn),
    nodes.map(({ node }) => LSN + node),
  )
})
