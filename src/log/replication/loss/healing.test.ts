// Tests the repair of a damaged replica from its leader, RPC by RPC: the requests, the responses, and when repair is abandoned (law R5).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { EpochTable } from '#foundation/base/epoch-table.ts'
import { nextTurns } from '#foundation/env/node/testing/event-loop.ts'
import { StoreError, UnreadableError } from '#log/storage/store.ts'
import { CallError } from '#log/peers/rpc.ts'
import { tieredDamageEndOffset } from './healing.ts'
import { at, buildSingleRecordBatch } from '../testing/fake-log.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'
import { records, sick, thriceSick, Ward } from '../testing/repair-ward.ts'

/** An established leader with all records on disk: six small ones, and three that are too large for one response. */
function leading(): Ward {
  const group = new RaftGroupHarness().established()
  for (let i = 0; i < 3; i++) group.write(150 * 1024)
  group.log.memoryStart = group.log.end.offset
  group.takeTrace()
  return new Ward(group)
}

// Repair

test('a damaged replica fetches the range from its leader, in as many requests as needed, and is intact again', async () => {
  const ward = sick()
  const answers = [records(2), records(3)]
  ward.answer = () => answers.shift()!
  await ward.heal()
  assert.deepEqual(ward.asked, ['2 to 4 of 2', '3 to 4 of 2'])
  assert.equal(ward.group.log.damage, undefined)
  assert.deepEqual(ward.time.timerCount, 0)
  assert.equal(ward.log.messages.at(-1), 'a damaged replica was repaired')
  assert.ok(ward.group.takeTrace().includes('dirty'))
})

test('repair starts once, however often the damage is reported, and again for later damage', async () => {
  const ward = sick()
  const answered = Promise.withResolvers<Uint8Array>()
  ward.answer = () => answered.promise
  await ward.heal()
  await ward.heal()
  assert.equal(ward.asked.length, 1)
  answered.resolve(await records(2, 3))
  await nextTurns(3)
  ward.group.log.damaged(1, 2)
  ward.answer = () => records(1)
  await ward.heal()
  assert.deepEqual(ward.asked, ['2 to 4 of 2', '1 to 2 of 2'])
  assert.equal(ward.group.log.damage, undefined)
})

test('records below the log start are not requested, because the leader does not have them', async () => {
  const ward = sick()
  ward.group.log.advanceLogStart(asOffset(3))
  ward.answer = () => records(3)
  await ward.heal()
  assert.deepEqual(ward.asked, ['3 to 4 of 2'])
})

test('repair waits for a remote leader, and a damaged leader transfers its leadership instead of fetching', async () => {
  const ward = sick()
  ward.answer = () => records(2, 3)
  ward.group.goesDown(2)
  await ward.heal()
  assert.deepEqual(ward.asked, [])
  ward.group.comesUp(2)
  ward.group.append()
  await ward.retry()
  assert.deepEqual(ward.asked, ['2 to 4 of 2'])
  const leader = leading()
  leader.group.log.damaged(2, 4)
  await leader.heal()
  await leader.retry()
  assert.deepEqual([leader.asked, leader.handedOver], [[], 2])
})

test('a range that no replica can supply does not keep later ones from being repaired', async () => {
  const { ward, askedFrom, run } = thriceSick()
  ward.answer = () => (askedFrom() === 1 ? records() : records(askedFrom()))
  assert.deepEqual(await run(5), [1])
})

test('neither do ranges in whose repair the disk fails', async () => {
  const { run } = thriceSick((from) => {
    if (from < 5) throw new UnreadableError('EIO')
  })
  assert.deepEqual(await run(75), [1, 3])
})

test('a replica that does not respond is not asked for the other ranges', async () => {
  const { ward, run } = thriceSick()
  ward.answer = () => (ward.asked.at(-1)!.endsWith('2') ? Promise.reject(new CallError('gone')) : records())
  await run(4)
  assert.deepEqual(ward.asked.slice(-4), ['1 to 2 of 2', '1 to 2 of 3', '3 to 4 of 3', '5 to 6 of 3'])
})

test('the other voters are asked with a back-off, which progress resets', async () => {
  const { ward } = thriceSick()
  ward.answer = () => records()
  await ward.heal()
  const searchedAtMs: number[] = []
  for (let nowMs = 500; nowMs <= 10_000; nowMs += 500) {
    const answers = nowMs === 6_500 ? [records(1)] : []
    ward.answer = () => answers.shift() ?? records()
    await ward.retry()
    if (ward.asked.at(-1)!.endsWith('of 3')) searchedAtMs.push(nowMs)
  }
  assert.deepEqual(searchedAtMs, [2_000, 6_000, 8_000])
})

