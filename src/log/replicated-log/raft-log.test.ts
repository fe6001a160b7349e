// Tests `RaftLog` with a single voter, on a store whose syncs the test controls.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { ClusterNode } from '#log/peers/cluster-node.ts'
import { baseOffsetAt, leaderEpochAt } from '#foundation/records/batch-header.ts'
import type { RaftGroup } from '#log/replication/group/group.ts'
import { RaftLog } from './raft-log.ts'
import type { CommitOutcome, ReplicatedLog } from './replicated-log.ts'
import { soleVoterOf, standaloneLogHost } from './testing/standalone.ts'
import { opaqueBatch } from './testing/batches.ts'
import { MemoryStore } from '#log/storage/testing/memory-store.ts'

const id = asLogId('t-0')
const spec = {
  id,
  directory: 't-0',
  config: { segmentBytes: 1 << 20, segmentMs: 1000, indexIntervalBytes: 4096 },
  voters: soleVoterOf(new MemoryStore()),
}
const CLOSED = { kind: 'unknown', reason: 'closed' }
const position = (epoch: number, offset: number) => ({ epoch: asLeaderEpoch(epoch), offset: asOffset(offset) })
const hostOver = (store: MemoryStore) => standaloneLogHost(store)

function appended(log: ReplicatedLog, batch: Uint8Array) {
  const result = log.append(batch)
  assert.ok(result.kind === 'accepted', JSON.stringify(result))
  return { ...result, committed: log.whenCommitted(result.end) }
}

/** Runs all ready callbacks, and returns whether the promise is still pending. */
async function waiting(promise: Promise<unknown>): Promise<boolean> {
  const idle = Symbol('idle')
  const turn = new Promise((resolve) => setImmediate(() => resolve(idle)))
  return (await Promise.race([promise, turn])) === idle
}

async function manual(): Promise<{ store: MemoryStore; log: RaftLog }> {
  const store = new MemoryStore()
  const log = await hostOver(store).open(spec)
  assert.ok(log instanceof RaftLog)
  store.autoSync = false
  return { store, log }
}

/** A log of five segments with two records each, which is committed up to offset 6. */
async function segmented(): Promise<{ store: MemoryStore; log: RaftLog }> {
  const { store, log } = await manual()
  for (let segment = 0; segment < 5; segment++) {
    appended(log, opaqueBatch(2))
    log.roll()
    if (segment < 3) store.sync()
  }
  return { store, log }
}

test('a log opens only after its vote, then its epoch start, are durable', async () => {
  const store = new MemoryStore()
  store.autoSync = false
  const opening = hostOver(store).open(spec)
  const stored = store.get(id)
  assert.ok(stored)
  assert.deepEqual(stored.hardState, { term: 1, votedFor: 1, suspect: false })
  assert.equal(stored.epochs.last, -1)
  assert.ok(await waiting(opening))
  store.sync()
  assert.ok(await waiting(opening))
  assert.deepEqual(stored.durableHardState, { term: 1, votedFor: 1, suspect: false })
  assert.equal(stored.epochs.last, 1)
  store.sync()
  const log = await opening
  assert.deepEqual(log.role, { kind: 'leader', epoch: 1, established: true })
  assert.deepEqual(log.logEnd, { epoch: 1, offset: 0 })
})

test('no process resumes an epoch, even one that died before its epoch start was durable', async () => {
  const store = new MemoryStore()
  await hostOver(store).open(spec)
  store.crash()
  assert.equal((await hostOver(store).open(spec)).role.epoch, 2)
  store.crash()
  store.autoSync = false
  void hostOver(store).open(spec)
  store.sync()
  await waiting(Promise.resolve())
  store.crash()
  assert.equal(store.get(id)?.epochs.last, 2)
  store.autoSync = true
  assert.equal((await hostOver(store).open(spec)).role.epoch, 4)
})

test('an append is stamped in place, and committed only when durable', async () => {
  const { store, log } = await manual()
  const seen: string[] = []
  log.observe({ onCommitted: (offset) => seen.push(`committed ${offset}`) })
  const first = opaqueBatch(3)
  const a = appended(log, first)
  const second = opaqueBatch(2)
  const b = appended(log, second)
  assert.deepEqual([a.baseOffset, a.end], [0, { epoch: 1, offset: 3 }])
  assert.deepEqual([b.baseOffset, b.end], [3, { epoch: 1, offset: 5 }])
  assert.deepEqual([baseOffsetAt(second, 0), leaderEpochAt(second, 0)], [3, 1])
  assert.equal(log.highWatermark, 0)
  assert.ok(await waiting(Promise.race([a.committed, b.committed])))
  void a.committed.then(() => seen.push('a'))
  void b.committed.then(() => seen.push('b'))
  store.sync()
  assert.deepEqual(await b.committed, { kind: 'committed' })
  assert.equal(log.highWatermark, 5)
  assert.deepEqual(seen, ['committed 5', 'a', 'b'])
})

