// Tests the simulated producers in the cases where librdkafka and the Java client behave differently from Chronik's own client.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Submission } from '#clients/client/producer/submission.ts'
import { ProduceBatch } from '#clients/client/producer/produce-batch.ts'
import { PartitionSendQueue, type ImitatedClient } from './pipeline.ts'

const PLACE = { topic: 'orders', partition: 0 } as const
const IDENTITY = { producerId: 7, producerEpoch: 0 } as const

class Line {
  readonly pipeline: PartitionSendQueue
  readonly lost: number[] = []
  readonly written: number[] = []
  readonly #batches: ProduceBatch[]

  constructor(manner: ImitatedClient, count: number) {
    this.pipeline = new PartitionSendQueue(PLACE, manner, { codec: 'none' })
    this.#batches = Array.from({ length: count }, (_, ordinal) => {
      const batch = new ProduceBatch({ ...PLACE, ordinal, createdMs: 0, deadlineMs: 100 })
      const onSettled = ([outcome]: readonly unknown[]) =>
        (outcome instanceof Error ? this.lost : this.written).push(ordinal)
      const options = { ordinal, deadlineMs: 100, timestampMs: 0, onSettled }
      batch.append(new Submission([{ ...PLACE, key: null, value: null }], options), 0)
      this.pipeline.add(batch)
      return batch
    })
  }

  batch(ordinal: number): ProduceBatch {
    return this.#batches[ordinal]!
  }

  /** Sends every sendable batch to the node. "1@0.5" is batch 1 in epoch 0, with sequence 5. */
  sendTo(node: number): string {
    const sent: string[] = []
    for (;;) {
      const batch = this.pipeline.depart(0, node, IDENTITY)
      if (batch === undefined) return sent.join(' ')
      sent.push(`${batch.ordinal}@${batch.identity?.producerEpoch}.${batch.baseSequence}`)
    }
  }

  refuse(...ordinals: readonly number[]): void {
    for (const ordinal of ordinals) this.pipeline.retry(this.batch(ordinal), 0)
  }

  callMisplaced(...ordinals: readonly number[]): boolean[] {
    return ordinals.map((ordinal) => this.pipeline.misplaced(this.batch(ordinal), 0))
  }
}

test('at most five batches are in flight, whatever happens to the first', () => {
  const line = new Line('java', 7)
  assert.equal(line.sendTo(1), '0@0.0 1@0.1 2@0.2 3@0.3 4@0.4')
  line.pipeline.written(line.batch(0), 10)
  assert.equal(line.sendTo(1), '5@0.5')
})

test('after an error, librdkafka waits for all responses and resends everything, and Java resends one by one', () => {
  const [other, java] = [new Line('librdkafka', 3), new Line('java', 3)]
  for (const line of [other, java]) {
    line.sendTo(1)
    line.refuse(0)
  }
  assert.deepEqual([other.sendTo(2), java.sendTo(2)], ['', '0@0.0'])
  other.refuse(1, 2)
  java.refuse(1, 2)
  assert.deepEqual([other.sendTo(2), java.sendTo(2)], ['0@0.0 1@0.1 2@0.2', ''])
  java.pipeline.written(java.batch(0), 10)
  assert.equal(java.sendTo(2), '1@0.1')
})

test('on an out-of-order error librdkafka always bumps its epoch, and Java only for the next expected batch', () => {
  const [other, java] = [new Line('librdkafka', 3), new Line('java', 3)]
  for (const line of [other, java]) {
    line.sendTo(1)
    line.refuse(0)
    assert.deepEqual(line.callMisplaced(1, 2), [true, true])
  }
  assert.equal(other.sendTo(1), '0@1.0 1@1.1 2@1.2')
  assert.equal(java.sendTo(1), '0@0.0')
  assert.deepEqual(java.callMisplaced(0), [true])
  assert.equal(java.sendTo(1), '0@1.0 1@1.1 2@1.2')
})

test('once a later batch is written, librdkafka treats waiting retries as written, and Java resends them', () => {
  const [other, java] = [new Line('librdkafka', 4), new Line('java', 4)]
  for (const line of [other, java]) {
    line.sendTo(1)
    line.refuse(0, 1)
    line.pipeline.written(line.batch(2), 12)
    line.refuse(3)
  }
  assert.deepEqual([other.sendTo(1), java.sendTo(1)], ['3@0.3', '0@0.0'])
  assert.deepEqual([other.written, java.written], [[0, 1, 2], [2]])
})

test('a gap that the producer caused is not blamed on the broker, and possibly written batches are not resent', () => {
  const line = new Line('librdkafka', 4)
  line.sendTo(1)
  line.pipeline.giveUp(line.batch(0), 'too large')
  line.batch(1).uncertain = true
  line.refuse(1)
  assert.deepEqual(line.callMisplaced(2, 3), [false, false])
  assert.equal(line.sendTo(1), '2@1.0 3@1.1')
  assert.deepEqual(line.lost, [0, 1])
})

test('the Java client sends new batches to a new leader while responses from the old one are outstanding', () => {
  const [other, java] = [new Line('librdkafka', 6), new Line('java', 6)]
  for (const line of [other, java]) {
    line.sendTo(1)
    line.pipeline.written(line.batch(0), 10)
  }
  assert.deepEqual([other.sendTo(2), java.sendTo(2)], ['', '5@0.5'])
  assert.deepEqual(java.callMisplaced(5), [false])
})