const FRUITLESS: Readonly<Record<string, (ward: Ward) => void>> = {
  'the leader is not sure of it': (ward) => (ward.answer = () => Promise.resolve(new Uint8Array())),
  'the call fails': (ward) => (ward.answer = () => Promise.reject(new Error('gone'))),
  'the log is changed meanwhile': (ward) => (ward.group.log.changesOnRepair = 1),
}
for (const [what, happens] of Object.entries(FRUITLESS)) {
  test(`repair is retried after a delay if ${what}`, async () => {
    const ward = sick()
    ward.answer = () => records(2, 3)
    happens(ward)
    await ward.heal()
    assert.deepEqual(ward.asked, ['2 to 4 of 2'])
    assert.equal(ward.group.log.damage?.from, 2)
    assert.ok(!ward.log.messages.includes('a damaged replica was repaired'))
    ward.answer = () => records(2, 3)
    await ward.retry()
    assert.equal(ward.asked.length, 2)
    assert.equal(ward.group.log.damage, undefined)
  })
}

test('R16: the records of a peer that may have diverged repair nothing', async () => {
  const ward = sick()
  ward.answer = () => records(2, 3)
  ward.mayHaveDiverged = true
  await ward.heal()
  assert.equal(ward.group.log.damage?.from, 2)
  ward.mayHaveDiverged = false
  await ward.retry()
  assert.equal(ward.group.log.damage, undefined)
})

test('an empty response repairs nothing', async () => {
  const ward = sick()
  await ward.heal()
  assert.ok(!ward.group.trace.some((line) => line.startsWith('repair')))
  assert.deepEqual(ward.log.messages, ['a replica has corrupt data, which will be fetched again'])
})

const ENDS: Readonly<Record<string, (ward: Ward) => void>> = {
  'the node ends': (ward) => ward.healing.close(),
  'the group is gone': (ward) => (ward.present = undefined),
  'another replica is in its place': (ward) => (ward.present = new RaftGroupHarness()),
}
for (const [what, happens] of Object.entries(ENDS)) {
  test(`repair ends if ${what} while a response is in flight`, async () => {
    const ward = sick()
    const answered = Promise.withResolvers<Uint8Array>()
    ward.answer = () => answered.promise
    await ward.heal()
    happens(ward)
    answered.resolve(await records(2, 3))
    await nextTurns(3)
    await ward.retry()
    await ward.retry()
    assert.equal(ward.asked.length, 1)
    assert.equal(ward.group.log.damage?.from, 2)
    assert.ok(!ward.log.messages.includes('a damaged replica was repaired'))
  })
}

test('a closing node starts no repair', async () => {
  const ward = sick()
  ward.healing.close()
  await ward.heal()
  assert.deepEqual([ward.asked, ward.log.messages], [[], []])
})

test('a sole replica has no source to repair from', async () => {
  const ward = new Ward(new RaftGroupHarness({ voters: 1, up: [], damage: [2, 4] }))
  await ward.heal()
  assert.deepEqual([ward.handedOver, ward.time.timerCount], [0, 0])
  assert.deepEqual(ward.log.messages, ['the only replica of a partition has corrupt data'])
})

test('R10: if either side removed tombstones in the range, the log is reset, provided the replica can be spared', async () => {
  const there = sick()
  there.answer = () => records(2, 3)
  there.tombstonesRemovedBelow = 3
  await there.heal()
  assert.equal(there.group.log.damage?.from, 2)
  there.permit = () => Promise.resolve('granted')
  await there.retry()
  assert.deepEqual([there.group.raft.suspect, there.group.log.end.offset], [true, 0])
  const here = sick()
  here.answer = () => records(2, 3)
  here.permit = () => Promise.resolve('granted')
  here.group.log.tombstonesRemovedBelow = asOffset(5)
  await here.heal()
  assert.ok(here.group.raft.suspect)
})

test('R5: a replica that acknowledges despite its damage stops that, and asks again, before it discards its log', async () => {
  const ward = sick()
  const acknowledges = (): boolean => ward.healing.toleratesDamage(ward.group.group, 'acknowledging')
  const retryWith = async (isGranted: boolean): Promise<boolean[]> => {
    ward.permit = () => Promise.resolve(isGranted ? 'granted' : 'refused')
    await ward.retry()
    return [acknowledges(), ward.group.raft.suspect]
  }
  ward.tombstonesRemovedBelow = 5
  await ward.heal()
  for (let i = 0; i < 10; i++) await ward.retry()
  assert.ok(acknowledges())
  assert.deepEqual(await retryWith(true), [false, false])
  assert.deepEqual(await retryWith(false), [true, false])
  assert.deepEqual(await retryWith(true), [false, false])
  assert.deepEqual(await retryWith(true), [false, true])
})

