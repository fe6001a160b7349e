// Tests decide → replicate → apply over the log double: which responses are sent, what is discarded, what replay produces, and when
// snapshots let the log start advance.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { assignBatchOffsetsAndEpoch } from '#foundation/records/batch-header.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { soleVoterOf, standaloneLogHost } from './testing/standalone.ts'
import { ReplicatedStateMachine, type StateMachineDefinition } from './state-machine.ts'
import { StateSnapshotter } from './state-snapshotter.ts'
import { ReplicatedLogDouble } from './testing/double.ts'
import { StoreError } from '#log/storage/store.ts'
import { MemoryStore } from '#log/storage/testing/memory-store.ts'
import { asLogId } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'

/** The state of the test's state machine: a list of unique words. */
interface Words {
  readonly words: readonly string[]
  readonly offset: number
}

const text = new TextDecoder()
const definition: StateMachineDefinition<Words, string> = {
  initial: { words: [], offset: 0 },
  encode: (word) => ({ key: null, value: new TextEncoder().encode(word) }),
  decode: ({ value }) => text.decode(value ?? assert.fail('a record without a value')),
  apply: (state, added, next) => ({ words: [...state.words, ...added], offset: next }),
}

const add =
  (word: string) =>
  ({ words }: Words) =>
    words.includes(word) ? { changes: [], response: 'known' } : { changes: [word], response: 'new' }

function machineOver(log: ReplicatedLogDouble, time = new FakeClock()) {
  const applied: string[] = []
  const machine = new ReplicatedStateMachine({
    log,
    definition,
    env: time,
    onApplied: (_, after) => applied.push(after.words.join(' ')),
  })
  machine.start()
  return { machine, applied, time }
}

const foreignBatch = (words: readonly string[], at: number, epoch: number): Uint8Array => {
  const records = words.map((word) => ({ ...definition.encode(word), timestampMs: 5 }))
  const batch = buildBatch(records)
  assignBatchOffsetsAndEpoch(batch, asOffset(at), asLeaderEpoch(epoch))
  return batch
}

test('a response waits for the commit, and later commands see pending changes', async () => {
  const log = new ReplicatedLogDouble()
  log.autoCommit = false
  const { machine, applied, time } = machineOver(log)
  const answers: string[] = []
  const note = (name: string) => (outcome: { kind: string; response?: string }) =>
    answers.push(`${name} ${outcome.kind} ${outcome.response}`)
  const first = machine.submit(add('a')).then(note('first'))
  const duplicate = machine.submit(add('a')).then(note('duplicate'))
  await time.settle()
  assert.deepEqual([answers, machine.state.words], [[], []])
  log.commit()
  await Promise.all([first, duplicate])
  assert.deepEqual(answers, ['first done new', 'duplicate done known'])
  assert.deepEqual([machine.state, applied], [{ words: ['a'], offset: 1 }, ['a']])
})

test('a command without changes has an unknown outcome if the pending changes that it saw have one', async () => {
  const log = new ReplicatedLogDouble()
  log.autoCommit = false
  const { machine } = machineOver(log)
  const outcomes = Promise.all([machine.submit(add('a')), machine.submit(add('a'))])
  log.failWaiting()
  assert.deepEqual(await outcomes, Array(2).fill({ kind: 'unknown', reason: 'quorum-lost' }))
})

test('pending changes are discarded when leadership is lost, and return only through the log', async () => {
  const log = new ReplicatedLogDouble()
  log.autoCommit = false
  const { machine, time } = machineOver(log)
  const lost = machine.submit(add('lost'))
  log.loseLeadership()
  assert.deepEqual(await lost, { kind: 'unknown', reason: 'leadership-lost' })
  assert.deepEqual(await machine.submit(add('x')), { kind: 'rejected', reason: 'not-leader' })
  // The next leader kept the change, so it takes effect although its client never got a response.
  log.replicate(foreignBatch(['theirs'], 1, 3), asLeaderEpoch(3))
  log.commit()
  await time.settle()
  assert.deepEqual(machine.state.words, ['lost', 'theirs'])
})