test('appends that were not durable are lost in a power failure, and their offsets are reused', async () => {
  const { store, log } = await manual()
  appended(log, opaqueBatch(1))
  store.sync()
  const lost = appended(log, opaqueBatch(4))
  store.crash()
  assert.ok(await waiting(lost.committed))
  store.autoSync = true
  const again = await hostOver(store).open(spec)
  assert.deepEqual([again.logEnd, again.highWatermark], [{ epoch: 2, offset: 1 }, 1])
  assert.equal(appended(again, opaqueBatch(1)).baseOffset, 1)
})

test('each whenCommitted waits for its own position, in whatever order they are called', async () => {
  const { store, log } = await manual()
  const order: number[] = []
  const ends = [1, 2, 3].map(() => appended(log, opaqueBatch(1)).end)
  for (const i of [2, 0, 1]) {
    const end = ends[i]
    assert.ok(end)
    void log.whenCommitted(end).then(() => order.push(i))
  }
  const beyond = log.whenCommitted({ epoch: asLeaderEpoch(1), offset: asOffset(4) })
  store.sync()
  assert.ok(await waiting(beyond))
  assert.deepEqual(order, [0, 1, 2])
  assert.deepEqual(await log.whenCommitted({ epoch: asLeaderEpoch(1), offset: asOffset(2) }), { kind: 'committed' })
})

test('a full disk and a stale epoch refuse the append and leave no trace', async () => {
  const { store, log } = await manual()
  log.observe({ onAppended: () => assert.fail('an observer saw a rejected append') })
  assert.deepEqual(log.append(opaqueBatch(1), { expectedEpoch: asLeaderEpoch(2) }), {
    kind: 'rejected',
    reason: 'fenced-epoch',
  })
  store.full = true
  assert.deepEqual(log.append(opaqueBatch(1)), { kind: 'rejected', reason: 'storage-full' })
  assert.equal(log.logEnd.offset, 0)
})

test('closing the host commits what becomes durable, and a drop leaves pending appends unknown', async () => {
  const store = new MemoryStore()
  const host = hostOver(store)
  const log = await host.open(spec)
  const other = await host.open({ ...spec, id: asLogId('u-0'), directory: 'u-0' })
  store.autoSync = false
  const unsynced = appended(other, opaqueBatch(1)).committed
  const dropping = host.drop(other.id)
  assert.deepEqual(await unsynced, { kind: 'unknown', reason: 'closed' })
  assert.ok(await waiting(dropping))
  store.sync()
  await dropping
  store.autoSync = true
  assert.equal(store.get(other.id), undefined)
  const last = appended(log, opaqueBatch(1)).committed
  let closed = 0
  log.observe({ onClosed: () => closed++ })
  await host.close()
  assert.deepEqual(await last, { kind: 'committed' })
  assert.equal(closed, 1)
  await assert.rejects(host.open(spec), { code: 'closed' })
  assert.deepEqual(log.append(opaqueBatch(1)), { kind: 'rejected', reason: 'closed' })
})

test('the log start advances at most to the commit, and observers are notified', async () => {
  const store = new MemoryStore()
  const log = await hostOver(store).open(spec)
  await appended(log, opaqueBatch(5)).committed
  await appended(log, opaqueBatch(5)).committed
  const starts: number[] = []
  log.observe({ onLogStartChanged: (offset) => starts.push(offset) })
  assert.deepEqual(await log.advanceLogStart(asOffset(5)), { kind: 'committed' })
  assert.deepEqual([log.logStart, starts], [5, [5]])
  await assert.rejects(() => log.advanceLogStart(asOffset(11)), /an invariant of a log was violated/)
})

test('an observer that fails ends the process', async () => {
  const store = new MemoryStore()
  const deaths: string[] = []
  const host = standaloneLogHost(store, {
    fatal(message) {
      deaths.push(message)
      throw new Error(message)
    },
  })
  const log = await host.open(spec)
  store.autoSync = false
  log.observe({
    onCommitted: () => {
      throw new Error('lost track')
    },
  })
  appended(log, opaqueBatch(1))
  assert.throws(() => store.sync())
  assert.equal(deaths.length, 1)
})

