// When a node calls its disk stalled or full, whom it tells, and what it makes of what others say (law R8).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '../base/brand.ts'
import { FakeClock } from '../env/testing/fake-clock.ts'
import { DiskHealth } from './disk-health.ts'

const two = asNodeId(2)

class Watched {
  readonly time = new FakeClock()
  /** What the node said of itself, and what it was told to do. */
  readonly trace: string[] = []
  /** Flushes that have not ended. */
  readonly flushes: (() => void)[] = []
  stalls = false
  full = false
  suspect = false
  readonly diskHealth = new DiskHealth({
    clock: this.time,
    timers: this.time,
    flush: () => (this.stalls ? new Promise<void>((resolve) => this.flushes.push(resolve)) : Promise.resolve()),
    isFull: () => this.full,
    isSuspect: () => this.suspect,
    onChanged: (fit) => this.trace.push(fit ? 'fit' : 'unfit'),
    onHandOver: () => this.trace.push('hand over'),
    say: (status) => this.trace.push(`say ${status.join(' ')}`),
  })

  takeTrace(): string[] {
    return this.trace.splice(0)
  }

  recover(): void {
    this.stalls = false
    for (const end of this.flushes.splice(0)) end()
  }
}

test('a disk that answers is asked four times a second, and says nothing after the first word', async () => {
  const watched = new Watched()
  watched.diskHealth.start()
  await watched.time.advance(5_000)
  assert.deepEqual(watched.takeTrace(), ['say 1 0'])
  assert.ok(watched.diskHealth.fit)
})

test('a disk that does not answer for a second is stalled: said once, handed over until it answers', async () => {
  const watched = new Watched()
  watched.stalls = true
  watched.diskHealth.start()
  await watched.time.advance(999)
  assert.deepEqual(watched.takeTrace(), ['say 1 0'])
  await watched.time.advance(1)
  assert.deepEqual(watched.takeTrace(), ['say 1 1', 'unfit', 'hand over'])
  assert.ok(!watched.diskHealth.fit)
  await watched.time.advance(500)
  assert.deepEqual(watched.takeTrace(), ['hand over', 'hand over'])
  assert.equal(watched.flushes.length, 1)
  watched.recover()
  await watched.time.advance(0)
  assert.deepEqual(watched.takeTrace(), ['fit'])
  assert.ok(!watched.diskHealth.mayTakeOver, 'not at once: it may stall again')
  await watched.time.advance(5_250)
  assert.deepEqual(watched.takeTrace(), ['say 1 0'])
  await watched.time.advance(5_000)
  assert.deepEqual(watched.takeTrace(), [])
})

test('a disk that stalls again and again is slow: it is given longer each time, until it has been well for long', async () => {
  const watched = new Watched()
  watched.diskHealth.start()
  const stall = async (): Promise<number> => {
    watched.stalls = true
    let ms = 0
    for (; watched.diskHealth.fit && ms < 10_000; ms += 250) await watched.time.advance(250)
    watched.recover()
    await watched.time.advance(250)
    return ms - 250
  }
  const taken: number[] = []
  for (let i = 0; i < 5; i++) taken.push(await stall())
  assert.deepEqual(taken, [1_000, 2_000, 2_000, 2_000, 2_000])
  await watched.time.advance(51_000)
  assert.equal(await stall(), 1_000)
})

test('how long a flush takes is known, also while it is out', async () => {
  const watched = new Watched()
  watched.diskHealth.start()
  await watched.time.advance(1_000)
  assert.equal(watched.diskHealth.syncMs, 0)
  watched.stalls = true
  await watched.time.advance(750)
  assert.equal(watched.diskHealth.syncMs, 500)
  await watched.time.advance(5_000)
  assert.equal(watched.diskHealth.syncMs, 1_000, 'no more is waited for')
  watched.recover()
  await watched.time.advance(1_000)
  assert.ok(watched.diskHealth.syncMs > 800, 'it may be as slow again')
  await watched.time.advance(60_000)
  assert.ok(watched.diskHealth.syncMs < 1)
  watched.stalls = true
  await watched.time.advance(60_000)
  watched.recover()
  await watched.time.advance(20_000)
  assert.ok(watched.diskHealth.syncMs < 100, 'a long stall is forgotten as soon as a short one')
})

