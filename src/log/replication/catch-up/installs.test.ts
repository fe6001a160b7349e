// Tests snapshot installs from both sides: chunking, reassembly, and when the install takes effect (law R10).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { nextTurns } from '#foundation/env/node/testing/event-loop.ts'
import type { InstallRequest, SnapshotPart } from '#log/raft/messages.ts'
import { SNAPSHOT_BYTES_MAX } from '../group/group-codec.ts'
import { at } from '../testing/fake-log.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'

const term = asLeaderEpoch

// The follower

interface Piece extends Partial<Omit<InstallRequest, 'snapshot'>> {
  readonly sender?: number
  readonly text?: string
  readonly snapshot?: Partial<SnapshotPart>
}

/** Delivers a chunk of a four-byte snapshot at (2, 45), for a log that begins at 40. */
function receive(group: RaftGroupHarness, text: string, { sender = 2, snapshot, ...other }: Piece): void {
  const message: InstallRequest = {
    kind: 'install',
    term: term(2),
    logStart: asOffset(40),
    begin: asOffset(40),
    epochs: [{ epoch: term(2), start: asOffset(20) }],
    keep: at(2, 50),
    tombstonesRemovedBelow: asOffset(0),
    ...other,
    snapshot: { at: at(2, 45), totalBytes: 4, from: 0, ...snapshot },
  }
  group.receive(sender, message, [Buffer.from(text)])
}

const REST = { snapshot: { from: 2 } }

test('a snapshot is durable before its install takes effect', async () => {
  const group = new RaftGroupHarness()
  group.takeTrace()
  receive(group, 'ab', {})
  assert.equal(group.log.adopted, undefined)
  receive(group, 'cd', REST)
  await nextTurns(3)
  assert.deepEqual([group.takeTrace(), group.raft.term], [[], 1])
  group.log.adopted!(true)
  await nextTurns(3)
  assert.deepEqual(
    group.log.saved.map(({ at: { offset }, bytes }) => `${offset}: ${Buffer.from(bytes).toString()}`),
    ['45: abcd'],
  )
  const trace = group.takeTrace()
  assert.ok(trace.includes('install at 40'))
  assert.equal(trace.at(-1), 'snapshot')
})

const BROKEN: Readonly<Record<string, Piece>> = {
  'another sender': { ...REST, sender: 3 },
  'another term': { ...REST, term: term(3) },
  'another log start': { ...REST, logStart: asOffset(41), begin: asOffset(41) },
  'another position': { snapshot: { from: 2, at: at(2, 46) } },
  'another size': { snapshot: { from: 2, totalBytes: 3 }, text: 'c' },
  'another place': { snapshot: { from: 1 } },
}
for (const [what, piece] of Object.entries(BROKEN)) {
  test(`a chunk of ${what} is discarded, and the snapshot is collected again from its start`, () => {
    const group = new RaftGroupHarness()
    receive(group, 'ab', {})
    receive(group, piece.text ?? 'cd', piece)
    assert.equal(group.log.adopted, undefined)
    receive(group, 'cd', REST)
    assert.equal(group.log.adopted, undefined)
    receive(group, 'ab', {})
    receive(group, 'cd', REST)
    assert.ok(group.log.adopted !== undefined)
  })
}

test('a partial snapshot is discarded when its leader disconnects, but not when another node does', () => {
  const group = new RaftGroupHarness()
  receive(group, 'ab', {})
  group.goesDown(3)
  receive(group, 'cd', REST)
  assert.ok(group.log.adopted !== undefined)
  group.log.adopted = undefined
  receive(group, 'ab', {})
  group.goesDown(2)
  receive(group, 'cd', REST)
  assert.equal(group.log.adopted, undefined)
})