test('truncated changes are never applied, and their offsets are reused', async () => {
  const log = new ReplicatedLogDouble()
  log.autoCommit = false
  const { machine, time } = machineOver(log)
  void machine.submit(add('gone'))
  log.loseLeadership()
  log.truncate({ epoch: asLeaderEpoch(1), offset: asOffset(0) })
  log.replicate(foreignBatch(['theirs'], 0, 2), asLeaderEpoch(2))
  log.commit()
  await time.settle()
  assert.deepEqual(machine.state, { words: ['theirs'], offset: 1 })
  log.lead()
  await time.settle()
  log.autoCommit = true
  assert.deepEqual(await machine.submit(add('gone')), { kind: 'done', response: 'new' })
})

test('a new leader serves only after it applied through its own epoch start', async () => {
  const log = new ReplicatedLogDouble({ follower: true })
  log.replicate(foreignBatch(['a', 'b'], 0, 1), asLeaderEpoch(1))
  const { machine, time } = machineOver(log)
  log.lead({ established: false })
  assert.deepEqual(await machine.submit(add('a')), { kind: 'rejected', reason: 'loading' })
  log.commit()
  assert.equal(machine.serving, undefined)
  await time.settle()
  assert.equal(machine.serving, 2)
  assert.deepEqual(await machine.submit(add('a')), { kind: 'done', response: 'known' })
})

test('a damaged range is retried if other replicas can repair it, and is fatal on a sole replica', async () => {
  for (const voters of [[1, 2, 3], [1]]) {
    const log = new ReplicatedLogDouble()
    log.voters = voters.map(asNodeId)
    const { machine: writer, time } = machineOver(log)
    await writer.submit(add('a'))
    const read = log.read.bind(log)
    let damaged = true
    log.read = (request) => {
      if (damaged) throw new StoreError('corrupt', 'offset 0 is damaged')
      return read(request)
    }
    const deaths: string[] = []
    const host = { fatal: (message: string) => deaths.push(message) as never }
    const env = { clock: time.clock, timers: time.timers, host }
    const machine = new ReplicatedStateMachine({ log, definition, env })
    machine.start()
    await time.advance(1000)
    assert.deepEqual(machine.state.words, [])
    assert.equal(deaths.length, voters.length > 1 ? 0 : 1)
    damaged = false
    await time.advance(1000)
    assert.deepEqual(machine.state.words, voters.length > 1 ? ['a'] : [])
  }
})

test('a refused append changes nothing', async () => {
  const log = new ReplicatedLogDouble()
  const { machine } = machineOver(log)
  log.refuseWith = 'storage-full'
  assert.deepEqual(await machine.submit(add('a')), { kind: 'rejected', reason: 'storage-full' })
  log.refuseWith = undefined
  assert.deepEqual(await machine.submit(add('a')), { kind: 'done', response: 'new' })
  assert.deepEqual(machine.state.words, ['a'])
})

test('a read is answered only when leadership is confirmed', async () => {
  const log = new ReplicatedLogDouble()
  const { machine } = machineOver(log)
  assert.deepEqual(await machine.read(({ words }) => words.length), { kind: 'done', response: 0 })
  log.barrier = { kind: 'unknown', reason: 'quorum-lost' }
  assert.deepEqual(await machine.read(({ words }) => words.length), log.barrier)
  assert.deepEqual(await machine.submit(() => ({ changes: [], response: 1 })), log.barrier)
})