test('R5: a range that is only unreadable is fetched after 30 s, and resets the log after 5 minutes', async () => {
  const ward = sick()
  ward.group.log.isUnreadable = true
  ward.answer = () => records(2, 3)
  ward.tombstonesRemovedBelow = 3
  ward.permit = () => Promise.resolve('granted')
  await ward.heal()
  let waitedMs = 0
  for (; ward.asked.length === 0 && waitedMs < 60_000; waitedMs += 500) await ward.retry()
  assert.equal(waitedMs, 30_000)
  for (; !ward.group.raft.suspect && waitedMs < 600_000; waitedMs += 500) await ward.retry()
  assert.equal(waitedMs, 300_000)
})

test('R10: tombstones removed below the damage on the leader, or up to its end locally, do not prevent a repair', async () => {
  const ward = sick()
  ward.answer = () => records(2, 3)
  ward.permit = () => Promise.resolve('granted')
  ward.tombstonesRemovedBelow = 2
  ward.group.log.tombstonesRemovedBelow = asOffset(4)
  await ward.heal()
  assert.equal(ward.group.log.damage, undefined)
  assert.ok(!ward.group.raft.suspect)
})

test('a replica that lost its snapshot requests it from its leader, and retries after a delay', async () => {
  const group = new RaftGroupHarness()
  const ward = new Ward(group)
  assert.ok(group.group.needSnapshot())
  await ward.heal()
  assert.deepEqual([ward.asked, ward.time.timerCount], [[], 1])
  group.append()
  await ward.retry()
  assert.deepEqual(ward.asked, ['snapshot of 2'])
  ward.snapshotAnswer = () => Promise.reject(new CallError('gone'))
  await ward.retry()
  assert.deepEqual(ward.asked, ['snapshot of 2', 'snapshot of 2'])
  assert.equal(ward.time.timerCount, 1)
})

test('if the leader has released the range, the replica requests an install, which says what to release', async () => {
  const ward = sick()
  ward.elsewhere = true
  await ward.heal()
  assert.deepEqual(ward.asked, ['2 to 4 of 2', 'snapshot of 2'])
  ward.group.log.release(asOffset(3))
  ward.elsewhere = false
  ward.answer = () => records(3)
  await ward.retry()
  assert.deepEqual(ward.asked.slice(2), ['3 to 4 of 2'])
  assert.equal(ward.group.log.damage, undefined)
})

test('a released range above the lowest damage requests no install, which could release only the lowest', async () => {
  const { ward, askedFrom, run } = thriceSick()
  ward.answer = () => {
    ward.elsewhere = askedFrom() > 1
    return records()
  }
  await run(4)
  assert.ok(ward.asked.includes('3 to 4 of 2'))
  assert.ok(!ward.asked.includes('snapshot of 2'))
})

test("R10: if the log start has passed the damage, the leader's snapshot is requested so that the log start can move", async () => {
  const ward = sick()
  const { group } = ward
  const kept = Promise.withResolvers<void>()
  group.keeps = kept.promise
  const passedTo = (logStart: number): void =>
    group.append({ prev: at(2, 6), starts: [], commit: at(2, 6), logStart: asOffset(logStart) })
  passedTo(2)
  await ward.heal()
  passedTo(3)
  await ward.retry()
  assert.deepEqual(ward.asked, ['2 to 4 of 2', 'snapshot of 2', '2 to 4 of 2'])
  kept.resolve()
  await nextTurns(3)
  ward.answer = () => records(3)
  await ward.retry()
  assert.deepEqual(ward.asked.slice(3), ['3 to 4 of 2'])
  assert.equal(group.log.damage, undefined)
})

// Serving

test('a leader returns the requested range, up to the size limit of a response', async () => {
  const ward = leading()
  const serving = ward.serve(6, 9)
  ward.group.log.answerRead()
  const [bytes] = await serving
  assert.ok(bytes !== undefined && bytes > 150 * 1024 && bytes < 256 * 1024)
})

test('a replica that lacks part of the range returns nothing, and a follower serves what it has', async () => {
  const ward = leading()
  assert.deepEqual(await ward.serve(6, 10), [])
  assert.equal(ward.group.log.reads.length, 0)
  ward.group.log.advanceLogStart(asOffset(3))
  assert.deepEqual(await ward.serve(2, 4), [])
  const follower = sick()
  follower.group.log.damage = undefined
  follower.group.log.memoryStart = asOffset(0)
  assert.equal((await follower.serve(1, 2)).length, 1)
  follower.present = undefined
  assert.deepEqual(await follower.serve(1, 2), [])
})