test('a snapshot that does not fit on disk is refused, and its install has no effect', async () => {
  const group = new RaftGroupHarness()
  receive(group, 'abcd', {})
  group.log.adopted!(false)
  await nextTurns(3)
  assert.deepEqual(group.takeKinds(), ['deferred to 2'])
  assert.deepEqual(group.log.end, at(1, 6))
})

const ABOVE = { logStart: asOffset(10), epochs: [{ epoch: term(2), start: asOffset(5) }] }

test('a log may begin above its log start', async () => {
  const group = new RaftGroupHarness()
  group.takeTrace()
  receive(group, 'abcd', ABOVE)
  group.log.adopted!(true)
  await nextTurns(3)
  assert.ok(group.takeTrace().includes('install at 40, log start 10'))
  assert.deepEqual([group.log.logStart, group.log.localStart, group.log.end], [10, 40, at(2, 40)])
})

test('R5: if the leader has released a range that is damaged here, this replica releases it too and keeps the rest', async () => {
  const cases = [
    [2, 4, 4],
    [2, 6, 5],
    [5, 6, 0],
  ] as const
  for (const [from, to, localStart] of cases) {
    const group = new RaftGroupHarness({ damage: [from, to] })
    const kept = Promise.withResolvers<void>()
    group.keeps = kept.promise
    const begin = { begin: asOffset(5), keep: at(1, 5), snapshot: { at: at(1, 6) } }
    const epochs = [{ epoch: term(1), start: asOffset(0) }]
    receive(group, 'abcd', { logStart: asOffset(0), epochs, ...begin })
    group.log.adopted!(true)
    await nextTurns(3)
    assert.equal(group.log.localStart, 0)
    kept.resolve()
    await nextTurns(3)
    assert.deepEqual([group.log.logStart, group.log.localStart], [0, localStart])
    assert.deepEqual(group.log.end, at(1, 6))
    assert.equal(group.log.damage === undefined, to <= 5)
  }
})

test("a replica that lost its snapshot does not campaign until it has its leader's", async () => {
  const group = new RaftGroupHarness()
  group.takeTrace()
  assert.ok(group.group.needSnapshot())
  assert.deepEqual(group.takeTrace(), ['heal'])
  group.tick()
  assert.deepEqual(group.takeSent(), [])
  receive(group, 'abcd', { keep: at(2, 40) })
  group.log.adopted!(true)
  await nextTurns(3)
  assert.ok(!group.group.needsSnapshot)
  group.goesDown(2)
  group.tick()
  assert.deepEqual(group.takeKinds(), ['pre-vote to 2', 'pre-vote to 3'])
})

test('a sole voter that lost its snapshot cannot get another', () => {
  const group = new RaftGroupHarness({ voters: 1, up: [] })
  assert.equal(group.group.needSnapshot(), false)
  assert.equal(group.group.needsSnapshot, false)
})

test('a group that was closed meanwhile ignores the install', async () => {
  const group = new RaftGroupHarness()
  receive(group, 'abcd', {})
  group.group.close()
  group.takeTrace()
  group.log.adopted!(true)
  await nextTurns(3)
  assert.deepEqual(group.takeTrace(), [])
})

// The leader

/** Returns the messages sent to node 3 since the last call, with their snapshot bytes. */
const takeSent = (group: RaftGroupHarness): string[] =>
  group
    .takeSent()
    .filter(({ to }) => to === 3)
    .map(({ message, bytes }) => {
      if (message.kind !== 'install') return message.kind
      const { snapshot } = message
      if (snapshot === undefined) return 'install'
      return `${snapshot.at.offset}: ${snapshot.from} + ${bytes.length} of ${snapshot.totalBytes}`
    })

/** A leader established at offset 12, whose log starts at 4. Node 3 is empty. */
function leading(): RaftGroupHarness {
  const group = new RaftGroupHarness({ end: 12 }).established()
  void group.group.advanceLogStart(asOffset(4))
  group.goesDown(3)
  group.comesUp(3)
  group.group.pump()
  hasNothing(group)
  group.takeTrace()
  group.takeSent()
  return group
}