test('R10: local records are released only if there are observers, and all of them allow it', async () => {
  const { store, log } = await segmented()
  store.autoSync = true
  const release = async () => [await log.release(asOffset(2)), log.localStart]
  log.observe({})()
  assert.deepEqual(await release(), [false, 0])
  for (const objector of [{}, { allowsRelease: () => false }]) {
    const stops = [objector, { allowsRelease: () => true }].map((observer) => log.observe(observer))
    assert.deepEqual(await release(), [false, 0])
    for (const stop of stops) stop()
  }
  log.observe({ allowsRelease: () => true })
  assert.deepEqual(await release(), [true, 2])
})

test('R10: a release deletes only whole segments below both its offset and the commit', async () => {
  for (const [to, localStart] of [
    [1, 0],
    [3, 2],
    [4, 4],
    [10, 6],
  ] as const) {
    const { store, log } = await segmented()
    log.observe({ allowsRelease: () => true })
    const released = log.release(asOffset(to))
    await waiting(released)
    store.sync()
    assert.deepEqual([await released, log.localStart, log.logStart], [localStart > 0, localStart, 0], `to ${to}`)
  }
})

test('R10: only committed segments are rewritten', async (t) => {
  const { store, log } = await segmented()
  const rewrite = t.mock.method(store.get(id)!, 'rewriteSegments')
  for (const to of [6, 8]) await log.rewriteSegments({ from: asOffset(0), to: asOffset(to) })
  assert.deepEqual(
    rewrite.mock.calls.map((call) => call.arguments),
    [[{ from: 0, to: 6 }]],
  )
})

test('while its host closes, a log accepts no append and deletes nothing', async (t) => {
  const store = new MemoryStore()
  const host = hostOver(store)
  const log = await host.open(spec)
  log.observe({ allowsRelease: () => true })
  await appended(log, opaqueBatch(2)).committed
  log.roll()
  await appended(log, opaqueBatch(2)).committed
  const rewrite = t.mock.method(store.get(id)!, 'rewriteSegments')
  store.autoSync = false
  const closing = host.close()
  assert.ok(await waiting(closing))
  assert.deepEqual(log.append(opaqueBatch(1)), { kind: 'rejected', reason: 'closed' })
  const to = asOffset(2)
  const deletions = Promise.all([
    log.release(to),
    log.advanceLogStart(to),
    log.rewriteSegments({ from: asOffset(0), to }),
  ])
  assert.equal(await waiting(deletions), false)
  assert.deepEqual(await deletions, [false, CLOSED, undefined])
  assert.deepEqual([log.localStart, rewrite.mock.callCount()], [0, 0])
  store.sync()
  await closing
})

test('a closed log ends every wait as unknown, and ignores later commits', async () => {
  const { store, log } = await manual()
  const first = appended(log, opaqueBatch(1))
  store.sync()
  const second = appended(log, opaqueBatch(1))
  const waits = () => Promise.all([log.whenHeld(first.end, 2), log.whenCommitted(second.end), log.readBarrier()])
  const held = log.whenHeld(first.end, 2)
  assert.ok(await waiting(held))
  const seen: string[] = []
  log.observe({ onClosed: () => seen.push('closed'), onCommitted: () => seen.push('committed') })
  log.end()
  log.refuseAppends()
  log.end()
  assert.equal(await waiting(held), false)
  assert.deepEqual([await held, await second.committed, ...(await waits())], Array(5).fill(CLOSED))
  store.sync()
  log.onRole()
  assert.deepEqual([log.highWatermark, log.role.kind, seen], [1, 'follower', ['closed']])
})

test('R10: a truncation never raises the high watermark, and a reset moves it to the new log start', async () => {
  const { log } = await segmented()
  const commits: number[] = []
  log.observe({ onCommitted: (offset) => commits.push(offset) })
  const highWatermarks = [
    () => log.onTruncated(position(1, 8)),
    () => log.onLogStart(asOffset(2)),
    () => log.onCommitted(position(2, 6)),
    () => log.onTruncated(position(-1, 0)),
    () => log.onLogStart(asOffset(4)),
    () => log.onCommitted(position(2, 5)),
  ].map((event) => {
    event()
    return log.highWatermark
  })
  assert.deepEqual([highWatermarks, commits], [[6, 6, 6, 0, 4, 5], [5]])
})

test('the first observer that knows tiered storage says which records a new replica may skip', async () => {
  const { log } = await manual()
  const range = { from: asOffset(0), to: asOffset(9) }
  log.observe({})
  assert.deepEqual([log.remoteEnd(), log.verifyRemote(range)], [undefined, undefined])
  log.observe({ remoteEnd: () => asOffset(4), verifyRemote: () => Promise.resolve(asOffset(2)) })
  log.observe({})
  assert.deepEqual([log.remoteEnd(), await log.verifyRemote(range)], [4, 2])
})

