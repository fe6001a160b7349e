// Tests a leader's sending side, message by message: the in-flight send window, reads from disk, and reads that become
// stale.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { StoreError, UnreadableError } from '#log/storage/store.ts'
import { GroupCatchUp } from '../group/group-catch-up.ts'
import { at } from '../testing/fake-log.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'

/** Lets the callbacks of settled promises run. */
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

const MIB = 1 << 20
const term = asLeaderEpoch

/** Returns the first offset and record count of each append sent to the follower since the last call. */
function takeSentTo(group: RaftGroupHarness, to: number): string[] {
  return group
    .takeSent()
    .filter((sent) => sent.to === to)
    .map(({ message }) => {
      if (message.kind !== 'append') return message.kind
      const { prev, batches } = message
      return `${prev.offset} + ${batches.length}`
    })
}

/** An established leader with a dozen further records of 1 MiB each, sent as far as the send window allows. */
function withFullWindow(): RaftGroupHarness {
  const group = new RaftGroupHarness().established()
  for (let i = 0; i < 12; i++) group.write(MIB)
  group.group.pump()
  return group
}

// The in-flight send window

test('on a lane with a backlog, bulk records wait in the log, and small appends do not', () => {
  const group = new RaftGroupHarness().established()
  group.backlogged.add(2)
  for (const offset of [6, 7]) {
    group.write(100)
    group.group.pump()
    assert.deepEqual(takeSentTo(group, 2), [`${offset} + 1`])
  }
  for (let i = 0; i < 6; i++) group.write(MIB / 4)
  group.group.pump()
  assert.deepEqual(takeSentTo(group, 2), ['8 + 1'])
  group.ack(2, { durable: at(2, 9) })
  group.group.pump()
  assert.deepEqual(takeSentTo(group, 2), ['9 + 1'])
  group.backlogged.clear()
  group.group.pump()
  assert.notDeepEqual(takeSentTo(group, 2), [])
})

test('a follower has at most 8 MB in flight, and acknowledgements free the window', () => {
  const group = withFullWindow()
  const first = ['6 + 1', '7 + 1', '8 + 1', '9 + 1', '10 + 1', '11 + 1', '12 + 1', '13 + 1']
  assert.deepEqual(takeSentTo(group, 2), first)
  group.group.pump()
  assert.deepEqual(takeSentTo(group, 2), [])
  group.ack(2, { durable: at(2, 8), accepted: at(2, 14) })
  group.group.pump()
  assert.deepEqual(takeSentTo(group, 2), ['14 + 1', '15 + 1'])
  group.ack(2, { durable: at(2, 16) })
  group.group.pump()
  assert.deepEqual(takeSentTo(group, 2), ['16 + 1', '17 + 1'])
  group.ack(2)
  for (let i = 0; i < 12; i++) group.write(MIB)
  group.group.pump()
  assert.equal(takeSentTo(group, 2).length, 8)
})

test('small records are sent together, from memory, in the turn in which they are appended', () => {
  const group = new RaftGroupHarness().established()
  for (let i = 0; i < 5; i++) group.write()
  group.group.pump()
  assert.deepEqual(takeSentTo(group, 2), ['6 + 5'])
  assert.equal(group.log.reads.length, 0)
})

const LOST: Readonly<Record<string, (group: RaftGroupHarness) => void>> = {
  'its connection ended': (group) => {
    group.goesDown(2)
    group.comesUp(2)
  },
  'its log does not hold what the messages follow on': (group) => {
    const [prev, end] = [at(2, 12), at(2, 6)]
    const epochs = [
      { epoch: term(1), start: asOffset(0) },
      { epoch: term(2), start: asOffset(6) },
    ]
    group.receive(2, { kind: 'mismatch', term: term(2), prev, end, epochs, logStart: asOffset(0) })
  },
  'its disk was full, until it is asked again': (group) => {
    group.receive(2, { kind: 'deferred', term: term(2) })
    group.tick()
  },
  'another led meanwhile': (group) => {
    group.receive(2, { kind: 'higher-term', term: term(3) })
    group.lead()
  },
}
for (const [what, happens] of Object.entries(LOST)) {
  test(`appends in flight to a follower are forgotten if ${what}`, () => {
    const group = withFullWindow()
    group.takeSent()
    happens(group)
    group.group.pump()
    assert.equal(takeSentTo(group, 2).length, 1)
  })
}