/** Node 3 replies to the probe that its log is empty. */
function hasNothing(group: RaftGroupHarness): void {
  const [prev, end] = [at(2, 12), at(-1, 0)]
  const mismatch = { kind: 'mismatch', term: term(2), prev, end, epochs: [] } as const
  group.receive(3, { ...mismatch, logStart: asOffset(0) })
}

/** Calls `pump` until the group has looked up and sent a snapshot, and returns the messages sent. */
async function pumped(group: RaftGroupHarness): Promise<string[]> {
  group.group.pump()
  await nextTurns(3)
  group.group.pump()
  return takeSent(group)
}

const snapshot = (offset: number, bytes = 4, epoch = 1) => ({ at: at(epoch, offset), bytes: new Uint8Array(bytes) })

test('a follower that begins at the log start is sent the snapshot in chunks, once it is found', async () => {
  const group = leading()
  group.log.saved.push(snapshot(8, 600 * 1024))
  group.group.pump()
  assert.deepEqual(takeSent(group), [])
  await nextTurns(3)
  assert.deepEqual(group.takeTrace(), ['dirty'])
  group.group.pump()
  const [piece, last] = [256 * 1024, 88 * 1024]
  assert.deepEqual(takeSent(group), [
    `8: 0 + ${piece} of 614400`,
    `8: ${piece} + ${piece} of 614400`,
    `8: ${2 * piece} + ${last} of 614400`,
  ])
  assert.deepEqual(await pumped(group), [])
})

test('snapshot chunks that the connection refuses are sent after it drains', async () => {
  const group = leading()
  group.log.saved.push(snapshot(8, 600 * 1024))
  let room = 1
  group.takes = () => room-- > 0
  assert.deepEqual(await pumped(group), ['8: 0 + 262144 of 614400'])
  room = 9
  group.group.pump()
  assert.deepEqual(takeSent(group).length, 2)
})

test('the newest committed snapshot is sent, and a damaged one is skipped', async () => {
  const group = leading()
  group.log.saved.push(snapshot(3), snapshot(5), snapshot(9), snapshot(14, 4, 2))
  assert.deepEqual(await pumped(group), ['9: 0 + 4 of 4'])
  const damaged = leading()
  damaged.log.saved.push(snapshot(5), snapshot(9, SNAPSHOT_BYTES_MAX + 1))
  assert.deepEqual(await pumped(damaged), ['5: 0 + 4 of 4'])
})

test('if no snapshot is known to be committed yet, the oldest is sent, because it allowed the log start to move', async () => {
  const group = leading()
  group.log.saved.push(snapshot(14, 4, 2), snapshot(16, 4, 2))
  assert.deepEqual(await pumped(group), ['14: 0 + 4 of 4'])
})

test("the oldest snapshot also serves the leader's local start, and a log start that is not stored yet", async () => {
  const released = leading()
  released.log.release(asOffset(7))
  const moving = leading()
  moving.keeps = new Promise(() => {})
  void moving.group.advanceLogStart(asOffset(7))
  for (const group of [released, moving]) {
    group.log.saved.push(snapshot(14, 4, 2))
    assert.deepEqual(await pumped(group), ['14: 0 + 4 of 4'])
  }
})

test("if the leader's local start is above its log start, the install begins there", async () => {
  const group = leading()
  group.log.release(asOffset(7))
  group.log.saved.push(snapshot(8))
  group.group.pump()
  await nextTurns(3)
  group.group.pump()
  const message = group.takeSent().find(({ to }) => to === 3)?.message
  assert.ok(message?.kind === 'install')
  assert.deepEqual([message.logStart, message.begin, message.keep], [4, 7, at(1, 7)])
})