test('a leader whose own range is damaged returns nothing, and any other failure is an error', async () => {
  const ward = leading()
  const corrupt = ward.serve(6, 9)
  ward.group.log.failRead(new StoreError('corrupt', 'a wrong CRC'))
  assert.deepEqual(await corrupt, [])
  const broken = ward.serve(6, 9)
  ward.group.log.failRead(new Error('broken'))
  await assert.rejects(broken, /broken/)
})

test('a response says which tombstones were removed', async () => {
  const ward = leading()
  ward.group.log.tombstonesRemovedBelow = asOffset(5)
  assert.deepEqual(await ward.head(), [5, 0])
  ward.present = undefined
  assert.deepEqual(await ward.head(), [0, 0])
})

test('R5: a response reports corruption of the responding replica, but not a read error', async () => {
  const ward = sick()
  assert.deepEqual(await ward.head(), [0, 4])
  ward.group.log.isUnreadable = true
  assert.deepEqual(await ward.head(), [0, 0])
})

test('a leader notes which follower has asked for a range', async () => {
  const ward = leading()
  await ward.head()
  const damaged = [2, 3].filter((node) => ward.group.group.followers.mayBeDamaged(asNodeId(node)))
  assert.deepEqual(damaged, [3])
})

test('a response says whether the leader has released the range to tiered storage', async () => {
  const ward = leading()
  for (let i = 0; i < 2; i++) ward.group.write()
  ward.group.log.release(asOffset(10))
  assert.deepEqual(await ward.head(), [0, 0])
  ward.group.log.release(asOffset(11))
  assert.deepEqual(await ward.head(), [0, 2])
  ward.group.log.advanceLogStart(asOffset(11))
  assert.deepEqual(await ward.head(), [0, 0])
  // A follower never reports that a range has moved to tiered storage.
  const follower = sick()
  follower.group.log.release(asOffset(11))
  assert.deepEqual(await follower.head(), [0, 0])
})

test("a release repairs damage only below a leader's local start that is above its log start, in the same log", () => {
  const epochs = [{ epoch: asLeaderEpoch(1), start: asOffset(0) }]
  const leader = { logStart: asOffset(1), begin: asOffset(5), epochs }
  const log = { damage: { from: asOffset(2), to: asOffset(4) }, epochs: new EpochTable(epochs), end: at(1, 6) }
  assert.equal(tieredDamageEndOffset(log, leader), 4)
  assert.equal(tieredDamageEndOffset(log, { ...leader, begin: asOffset(3) }), 3)
  assert.equal(tieredDamageEndOffset(log, { ...leader, begin: asOffset(2) }), undefined)
  assert.equal(tieredDamageEndOffset(log, { ...leader, logStart: asOffset(5) }), undefined)
  const other = [...epochs, { epoch: asLeaderEpoch(2), start: asOffset(3) }]
  assert.equal(tieredDamageEndOffset(log, { ...leader, epochs: other }), undefined)
  assert.equal(tieredDamageEndOffset({ ...log, damage: undefined }, leader), undefined)
})

test('a snapshot is sent to the voter that asks for it', async () => {
  const ward = leading()
  ward.group.takeTrace()
  await ward.askForSnapshot(9)
  assert.deepEqual(ward.group.takeTrace(), [])
  await ward.askForSnapshot(3)
  assert.deepEqual(ward.group.takeTrace(), ['dirty'])
  ward.present = undefined
  await ward.askForSnapshot(3)
  assert.deepEqual(ward.group.takeTrace(), [])
})

test('a request with an invalid range is rejected', async () => {
  const ward = leading()
  await assert.rejects(ward.serve(-1, 4), /a range from -1 to 4/)
  await assert.rejects(ward.serve(4, 4), /a range from 4 to 4/)
  await assert.rejects(ward.serve(1, 4, 1), /a range from 1 to 4/)
})

// What a damaged replica acknowledges

test('damage above the durable end does not lower the acknowledged position', () => {
  const group = new RaftGroupHarness()
  group.append({}, [buildSingleRecordBatch(2, 6)])
  group.log.durable = at(2, 6)
  group.log.durableHardState = group.log.hardState
  group.takeSent()
  group.log.damaged(6, 7)
  const [ack] = group.takeSent()
  assert.ok(ack?.message.kind === 'ack')
  assert.deepEqual(ack.message.durable, at(2, 6))
})