test("appends in flight no longer occupy the window after a follower's log is reset", () => {
  const group = new RaftGroupHarness().established()
  const takeSent = () => group.takeSent().filter(({ to }) => to === 2)
  for (let i = 0; i < 4; i++) group.write(MIB)
  group.group.pump()
  group.sync()
  for (const follower of [2, 3]) group.ack(follower)
  group.group.pump()
  takeSent()
  for (let i = 0; i < 7; i++) group.write(MIB)
  group.group.pump()
  group.sync()
  group.ack(3)
  assert.equal(takeSent().filter(({ bytes }) => bytes.length > 0).length, 7)
  // Simulate a compaction that removes tombstones which the follower has not received.
  group.log.tombstonesRemovedBelow = group.raft.end.offset
  group.write()
  group.sync()
  group.log.tombstonesRemovedBelow = group.raft.end.offset
  group.write()
  group.group.pump()
  const install = takeSent().map(({ message }) => message.kind)
  assert.deepEqual(install, ['install'])
  for (let i = 0; i < 20; i++) group.write(MIB)
  group.sync()
  // The follower resets its log, so it never acknowledges the seven appends in flight.
  const begunBelow = group.log.tombstonesRemovedBelow
  const sent: number[] = []
  let held = at(1, 0)
  for (let rounds = 0; rounds < 50 && held.offset < group.raft.end.offset; rounds++) {
    group.ack(2, { durable: held, accepted: held, begunBelow })
    group.group.pump()
    const messages = takeSent()
    sent.push(messages.filter(({ bytes }) => bytes.length > 0).length)
    for (const { message } of messages) {
      assert.ok(message.kind === 'append')
      const { prev, starts, batches } = message
      held = { epoch: starts.at(-1)?.epoch ?? prev.epoch, offset: batches.at(-1)?.nextOffset ?? prev.offset }
    }
  }
  assert.deepEqual(held, group.raft.end)
  assert.deepEqual(sent.slice(0, 2), [9, 9])
})

test('other messages leave the in-flight window unchanged', () => {
  const group = withFullWindow()
  group.takeSent()
  group.receive(2, { kind: 'vote-refusal', term: term(2) })
  group.group.pump()
  assert.deepEqual(group.takeSent(), [])
})

test('an append that the connection refuses is sent after it drains', () => {
  const group = new RaftGroupHarness().established()
  group.takes = () => false
  group.write()
  group.group.pump()
  group.takes = () => true
  assert.deepEqual(takeSentTo(group, 2), [])
  group.group.pump()
  assert.deepEqual(takeSentTo(group, 2), ['6 + 1'])
})

// From the disk

/** An established leader whose records are evicted from memory at once. */
function onDisk(records: number, voters = 3): RaftGroupHarness {
  const up = Array.from({ length: voters - 1 }, (_, i) => i + 2)
  const group = new RaftGroupHarness({ voters, up }).established()
  for (let i = 0; i < records; i++) group.write()
  group.log.memoryStart = group.log.end.offset
  group.goesDown(3)
  return group
}

test('a follower that is behind is fed from the disk, read by read', async () => {
  const group = onDisk(3)
  group.group.pump()
  group.group.pump()
  assert.deepEqual(takeSentTo(group, 2), [])
  assert.equal(group.log.reads.length, 1)
  group.write()
  group.log.answerRead()
  await turn()
  assert.deepEqual(takeSentTo(group, 2), ['6 + 3', '9 + 1'])
})

test('the disk is read for two followers at once at most', async () => {
  const group = onDisk(3, 5)
  group.comesUp(3)
  group.group.pump()
  assert.equal(group.log.reads.length, 2)
  group.log.answerRead()
  await turn()
  assert.equal(group.log.reads.length, 2)
})

test("a read that the follower has overtaken is discarded, and sending resumes at the follower's position", async () => {
  const group = onDisk(3)
  group.group.pump()
  group.ack(2, { durable: at(2, 8) })
  group.log.answerRead()
  await turn()
  assert.deepEqual(takeSentTo(group, 2), [])
  group.log.answerRead()
  await turn()
  assert.deepEqual(takeSentTo(group, 2), ['8 + 1'])
})

test('a read is discarded if the follower has caught up meanwhile', async () => {
  const group = onDisk(3)
  group.group.pump()
  group.ack(2)
  group.takeTrace()
  group.log.answerRead()
  await turn()
  assert.deepEqual(group.takeTrace(), [])
  group.write()
  group.group.pump()
  assert.deepEqual(takeSentTo(group, 2), ['9 + 1'])
})

test('a read for a connection that ended meanwhile is not sent', async () => {
  const group = onDisk(3)
  group.group.pump()
  group.goesDown(2)
  group.comesUp(2)
  group.group.pump()
  group.log.answerRead()
  await turn()
  assert.deepEqual(takeSentTo(group, 2), [])
  group.log.answerRead()
  await turn()
  assert.deepEqual(takeSentTo(group, 2), ['6 + 3'])
})

