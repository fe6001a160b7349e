// Tests RPCs between two nodes. Each call gets one response, or fails with an unknown outcome.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AssertionError } from '#foundation/base/assert.ts'
import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { nextTurns } from '#foundation/env/node/testing/event-loop.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { json } from '#foundation/protocol/json.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { defineRpc, type RpcDefinitionOptions } from './define-rpc.ts'
import { RpcMethodId } from './methods.ts'
import { jsonBody } from './rpc-bodies.ts'
import { CallError, Rpc } from './rpc.ts'

const ONE = asNodeId(1)
const TWO = asNodeId(2)
const METHOD = 7

const textOf = (body: Uint8Array): string => new TextDecoder().decode(body)

class Pair {
  readonly time = new FakeClock()
  /** Frames wait here while the connection is `held`. */
  readonly held: (() => void)[] = []
  readonly logged: unknown[] = []
  readonly fatals: unknown[] = []
  state: 'up' | 'held' | 'down' = 'up'
  one: Rpc = this.#calls(ONE, TWO, () => this.two)
  readonly two: Rpc = this.#calls(TWO, ONE, () => this.one)

  #calls(from: NodeId, peer: NodeId, other: () => Rpc): Rpc {
    return new Rpc({
      timers: this.time,
      host: {
        fatal: (_message, cause) => {
          this.fatals.push(cause)
          return new Promise(() => undefined)
        },
      },
      log: { error: (_message, fields) => void this.logged.push(fields?.['error']) },
      send: (to, frame) => {
        assert.equal(to, peer)
        const deliver = (): void => {
          const reader = new Reader(Buffer.concat(frame))
          other().receive(from, reader.uint8(), reader)
        }
        if (this.state === 'down') return false
        if (this.state === 'up') setImmediate(deliver)
        else this.held.push(deliver)
        return true
      },
    })
  }

  /** Restarts the first node as a new process. */
  restartOne(): void {
    this.two.sessionEnded(ONE)
    this.one.close()
    this.one = this.#calls(ONE, TWO, () => this.two)
  }

  call(text: string): Promise<string> {
    return this.one.call(TWO, METHOD, Buffer.from(text), 100).then(textOf)
  }
}

const failsWith = (call: Promise<unknown>, message: RegExp): Promise<void> =>
  assert.rejects(call, (error) => error instanceof CallError && message.test(error.message))

test("a handler's repeated failure is logged once, and a defect is fatal only in an RPC of replication", async () => {
  const pair = new Pair()
  const defect = new AssertionError('planted')
  for (const method of [METHOD, RpcMethodId.TRANSFER]) pair.two.handle(method, () => Promise.reject(defect))
  for (const text of ['first', 'retry']) await failsWith(pair.call(text), /planted/)
  assert.deepEqual([pair.logged, pair.fatals], [[defect.stack], []])
  await failsWith(pair.one.call(TWO, RpcMethodId.TRANSFER, new Uint8Array(0), 100), /planted/)
  assert.deepEqual(pair.fatals, [defect])
})

test('each call resolves with its own response', async () => {
  const pair = new Pair()
  const answers: (() => void)[] = []
  pair.two.handle(METHOD, async (from, body) => {
    assert.equal(from, ONE)
    await new Promise<void>((resolve) => answers.push(resolve))
    return Buffer.from(`${textOf(body)}!`)
  })
  const calls = [pair.call('a'), pair.call('b')]
  await nextTurns(3)
  for (const answer of answers.toReversed()) answer()
  assert.deepEqual(await Promise.all(calls), ['a!', 'b!'])
  assert.equal(pair.time.timerCount, 0)
})

test('a call fails with the reason if the handler throws or is missing', async () => {
  const pair = new Pair()
  await failsWith(pair.call('a'), /no method 7 here yet/)
  pair.two.handle(METHOD, () => Promise.reject(new Error('not today')))
  await failsWith(pair.call('a'), /^not today$/)
})