test('a slow disk that stalls again later is given its second again', async () => {
  const watched = new Watched()
  watched.stalls = true
  watched.diskHealth.start()
  await watched.time.advance(900)
  watched.recover()
  watched.stalls = true
  await watched.time.advance(900)
  assert.deepEqual(watched.takeTrace(), ['say 1 0'])
  await watched.time.advance(350)
  assert.deepEqual(watched.takeTrace(), ['say 1 1', 'unfit', 'hand over'])
})

test('a full disk is said, and handed over until it has room; but somebody must lead, so it campaigns', async () => {
  const watched = new Watched()
  watched.diskHealth.start()
  watched.full = true
  await watched.time.advance(600)
  assert.deepEqual(watched.takeTrace(), ['say 1 0', 'say 1 2', 'hand over', 'hand over'])
  assert.deepEqual([watched.diskHealth.fit, watched.diskHealth.mayTakeOver], [true, false])
  watched.full = false
  await watched.time.advance(600)
  assert.deepEqual(watched.takeTrace(), ['say 1 0'])
  assert.ok(watched.diskHealth.mayTakeOver)
})

test('time in which the process itself stood still says nothing of its disk', async () => {
  const watched = new Watched()
  watched.stalls = true
  watched.diskHealth.start()
  await watched.time.advance(300)
  watched.time.stall(60_000)
  await watched.time.advance(0)
  assert.ok(watched.diskHealth.fit)
  watched.recover()
  await watched.time.advance(0)
  assert.deepEqual(watched.takeTrace(), ['say 1 0'])
})

test('a node that is about to stop is unfit at once, whatever its disk does', async () => {
  const watched = new Watched()
  watched.diskHealth.start()
  await watched.time.advance(10)
  watched.diskHealth.leave()
  assert.deepEqual(watched.takeTrace(), ['say 1 0', 'say 1 1', 'unfit', 'hand over'])
  await watched.time.advance(300)
  assert.ok(!watched.diskHealth.fit)
})

test('a node that has ended asks and says nothing any more', async () => {
  const watched = new Watched()
  watched.stalls = true
  watched.diskHealth.start()
  watched.takeTrace()
  watched.diskHealth.close()
  watched.diskHealth.leave()
  watched.recover()
  await watched.time.advance(5_000)
  assert.deepEqual(watched.takeTrace(), [])
  assert.equal(watched.time.timerCount, 0)
})

test('a peer is unfit while it says so, in this version or a later one; a new process of it has said nothing', () => {
  const { diskHealth } = new Watched()
  assert.ok(diskHealth.mayPeerTakeOver(two))
  for (const [status, fit] of [
    [[1, 1], false],
    [[1, 0], true],
    [[2, 3, 7], false],
    [[1, 2], false],
    [[2, 4], true],
    [[1, 1], false],
    [[], true],
    [[0, 1], true],
  ] as const) {
    diskHealth.onStatus(two, Uint8Array.from(status))
    assert.equal(diskHealth.mayPeerTakeOver(two), fit, status.join())
  }
  diskHealth.onStatus(two, Uint8Array.of(1, 1))
  assert.ok(diskHealth.mayPeerTakeOver(asNodeId(3)))
  diskHealth.peerDown(two)
  assert.ok(diskHealth.mayPeerTakeOver(two))
})

test('a node says while what it creates is a suspect; who has not said otherwise is taken for one', async () => {
  const watched = new Watched()
  watched.suspect = true
  watched.diskHealth.start()
  assert.equal(watched.takeTrace().at(-1), 'say 1 4')
  assert.ok(watched.diskHealth.mayTakeOver)
  watched.suspect = false
  await watched.time.advance(250)
  assert.deepEqual(watched.takeTrace(), ['say 1 0'])
  const { diskHealth } = watched
  assert.ok(!diskHealth.isPeerTrusted(two))
  for (const [flags, isTrusted] of [
    [4, false],
    [0, true],
    [2, true],
  ] as const) {
    diskHealth.onStatus(two, Uint8Array.of(1, flags))
    assert.equal(diskHealth.isPeerTrusted(two), isTrusted)
  }
  diskHealth.peerDown(two)
  assert.ok(!diskHealth.isPeerTrusted(two))
})