test('every acknowledged command is in the replayed state, whatever the order of commits and elections', async () => {
  const step = fc.oneof(
    { weight: 6, arbitrary: fc.record({ kind: fc.constant('add' as const), word: fc.nat(9) }) },
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('commit' as const) }) },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant('election' as const), keep: fc.boolean() }) },
  )
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), async (steps) => {
      const log = new ReplicatedLogDouble()
      log.autoCommit = false
      const { machine, time } = machineOver(log)
      const answered: string[] = []
      for (const one of steps) {
        if (one.kind === 'add') {
          const word = String(one.word)
          void machine.submit(add(word)).then((outcome) => outcome.kind === 'done' && answered.push(word))
        } else if (one.kind === 'commit') {
          log.commit()
        } else {
          log.loseLeadership()
          if (!one.keep) log.truncate({ epoch: log.epochs.last, offset: log.highWatermark })
          log.lead()
        }
        await time.settle()
      }
      const { machine: replayed, time: later } = machineOver(log)
      await later.settle()
      assert.deepEqual(replayed.state, machine.state)
      assert.equal(new Set(replayed.state.words).size, replayed.state.words.length)
      for (const word of answered) assert.ok(replayed.state.words.includes(word))
    }),
    { numRuns: 60 },
  )
})

test('with a single voter, a restart replays all acknowledged commands', async () => {
  const store = new MemoryStore()
  const spec = {
    id: asLogId('words-0'),
    directory: 'words-0',
    config: { segmentBytes: 1 << 20, segmentMs: 1000, indexIntervalBytes: 4096 },
    voters: soleVoterOf(store),
  }
  const open = async () => {
    const time = new FakeClock()
    const host = standaloneLogHost(store, { time })
    const log = await host.open(spec)
    const machine = new ReplicatedStateMachine({ log, definition, env: time })
    machine.start()
    await time.settle()
    return machine
  }
  const first = await open()
  for (const word of ['a', 'b', 'a']) await first.submit(add(word))
  store.crash()
  const second = await open()
  assert.deepEqual(second.state, first.state)
  assert.deepEqual(await second.submit(add('b')), { kind: 'done', response: 'known' })
})

test('batches from other writers are applied in log order, before any response is sent', async () => {
  const log = new ReplicatedLogDouble()
  log.autoCommit = false
  const { machine, time } = machineOver(log)
  const answers: string[] = []
  const submit = (word: string) =>
    machine.submit(add(word)).then(({ kind }) => answers.push(`${word} ${kind} ${machine.state.words.join('')}`))
  void submit('a')
  log.append(buildBatch([{ ...definition.encode('x'), timestampMs: 0 }]))
  void submit('b')
  void submit('c')
  log.commit(asOffset(3))
  await time.settle()
  log.commit()
  await time.settle()
  assert.deepEqual(answers, ['a done axb', 'b done axb', 'c done axbc'])
  void submit('d')
  log.commit()
  assert.deepEqual(machine.state.words, ['a', 'x', 'b', 'c', 'd'])
})

const SNAPSHOTS = {
  every: { records: 3, bytes: 1_000_000 },
  encode: ({ words }: Words) => new TextEncoder().encode(words.join(' ')),
  decode: (bytes: Uint8Array, offset: number): Words => ({ words: text.decode(bytes).split(' '), offset }),
}

function keptMachine(log: ReplicatedLogDouble, time = new FakeClock()) {
  const restored: string[] = []
  const deaths: string[] = []
  const host = { fatal: (message: string) => deaths.push(message) as never }
  const applied: string[] = []
  const machine = new ReplicatedStateMachine({
    log,
    definition: { ...definition, snapshots: SNAPSHOTS },
    env: { clock: time.clock, timers: time.timers, host },
    onApplied: (_, after) => applied.push(after.words.at(-1) ?? ''),
    onRestored: (_, after) => restored.push(after.words.join(' ')),
  })
  machine.start()
  return { machine, time, restored, applied, deaths }
}

async function addAll({ machine, time }: ReturnType<typeof keptMachine>, words: readonly string[]): Promise<void> {
  for (const word of words) {
    const added = machine.submit(add(word))
    await time.settle()
    assert.equal((await added).kind, 'done')
  }
}