test('a call fails at once if the node is unreachable or goes down', async () => {
  const pair = new Pair()
  pair.state = 'down'
  await failsWith(pair.call('a'), /node 2 can't be reached/)
  pair.state = 'held'
  const call = pair.call('a')
  pair.one.peerDown(asNodeId(3))
  assert.equal(pair.time.timerCount, 1)
  pair.one.peerDown(TWO)
  await failsWith(call, /node 2 disconnected/)
  assert.equal(pair.time.timerCount, 0)
})

test('a call that times out fails, and its late response is ignored', async () => {
  const pair = new Pair()
  pair.two.handle(METHOD, (_from, body) => Promise.resolve(body))
  pair.state = 'held'
  const call = pair.call('a')
  pair.time.fireNext()
  await failsWith(call, /did not respond within 100 ms/)
  pair.state = 'up'
  for (const deliver of pair.held) deliver()
  assert.equal(await pair.call('b'), 'b')
})

test('a response from a node other than the callee is ignored', async () => {
  const pair = new Pair()
  pair.state = 'held'
  const call = pair.call('a')
  // Builds the ANSWER frame of a successful call with id 1.
  const answer = (from: NodeId, text: string): void =>
    pair.one.receive(from, 5, new Reader(Buffer.from([0, 0, 0, 1, 0, text.charCodeAt(0)])))
  answer(asNodeId(3), 'x')
  answer(TWO, 'y')
  answer(TWO, 'z')
  assert.equal(await call, 'y')
})

test('the number of calls in progress per peer is bounded', async () => {
  const pair = new Pair()
  const answers: (() => void)[] = []
  pair.two.handle(METHOD, async (_from, body) => {
    await new Promise<void>((resolve) => answers.push(resolve))
    return body
  })
  const calls = Array.from({ length: 256 }, (_, i) => pair.call(`${i}`))
  await failsWith(pair.call('one more'), /too many calls in work/)
  for (const answer of answers.splice(0)) answer()
  assert.equal((await Promise.all(calls)).length, 256)
  const next = pair.call('next')
  await nextTurns(3)
  for (const answer of answers) answer()
  assert.equal(await next, 'next')
})

test('closing fails all pending calls', async () => {
  const pair = new Pair()
  pair.state = 'held'
  const calls = [pair.call('a'), pair.call('b')]
  pair.one.close()
  for (const call of calls) await failsWith(call, /this node is closing/)
  assert.equal(pair.time.timerCount, 0)
})

test('a response to one process is not delivered to its successor', async () => {
  const pair = new Pair()
  const answers: ((body: Uint8Array) => void)[] = []
  pair.two.handle(METHOD, () => new Promise((resolve) => answers.push(resolve)))
  const before = pair.call('of the process before')
  await nextTurns(3)
  pair.restartOne()
  await failsWith(before, /closing/)
  // The new process reuses call id 1, so the old response could be mistaken for this call's.
  const call = pair.call('of the process now')
  await nextTurns(3)
  answers[0]!(Buffer.from('before'))
  await nextTurns(3)
  answers[1]!(Buffer.from('now'))
  assert.equal(await call, 'now')
})

const numbers = jsonBody(json.array(json.number))
const testRpc = (options: Partial<Pick<RpcDefinitionOptions<never, never>, 'name' | 'kind' | 'since'>> = {}) =>
  defineRpc({ name: 'WATCH', request: numbers, response: numbers, ...options })

test('a malformed request fails without reaching the handler, and is logged once per session', async () => {
  const [pair, rpc] = [new Pair(), testRpc()]
  rpc.serve(pair.two, (request, from) => [...request, from])
  const message = 'node 1 sent a malformed WATCH request: body[1] must be a number'
  await assert.rejects(pair.call('[1,"2"]'), new CallError(message))
  await failsWith(pair.call('[1,'), /malformed WATCH request: .*JSON/)
  assert.deepEqual(pair.logged, [message])
  assert.deepEqual(await rpc.call(pair.one, TWO, [5], 100), [5, 1])
  pair.restartOne()
  rpc.serve(
    pair.two,
    () => assert.fail('the request is malformed'),
    (refusal) => [refusal.length],
  )
  assert.equal(await pair.call('[1,"2"]'), `[${message.length}]`)
  assert.deepEqual(pair.logged, [message, message])
})

test('a malformed response is an unknown outcome', async () => {
  const [pair, rpc] = [new Pair(), testRpc()]
  pair.two.handle(rpc.id, async () => Buffer.from('{}'))
  const message = 'node 2 sent a malformed WATCH response: body must be an array'
  await failsWith(rpc.call(pair.one, TWO, [], 100), new RegExp(`^${message}$`))
  assert.equal(await rpc.tryCall(pair.one, TWO, [], 100), undefined)
  assert.deepEqual(pair.logged, [message])
})

test('RPCs that share a number are told apart by the first byte', async () => {
  const pair = new Pair()
  for (const kind of [0, 1]) testRpc({ kind }).serve(pair.two, (request) => [kind, ...request])
  assert.deepEqual(await testRpc({ kind: 0 }).call(pair.one, TWO, [5], 100), [0, 5])
  assert.equal(await pair.call('\x01[5]'), '[1,5]')
  await failsWith(testRpc({ kind: 2 }).call(pair.one, TWO, [], 100), /the kind of RPC 2 is unknown/)
})

test("a peer supports an RPC if its build has the RPC's number and feature level", () => {
  const build = (lastCall: number, max: number) => ({ lastCall, levels: { min: 1, max } })
  const late = testRpc({ name: 'CATCH_UPS', since: 12 })
  const builds = [undefined, build(19, 12), build(20, 11), build(20, 12)]
  assert.deepEqual(
    builds.map((peerBuild) => late.isSupportedBy(peerBuild)),
    [false, false, false, true],
  )
})
