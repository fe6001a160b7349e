// Tests how a node learns which builds its peers run, including builds without the BUILD RPC.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { FakeClock, flushPromises } from '#foundation/env/testing/fake-clock.ts'
import { CallError, type RawRpcHandler } from './rpc.ts'
import { HIGHEST_RPC_ID, RpcMethodId } from './methods.ts'
import { PeerBuildTracker } from './peer-build-tracker.ts'

const PEER = asNodeId(2)

/** A requesting node, and the scripted responses of its peer, in order. */
class Requester {
  readonly timers = new FakeClock()
  readonly answers: (() => Promise<Uint8Array>)[] = []
  readonly reported: unknown[] = []
  asked = 0
  handler: RawRpcHandler | undefined
  readonly levels = new PeerBuildTracker({
    clock: this.timers,
    timers: this.timers,
    calls: {
      handle: (method, handler) => {
        assert.equal(method, RpcMethodId.BUILD)
        this.handler = handler
      },
      call: () => {
        this.asked += 1
        return this.answers.shift()?.() ?? new Promise(() => {})
      },
    },
    own: { levels: { min: 1, max: 2 }, version: '0.2.0', replicasMax: 0, founders: 0, knownForMs: () => 500 },
    onBuild: (_peer, build) => this.reported.push(build),
  })
}

/** The encoded `lastCall` field: a tagged field of two bytes, which older builds skip. */
const LAST_CALL = `010002${HIGHEST_RPC_ID.toString(16).padStart(4, '0')}`

const fails = (message: string) => () => Promise.reject(new CallError(message))

test('a build reports its feature levels and its version', async () => {
  const one = new Requester()
  const answer = await one.handler?.(PEER, new Uint8Array())
  assert.ok(answer !== undefined)
  assert.equal(
    Buffer.from(answer).toString('hex'),
    `0001${'0001'}${'0002'}06${hex('0.2.0')}${'00000000000001f4'}${LAST_CALL}`,
  )
  one.answers.push(() => Promise.resolve(answer))
  one.levels.peerUp(PEER)
  assert.equal(one.levels.of(PEER), undefined)
  await flushPromises()
  const knownSinceMs = 500
  assert.deepEqual(one.levels.of(PEER), {
    levels: { min: 1, max: 2 },
    version: '0.2.0',
    knownSinceMs,
    lastCall: HIGHEST_RPC_ID,
    replicasMax: 0,
    founders: 0,
  })
})

test('a later build may send additional fields', async () => {
  const one = new Requester()
  const later = Buffer.from(`0003${'0002'}${'0007'}02${hex('9')}${'0000000000000064'}00ffff`, 'hex')
  one.answers.push(() => Promise.resolve(later))
  one.levels.peerUp(PEER)
  await flushPromises()
  assert.deepEqual(one.levels.of(PEER), {
    levels: { min: 2, max: 7 },
    version: '9',
    knownSinceMs: 900,
    lastCall: 0,
    replicasMax: 0,
    founders: 0,
  })
})

test('a build that does not report how long it has supported its levels counts from the time of the request', async () => {
  const one = new Requester()
  const short = Buffer.from(`0000${'0001'}${'0002'}02${hex('9')}00`, 'hex')
  one.answers.push(() => Promise.resolve(short))
  one.levels.peerUp(PEER)
  await flushPromises()
  assert.equal(one.levels.of(PEER)?.knownSinceMs, one.timers.monotonicMs())
})

test('a build without the RPC is reported as such, and any other failure is retried', async () => {
  const one = new Requester()
  one.answers.push(fails('node 2 did not answer within 1000 ms'), fails('too many calls in work'))
  one.answers.push(fails('this node is closing'), fails('no method 12 here yet'))
  one.levels.peerUp(PEER)
  for (const asked of [1, 2, 3]) {
    await flushPromises()
    assert.deepEqual([one.asked, one.reported], [asked, []])
    await one.timers.advance(200)
  }
  assert.deepEqual(one.reported, [undefined])
  assert.equal(one.timers.timerCount, 0)
})

test("a process's response does not apply to its successor", async () => {
  const one = new Requester()
  one.answers.push(fails('no method 12 here yet'))
  one.levels.peerUp(PEER)
  await flushPromises()
  one.levels.peerDown(PEER)
  assert.equal(one.levels.of(PEER), undefined)
  const late = Promise.withResolvers<Uint8Array>()
  one.answers.push(() => late.promise)
  one.levels.peerUp(PEER)
  one.levels.peerUp(PEER)
  late.reject(new CallError('no method 12 here yet'))
  await flushPromises()
  assert.equal(one.reported.length, 1)
  one.levels.close()
  assert.equal(one.timers.timerCount, 0)
})

test('retries stop when the process is gone or replaced, and when the node closes', async () => {
  const one = new Requester()
  const failure = 'too many calls in work'
  one.answers.push(fails(failure))
  one.levels.peerUp(PEER)
  await flushPromises()
  assert.equal(one.timers.timerCount, 1)
  const late = Promise.withResolvers<Uint8Array>()
  one.answers.push(() => late.promise, fails(failure))
  one.levels.peerUp(PEER)
  assert.equal(one.timers.timerCount, 0)
  one.levels.peerDown(PEER)
  late.reject(new CallError(failure))
  await flushPromises()
  assert.equal(one.timers.timerCount, 0)
  one.levels.peerUp(PEER)
  await flushPromises()
  assert.equal(one.timers.timerCount, 1)
  one.levels.close()
  assert.equal(one.timers.timerCount, 0)
})

const hex = (text: string): string => Buffer.from(text).toString('hex')