test('the log start moves to the older of two snapshots, and a restart restores the newest', async () => {
  const log = new ReplicatedLogDouble()
  const first = keptMachine(log)
  await first.time.settle()
  await addAll(first, ['a', 'b', 'c', 'd', 'e', 'f', 'g'])
  await first.time.settle()
  assert.equal(log.logStart, 3)
  first.machine.close()
  const second = keptMachine(log)
  await second.time.settle()
  assert.deepEqual(second.restored, ['a b c d e f'])
  assert.deepEqual(second.applied, ['g'])
  assert.deepEqual(second.machine.state, { words: 'abcdefg'.split(''), offset: 7 })
  await addAll(second, ['h', 'i'])
  await second.time.settle()
  // The log start has advanced to the restored snapshot, which became the older of two when the next snapshot was taken.
  assert.equal(log.logStart, 6)
})

test('a damaged snapshot falls back to the older one and the log, and without any the state cannot be rebuilt', async () => {
  const log = new ReplicatedLogDouble()
  const first = keptMachine(log)
  await first.time.settle()
  await addAll(first, ['a', 'b', 'c', 'd', 'e', 'f', 'g'])
  first.machine.close()
  const { survey } = log.snapshots
  const damaged = new Set([6])
  log.snapshots.survey = async () => {
    const found = await survey()
    return { ...found, read: async (at) => (damaged.has(at.offset) ? undefined : found.read(at)) }
  }
  const second = keptMachine(log)
  await second.time.settle()
  assert.deepEqual(second.restored, ['a b c'])
  assert.deepEqual(second.machine.state.words, 'abcdefg'.split(''))
  second.machine.close()
  damaged.add(3)
  const third = keptMachine(log)
  await third.time.settle()
  assert.deepEqual(third.deaths, ['the log double-0 cannot be replayed from 0'])
  assert.deepEqual(third.machine.state.words, [])
  assert.equal(third.machine.serving, undefined)
})

test('each replica takes a snapshot that covers the new log start before the log start moves', async () => {
  const log = new ReplicatedLogDouble()
  const kept = keptMachine(log)
  await kept.time.settle()
  await addAll(kept, ['a', 'b'])
  const before = log.beforeLogStart(asOffset(2))
  assert.ok(before !== undefined)
  await kept.time.settle()
  await before
  assert.equal((await log.snapshots.latest(asOffset(9)))?.at.offset, 2)
  assert.equal(log.beforeLogStart(asOffset(2)), undefined)
})

test('a snapshot from the leader replaces a damaged range, and the log start can then advance', async () => {
  const log = new ReplicatedLogDouble()
  const first = keptMachine(log)
  await first.time.settle()
  await addAll(first, ['a', 'b'])
  first.machine.close()
  log.voters = [1, 2, 3].map(asNodeId)
  const read = log.read.bind(log)
  log.read = () => {
    throw new StoreError('corrupt', 'offsets 0 … 2 are damaged')
  }
  const second = keptMachine(log)
  let isMoved = false
  const moved = log.beforeLogStart(asOffset(1))?.then(() => (isMoved = true))
  await second.time.advance(1000)
  assert.deepEqual([isMoved, second.machine.state.words], [false, []])
  await log.snapshots.adopt(
    { epoch: asLeaderEpoch(1), offset: asOffset(1) },
    SNAPSHOTS.encode({ words: ['a'], offset: 1 }),
  )
  await second.time.advance(1000)
  await moved
  assert.deepEqual([isMoved, second.restored, second.applied], [true, ['a'], []])
  log.read = read
  await second.time.advance(1000)
  assert.deepEqual([second.restored, second.applied], [['a'], ['b']])
})

test('a leader that restores a snapshot decides later commands on the restored state', async (t) => {
  const log = new ReplicatedLogDouble()
  log.voters = [1, 2, 3].map(asNodeId)
  const { machine, time, restored } = keptMachine(log)
  await time.settle()
  t.mock.method(log, 'read', () => {
    throw new StoreError('corrupt', 'offset 0 is damaged')
  })
  log.append(foreignBatch(['a'], 0, 1))
  await log.snapshots.adopt(log.logEnd, SNAPSHOTS.encode({ words: ['a'], offset: 1 }))
  await time.advance(1000)
  assert.deepEqual([restored, await machine.submit(add('a'))], [['a'], { kind: 'done', response: 'known' }])
})