for (const [what, happens, releases] of [
  ['keeps its permit while its append is in flight', () => {}, 0],
  ['returns its permit if the follower has caught up meanwhile', (group) => group.ack(2), 1],
  ['returns its permit if the connection has ended meanwhile', (group) => group.goesDown(2), 1],
] satisfies [string, (group: RaftGroupHarness) => void, number][]) {
  test(`a throttled read ${what}`, async ({ mock }) => {
    const group = onDisk(3)
    const release = mock.fn()
    mock.method(GroupCatchUp.prototype, 'throttleOf', () => ({ leader: true, follower: false }))
    mock.method(group.throttle, 'acquire', () => ({ maxBytes: MIB, sent: () => {}, release }))
    group.group.pump()
    happens(group)
    group.log.answerRead()
    await turn()
    assert.equal(release.mock.callCount(), releases)
  })
}

test('a read that completes after the group has closed is not sent', async () => {
  const group = onDisk(3)
  group.group.pump()
  group.group.close()
  group.takeTrace()
  group.log.answerRead()
  await turn()
  assert.deepEqual(group.takeTrace(), [])
})

test('batches are read again if the connection refused them', async () => {
  const group = onDisk(3)
  group.group.pump()
  group.takes = () => false
  group.log.answerRead()
  await turn()
  assert.equal(group.log.reads.length, 0)
  group.takes = () => true
  group.group.pump()
  group.log.answerRead()
  await turn()
  assert.deepEqual(takeSentTo(group, 2), ['6 + 3'])
})

test('a follower whose position is no longer on disk gets an install, whether detected before or during the read', async () => {
  for (const shows of ['before', 'after', 'offset-out-of-range', 'not-local'] as const) {
    const group = onDisk(3)
    group.sync()
    group.group.pump()
    group.comesUp(3)
    group.ack(3)
    assert.deepEqual(group.raft.commit, at(2, 9))
    void group.group.advanceLogStart(asOffset(8))
    const fails = shows !== 'before' && shows !== 'after'
    if (fails) group.log.failRead(new StoreError(shows, 'gone'))
    else group.log.answerRead()
    group.takeTrace()
    await turn()
    assert.ok(!group.trace.some((line) => line.includes('failed')))
    if (fails) assert.ok(group.trace.includes('dirty'))
    group.group.pump()
    // Wait for the asynchronous snapshot lookup.
    await turn()
    group.group.pump()
    assert.deepEqual(takeSentTo(group, 2), ['install'])
  }
})

test('damage stops a read, which resumes after the repair', async () => {
  const group = onDisk(3)
  group.group.pump()
  group.takeTrace()
  group.log.failRead(new StoreError('corrupt', 'a wrong CRC'))
  await turn()
  assert.deepEqual(group.takeTrace(), [])
  group.group.repairChanged()
  group.group.pump()
  assert.equal(group.log.reads.length, 1)
})

test('a read that the disk fails is repeated after a delay', async () => {
  const group = onDisk(3)
  group.group.pump()
  group.log.failRead(new UnreadableError('EIO'))
  await turn()
  group.takeTrace()
  group.tick()
  assert.ok(group.takeTrace().includes('dirty'))
})

test('R5: a damaged leader resets no voter for missed tombstones until it is repaired', async () => {
  const group = new RaftGroupHarness().established()
  group.write()
  group.sync()
  group.log.tombstonesRemovedBelow = group.raft.end.offset
  group.log.damaged(2, 4)
  const pumped = async (): Promise<string[]> => {
    group.group.pump()
    await turn()
    group.group.pump()
    return takeSentTo(group, 2)
  }
  assert.deepEqual(await pumped(), [])
  group.log.damage = undefined
  assert.deepEqual(await pumped(), ['install'])
})

test('a read that fails for any other reason ends the process', async () => {
  const group = onDisk(3)
  group.group.pump()
  group.takeTrace()
  group.log.failRead(new Error('broken'))
  await turn()
  assert.deepEqual(group.takeTrace(), ['a read of fake failed: Error: broken'])
})

// Shared frames and delayed commits

test('followers at the same position share one read, which is released when both connections have consumed it', () => {
  const group = new RaftGroupHarness().established()
  const before = group.log.lent
  group.write()
  group.group.pump()
  const [one, other] = group.takeSent()
  assert.deepEqual([one?.to, other?.to, group.log.lent], [2, 3, before + 1])
  one?.onTaken?.()
  assert.equal(group.log.lent, before + 1)
  other?.onTaken?.()
  assert.equal(group.log.lent, before)
  group.takes = () => false
  group.write()
  group.group.pump()
  assert.equal(group.log.lent, before, 'what no lane took is given back, too')
})