test('no snapshot is looked up for a log that begins at 0', () => {
  const group = new RaftGroupHarness({ end: 12 }).established()
  group.log.saved.push(snapshot(8))
  group.log.tombstonesRemovedBelow = asOffset(8)
  group.goesDown(3)
  group.comesUp(3)
  group.group.pump()
  hasNothing(group)
  group.takeSent()
  group.group.pump()
  assert.deepEqual(takeSent(group), ['install'])
})

test('a follower waits for a snapshot that is coming, and otherwise begins without one', async () => {
  const group = leading()
  group.log.saved.push(snapshot(3))
  assert.deepEqual(await pumped(group), ['install'])
  const waiting = leading()
  waiting.snapshotComes = true
  assert.deepEqual(await pumped(waiting), [])
  let others = 0
  waiting.installs.run(() => others++)
  assert.equal(others, 1)
  waiting.installs.release()
  waiting.log.saved.push(snapshot(8))
  assert.deepEqual(await pumped(waiting), [])
  waiting.tick()
  assert.deepEqual(await pumped(waiting), ['append'])
  hasNothing(waiting)
  assert.deepEqual(await pumped(waiting), ['8: 0 + 4 of 4'])
})

test('a snapshot is not sent if the follower went down or the leadership ended during the lookup', async () => {
  const gone = leading()
  gone.log.saved.push(snapshot(8))
  gone.group.pump()
  gone.goesDown(3)
  await nextTurns(3)
  assert.deepEqual(gone.takeTrace(), [])
  const deposed = leading()
  deposed.snapshotComes = true
  deposed.group.pump()
  deposed.receive(2, { kind: 'higher-term', term: term(3) })
  deposed.takeTrace()
  await nextTurns(3)
  assert.deepEqual(deposed.takeTrace(), ['snapshot wanted'])
})

test('a log start that moves meanwhile is sent with the snapshot that covers it', async () => {
  const group = leading()
  group.log.saved.push(snapshot(5), snapshot(9))
  group.takes = () => false
  group.group.pump()
  await nextTurns(3)
  void group.group.advanceLogStart(asOffset(10))
  group.log.saved.push(snapshot(11))
  group.takes = () => true
  assert.deepEqual(await pumped(group), ['11: 0 + 4 of 4'])
})

test('only the leader sends a snapshot to a follower that lost its own, and the follower keeps its log', async () => {
  const group = new RaftGroupHarness({ end: 12 }).established()
  void group.group.advanceLogStart(asOffset(4))
  group.log.saved.push(snapshot(8))
  group.group.pump()
  group.takeSent()
  group.group.sendSnapshot(asNodeId(3))
  assert.deepEqual(await pumped(group), ['8: 0 + 4 of 4'])
  group.write()
  assert.deepEqual(await pumped(group), ['append'])
  group.receive(2, { kind: 'higher-term', term: term(3) })
  group.takeTrace()
  group.group.sendSnapshot(asNodeId(3))
  assert.deepEqual(group.takeTrace(), [])
  group.lead()
  group.group.close()
  group.takeTrace()
  group.group.sendSnapshot(asNodeId(3))
  assert.deepEqual(group.takeTrace(), [])
})

test('concurrent snapshot transfers are limited per node, and a finished or abandoned one frees its slot', async () => {
  const group = leading()
  group.log.saved.push(snapshot(8))
  group.installs.run(() => {})
  assert.deepEqual(await pumped(group), [])
  group.installs.release()
  assert.deepEqual(await pumped(group), ['8: 0 + 4 of 4'])
  let others = 0
  const other = (): void => group.installs.run(() => others++)
  other()
  assert.equal(others, 1)
  group.group.sendSnapshot(asNodeId(3))
  group.group.pump()
  group.goesDown(3)
  group.installs.release()
  other()
  assert.equal(others, 2)
  group.installs.release()
  group.comesUp(3)
  group.group.sendSnapshot(asNodeId(3))
  group.group.pump()
  group.group.close()
  other()
  assert.equal(others, 3)
})