/** A snapshotter on a log of four records that starts at `logStart`. They are applied up to `applied.to`. */
async function snapshotterAt(to: number, logStart = 2) {
  const applied = { to }
  const log = new ReplicatedLogDouble()
  for (const word of ['a', 'b', 'c', 'd']) log.append(foreignBatch([word], 0, 1))
  log.commit()
  await log.advanceLogStart(asOffset(logStart))
  const time = new FakeClock()
  const snapshotter = new StateSnapshotter({
    log,
    timers: time.timers,
    every: SNAPSHOTS.every,
    take: () => new Uint8Array(),
    appliedTo: () => asOffset(applied.to),
    whenApplied: () => Promise.resolve(),
    failed: assert.ifError,
  })
  return { log, time, snapshotter, applied }
}

test('R10: a snapshot for a follower is taken only of a state that reaches the local start', async (t) => {
  for (const appliedTo of [1, 2]) {
    const { log, snapshotter } = await snapshotterAt(appliedTo)
    const { mock } = t.mock.method(log.snapshots, 'save')
    assert.deepEqual([snapshotter.wanted(), mock.callCount()], [true, appliedTo === 2 ? 1 : 0])
  }
})

test('no snapshot is taken of an empty state, or after a close', async (t) => {
  const { log, snapshotter, applied } = await snapshotterAt(0, 0)
  const { mock } = t.mock.method(log.snapshots, 'save')
  snapshotter.wanted()
  applied.to = 4
  snapshotter.close()
  snapshotter.wanted()
  assert.equal(mock.callCount(), 0)
})

test('R10: only an established leader advances the log start, and only after a second snapshot is durable', async (t) => {
  const obstacles: Record<string, (log: ReplicatedLogDouble) => void> = {
    none: () => {},
    follower: (log) => log.loseLeadership(),
    'not established': (log) => log.lead({ established: false }),
    'not durable': (log) => void (log.snapshots.save = () => Promise.resolve(false)),
  }
  for (const [name, obstruct] of Object.entries(obstacles)) {
    const { log, time, snapshotter, applied } = await snapshotterAt(3)
    const { mock } = t.mock.method(log, 'advanceLogStart')
    snapshotter.wanted()
    await time.settle()
    obstruct(log)
    applied.to = 4
    snapshotter.wanted()
    await time.settle()
    const requested = mock.calls.flatMap((call) => call.arguments)
    assert.deepEqual(requested, name === 'none' ? [3] : [], name)
  }
})

test('R10: the log start waits while its snapshot cannot be saved, and for ever after a close', async (t) => {
  for (const closes of [false, true]) {
    const { log, time, snapshotter } = await snapshotterAt(4)
    const { mock } = t.mock.method(log.snapshots, 'save', () => Promise.resolve(false))
    let mayMove = false
    void snapshotter.beforeLogStart(asOffset(3))?.then(() => (mayMove = true))
    await time.advance(2_000)
    assert.equal(mayMove, false)
    mock.restore()
    if (closes) snapshotter.close()
    await time.advance(1_000)
    assert.equal(mayMove, !closes)
  }
})

test('R5: a replica asks for a snapshot while its own is unreadable, and withdraws that once it can be read', async (t) => {
  const { log, time, snapshotter } = await snapshotterAt(0)
  await log.snapshots.save(log.logEnd, new Uint8Array())
  const calls: string[] = []
  log.needSnapshot = () => calls.push('needs') > 0
  log.foundSnapshot = () => void calls.push('found')
  assert.deepEqual([(await snapshotter.find(asOffset(0)))?.at, calls], [log.logEnd, []])
  const unreadable = { held: [log.logEnd], ahead: [], read: () => Promise.resolve(undefined), isUnreadable: true }
  t.mock.method(log.snapshots, 'survey', () => Promise.resolve(unreadable), { times: 1 })
  const finding = snapshotter.find(asOffset(0))
  await time.advance(1_000)
  assert.deepEqual([(await finding)?.at, calls], [log.logEnd, ['needs', 'found']])
})