test('followers get separate frames if their positions differ or one is being probed', () => {
  const group = new RaftGroupHarness().established()
  let taken = 0
  group.takes = () => taken++ !== 1
  group.write()
  group.group.pump()
  group.takeSent()
  group.write()
  group.group.pump()
  const appends = () =>
    group.takeSent().map(({ message }) => {
      assert.ok(message.kind === 'append')
      return [message.prev.offset, message.batches.length, message.probe]
    })
  assert.deepEqual(appends(), [
    [7, 1, false],
    [6, 2, false],
  ])
  group.goesDown(3)
  group.comesUp(3)
  group.write()
  group.group.pump()
  assert.deepEqual(appends(), [
    [8, 1, false],
    [8, 1, true],
  ])
})

/** Returns a leader that has committed a record but not yet told any follower about the commit. */
function withNewCommit(commitMayWait: boolean): RaftGroupHarness {
  const group = new RaftGroupHarness({ commitMayWait }).established()
  group.write()
  group.group.pump()
  group.sync()
  group.ack(2)
  group.takeSent()
  group.takeTrace()
  return group
}

const commitsSent = (group: RaftGroupHarness): number[] =>
  group.takeSent().flatMap(({ message }) => (message.kind === 'append' ? message.commit.offset : []))

test('a commit is sent at once or, if it may wait, later or with the next records', () => {
  const urgent = withNewCommit(false)
  urgent.group.pump()
  assert.deepEqual(commitsSent(urgent), [7, 7])
  const [quiet, busy] = [withNewCommit(true), withNewCommit(true)]
  quiet.group.pump()
  assert.deepEqual(quiet.takeTrace(), ['commit waits', 'commit waits'])
  quiet.group.tellCommit()
  assert.deepEqual(commitsSent(quiet), [7, 7])
  busy.write()
  busy.group.pump()
  assert.deepEqual(commitsSent(busy), [7, 7])
  busy.group.tellCommit()
  assert.deepEqual(commitsSent(busy), [])
})

test('a delayed commit is not sent if the replica has closed meanwhile', () => {
  const group = withNewCommit(true)
  group.group.pump()
  group.group.close()
  group.group.tellCommit()
  assert.deepEqual(commitsSent(group), [])
})

test('a new epoch, a probe and a log start are never delayed like a commit', () => {
  const elected = new RaftGroupHarness({ commitMayWait: true })
  elected.lead()
  elected.takeSent()
  elected.group.pump()
  assert.deepEqual(elected.takeKinds(), ['append to 2', 'append to 3'])
  const asking = withNewCommit(true)
  asking.goesDown(3)
  asking.comesUp(3)
  asking.group.pump()
  assert.deepEqual(asking.takeKinds(), ['append to 3'])
  const trimmed = withNewCommit(true)
  void trimmed.group.advanceLogStart(asOffset(7))
  trimmed.group.pump()
  assert.deepEqual(trimmed.takeKinds(), ['append to 2', 'append to 3'])
})

test('a follower that has caught up with an older epoch gets the start of the new one at once', () => {
  const group = new RaftGroupHarness({ commitMayWait: true })
  group.lead()
  group.group.pump()
  const epochs = [{ epoch: term(1), start: asOffset(0) }]
  const lacks = { prev: at(1, 6), end: at(1, 3), epochs, logStart: asOffset(0) }
  group.receive(2, { kind: 'mismatch', term: term(2), ...lacks })
  group.group.pump()
  group.ack(2, { durable: at(1, 6), accepted: at(1, 6) })
  group.takeSent()
  group.group.pump()
  const [sent] = group.takeSent()
  assert.ok(sent?.message.kind === 'append')
  assert.deepEqual([sent.message.starts.length, sent.message.probe], [1, false])
})

test("an acknowledgement leaves a round's batches waiting, unless the follower lacks earlier ones", () => {
  for (const earlier of [1, 12]) {
    const group = new RaftGroupHarness({ commitMayWait: true, up: [2] }).established()
    for (let i = 0; i < earlier; i++) group.write(MIB)
    group.group.pump()
    group.takeTrace()
    group.write()
    assert.ok(group.takeTrace().includes('dirty'))
    group.ack(2, { durable: at(2, 7) })
    assert.equal(group.takeTrace().includes('dirty'), earlier > 1)
  }
})