test('R5: a sole voter that may have lost data opens as a follower, which confirms and deletes nothing', async () => {
  const store = new MemoryStore()
  await hostOver(store).open(spec)
  store.crash()
  store.get(id)!.saveHardState({ term: 2, votedFor: undefined, suspect: true })
  store.sync()
  const opening = hostOver(store).open(spec)
  assert.equal(await waiting(opening), false)
  const log = await opening
  const outcomes = [log.readBarrier(), log.whenCommitted(position(2, 1)), log.advanceLogStart(asOffset(1))]
  assert.deepEqual(await Promise.all(outcomes), Array(3).fill({ kind: 'unknown', reason: 'leadership-lost' }))
})

test('R7: a removed replica is deleted, and leaves a tombstone that keeps it from voting again', async () => {
  const store = new MemoryStore()
  const host = hostOver(store)
  const log = await host.open(spec)
  await host.remove(id, asLeaderEpoch(3))
  assert.deepEqual([host.isStored(id), host.get(id), log.role.kind], [false, undefined, 'follower'])
  assert.deepEqual(store.tombstones.get(id), { term: 3, votedFor: 1, suspect: false, floor: position(3, 0) })
  await host.drop(id)
  assert.equal(store.tombstones.size, 0)
})

test('R7: a replica is not removed for an epoch that its log has passed, or in which it is a voter', async () => {
  for (const epoch of [0, 1]) {
    const host = hostOver(new MemoryStore())
    await host.open(spec)
    await assert.rejects(() => host.remove(id, asLeaderEpoch(epoch)), /an invariant of a log was violated/)
    assert.ok(host.isStored(id))
  }
})

test('a log is short of disk only if the local disk is nearly full, or the disk of one of its own nodes is full', (t) => {
  const store = new MemoryStore()
  const logs = hostOver(store)
  const seen = () => [logs.peerStorageFull, ...[2, 3].map((node) => logs.isShortOfDisk([1, node].map(asNodeId)))]
  assert.deepEqual(seen(), [false, false, false])
  t.mock.getter(ClusterNode.prototype, 'fullPeers', () => new Set([asNodeId(3)]))
  assert.deepEqual(seen(), [true, false, true])
  store.nearlyFull = true
  assert.deepEqual(seen(), [true, true, true])
})

test('a defect in an append halts the node and rejects the append, and any other error reaches the caller', async (t) => {
  const store = new MemoryStore()
  const deaths: unknown[] = []
  const log = await standaloneLogHost(store, { fatal: (_, cause) => deaths.push(cause) as never }).open(spec)
  const errors = [new Error('an I/O error'), new TypeError('a defect')]
  const thrown = errors.values()
  t.mock.method(store.get(id)!, 'append', () => {
    throw thrown.next().value!
  })
  assert.throws(() => log.append(opaqueBatch(1)), /an I\/O error/)
  assert.deepEqual(log.append(opaqueBatch(1)), { kind: 'rejected', reason: 'closed' })
  assert.deepEqual(deaths, [errors[1]])
})

test('observers hear of each change of role once, and a wait never outlives the leadership of its epoch', () => {
  const leader = { role: 'leader', term: 1, established: false, leader: 1 }
  const follower = { role: 'follower', term: 1, established: false, leader: 2 }
  for (const [before, change, notifications, reason] of [
    [leader, {}, 0, undefined],
    [leader, { established: true }, 1, undefined],
    [leader, { term: 2 }, 1, 'leadership-lost'],
    [leader, { role: 'follower', term: 2 }, 1, 'leadership-lost'],
    [leader, { role: 'follower' }, 1, 'quorum-lost'],
    [follower, {}, 0, undefined],
    [follower, { leader: undefined }, 1, undefined],
    [follower, { term: 2 }, 1, undefined],
    [{ ...follower, leader: undefined }, { role: 'leader' }, 1, undefined],
  ] as const) {
    const raft = { ...before, commit: position(1, 0) }
    const log = new RaftLog({ id, raft } as unknown as RaftGroup, { fatal: (message) => assert.fail(message) })
    const seen = { notifications: 0, outcome: undefined as CommitOutcome | undefined }
    log.observe({ onRoleChanged: () => seen.notifications++ })
    if (before === leader) log.onceCommitted(position(1, 1), (outcome) => (seen.outcome = outcome))
    Object.assign(raft, change)
    log.onRole()
    const outcome = reason && { kind: 'unknown', reason }
    assert.deepEqual(seen, { notifications, outcome }, JSON.stringify([before, change]))
  }
})
