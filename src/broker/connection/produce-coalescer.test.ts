// Which producers have their requests held, and for how long.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { APIS } from '../../protocol/apis.ts'
import { batchOf, produceRequest, openBrokerRigForTest } from '../testing/requests.ts'
import { FakeClock } from '../../env/testing/fake-clock.ts'
import { ProduceCoalescer } from './produce-coalescer.ts'

const METADATA = Uint8Array.of(0, 3)

class Client {
  readonly time = new FakeClock()
  readonly queued: Uint8Array[] = []
  /** How many requests started together. */
  readonly groups: number[] = []
  isKeyed = true
  inFlight = 0
  readonly #coalescer: ProduceCoalescer

  constructor(holdMsMax = 15) {
    const { time } = this
    const onTimeout = (): void => this.#start()
    this.#coalescer = new ProduceCoalescer({ clock: time, timers: time, holdMsMax, onTimeout })
  }

  send(frame = new Uint8Array(4_000)): void {
    this.queued.push(frame)
    this.#coalescer.onData(frame.length, this, this.inFlight)
    if (!this.#coalescer.isHolding) this.#start()
  }

  async stream(count: number, spacingMs: number, bytes = 4_000): Promise<void> {
    for (let i = 0; i < count; i++) {
      this.send(new Uint8Array(bytes))
      await this.time.advance(spacingMs)
    }
  }

  #start(): void {
    this.groups.push(this.queued.length)
    while (this.queued.shift() !== undefined) {
      this.#coalescer.onRequestStarting()
      if (this.isKeyed) this.#coalescer.onKeyedProduce()
    }
  }
}

const STREAMS = [
  { what: 'every 6 ms', spacingMs: 6, together: 3 },
  { what: 'every 9 ms', spacingMs: 9, together: 2 },
  { what: 'every 20 ms', spacingMs: 20, together: 1 },
  { what: 'back to back', spacingMs: 0, together: 1 },
  { what: 'of 40 KB', bytes: 40_000, together: 1 },
  { what: 'for one partition', isKeyed: false, together: 1 },
  { what: 'with coalescing off', holdMsMax: 0, together: 1 },
]
for (const { what, spacingMs = 6, bytes, isKeyed = true, holdMsMax, together } of STREAMS) {
  test(`requests ${what} start ${together} at a time`, async () => {
    const client = new Client(holdMsMax)
    client.isKeyed = isKeyed
    await client.stream(62, spacingMs, bytes)
    assert.deepEqual(new Set(client.groups.slice(-10)), new Set([together]))
    assert.deepEqual([client.queued.length, client.time.timerCount], [0, 0])
  })
}

for (const inFlight of [1, 2]) {
  test(`a producer that waits for responses with ${inFlight} in flight is held ever more rarely, also after it streamed`, async () => {
    const client = new Client()
    await client.stream(332, 6)
    const held: number[] = []
    for (let i = 0; i < 20_000; i++) {
      client.send()
      if (client.queued.length < inFlight) continue
      held.push(i)
      await client.time.advance(15)
      assert.equal(client.queued.length, 0)
    }
    assert.ok(held.length <= 35 && held.at(-1)! - held.at(-2)! > 4_000, held.join())
  })
}

test('nothing is held for a producer that has reached its in-flight limit', async () => {
  const client = new Client()
  await client.stream(35, 6)
  for (const inFlight of [3, 4]) {
    client.inFlight = inFlight
    await client.stream(2, 6)
  }
  assert.deepEqual(client.groups.slice(-4), [3, 2, 1, 1])
})

test('another kind of request, or a large one, ends the wait', async () => {
  for (const frame of [METADATA, new Uint8Array(70_000)]) {
    const client = new Client()
    await client.stream(33, 6)
    client.send(frame)
    assert.deepEqual([client.groups.at(-1), client.time.timerCount], [2, 0])
  }
})

test('held requests get their responses in order, whether or not more follow', async (t) => {
  const rig = await openBrokerRigForTest(t)
  const client = await rig.connect()
  for (const topic of ['a', 'b']) await rig.createTopic(topic)
  const send = async (): Promise<number | undefined> => {
    const [a, b] = ['a', 'b'].map((topic) => produceRequest(topic, batchOf(['v'])))
    const request = { ...a!, topicData: [...a!.topicData, ...b!.topicData] }
    const { responses } = await client.send(APIS.Produce, 9, request)
    return responses[1]?.partitionResponses[0]?.baseOffset
  }
  const holding = t.mock.getter(ProduceCoalescer.prototype, 'isHolding')
  for (let offset = 0; offset < 96; offset++) assert.equal(await send(), offset)
  assert.ok(holding.mock.calls.some(({ result }) => result === true))
  assert.deepEqual(await Promise.all([send(), send(), send(), send()]), [96, 97, 98, 99])
})
