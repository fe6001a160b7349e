// An idempotent producer sends, is disconnected and retries its unacknowledged batches, while its partition changes leaders, restarts
// and deletes records. Every batch must be in the log once, in order, at its acknowledged offset.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asOffset } from '#foundation/base/brand.ts'
import { nextTurns } from '#foundation/env/node/testing/event-loop.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { batchPositionsIn } from '#foundation/records/batch-header.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { BATCHES_PER_PRODUCER } from './producer-entry.ts'
import type { Partition } from '../partition.ts'
import { awaitCommitErrorCode } from '../testing/partition-requests.ts'
import { batchOf, createPartitionFixture, acksAllProduceRequest } from '../testing/fixture.ts'

const STEPS = [
  'send',
  'send',
  'send',
  'again',
  'again',
  'written',
  'written',
  'cut-off',
  'taken-over',
  'restarted',
  'deleted',
  'too-few',
] as const
type Step = (typeof STEPS)[number]

const RETRIABLE: ReadonlySet<number> = new Set([ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_ENOUGH_REPLICAS])

/** A batch that was not acknowledged yet. */
interface Sent {
  readonly sequence: number
  state: 'waits' | 'failed'
}

class Producer {
  readonly log = createPartitionFixture().log
  partition: Partition = createPartitionFixture({ log: this.log }).partition
  readonly #unanswered: Sent[] = []
  #next = 0
  #inSyncReplicas = 1
  /** True if the connection is new and nothing has been resent on it yet. */
  #isNew = false

  async take(step: Step): Promise<void> {
    const { log } = this
    switch (step) {
      case 'send': {
        // After a failure, a new connection resends the failed batch first. Only on the old connection may later batches still go out.
        if (this.#isNew && this.#unanswered.some(({ state }) => state === 'failed')) break
        if (this.#unanswered.length === BATCHES_PER_PRODUCER) break
        const sent: Sent = { sequence: this.#next++, state: 'failed' }
        this.#unanswered.push(sent)
        this.#send(sent)
        break
      }
      case 'again':
        if (this.#unanswered.some(({ state }) => state === 'waits')) break
        this.#isNew = false
        for (const sent of this.#unanswered) this.#send(sent)
        break
      case 'written':
        log.commit()
        break
      case 'cut-off': {
        const offset = log.highWatermark
        log.loseLeadership()
        log.truncate({ epoch: log.epochs.epochAt(offset), offset })
        log.lead()
        break
      }
      case 'taken-over':
        log.loseLeadership()
        log.lead({ established: false })
        break
      case 'restarted':
        log.loseLeadership()
        this.partition.close()
        this.partition = createPartitionFixture({ log }).partition
        log.lead()
        this.#isNew = true
        return nextTurns(3)
      case 'too-few':
        this.#inSyncReplicas = 1 - this.#inSyncReplicas
        break
      case 'deleted':
        void this.partition.deleteRecords(-1)
        break
    }
  }

  #send(sent: Sent): void {
    const producer = { producerId: 5, producerEpoch: 0, baseSequence: sent.sequence }
    const batch = acksAllProduceRequest(batchOf([String(sent.sequence)], { producer }))
    const result = this.partition.produce({ ...batch, inSyncReplicas: this.#inSyncReplicas })
    if (result.kind === 'refused') {
      // Every rejection must be retriable, even for a pipelined batch, because librdkafka bumps its epoch on a sequence error.
      assert.ok(RETRIABLE.has(result.error), `${result.error}: ${result.message}`)
      sent.state = 'failed'
      return
    }
    sent.state = 'waits'
    // The offset equals the sequence, because this is the only producer.
    assert.equal(result.baseOffset, sent.sequence)
    void awaitCommitErrorCode(this.partition, result).then((error) => {
      if (error === ErrorCode.NONE) this.#unanswered.splice(this.#unanswered.indexOf(sent), 1)
      else sent.state = 'failed'
    })
  }

  async end(): Promise<number> {
    this.#inSyncReplicas = 1
    await nextTurns(3)
    for (let tries = 0; this.#unanswered.length > 0; tries++) {
      assert.ok(tries < 10, 'it is never answered')
      this.log.commit()
      await nextTurns(3)
      await this.take('again')
      await nextTurns(3)
    }
    return this.#next
  }
}

/** A step, and whether its asynchronous effects get time to settle. */
const step = fc.tuple(fc.constantFrom(...STEPS), fc.boolean())

test("an idempotent producer's batches are stored exactly once and in order", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), async (steps) => {
      const producer = new Producer()
      producer.log.autoCommit = false
      for (const [each, paused] of steps) {
        await producer.take(each)
        if (paused) await nextTurns(3)
      }
      const sent = await producer.end()
      const { log } = producer
      assert.equal(log.highWatermark, sent)
      const { chunks } = log.read({ from: log.logStart, below: asOffset(sent), maxBytes: 1e6 })
      for (const chunk of chunks) {
        for (const at of batchPositionsIn(chunk)) {
          for (const { offset, value } of recordsOf(chunk, at)) {
            assert.equal(Buffer.from(value ?? []).toString(), String(offset))
          }
        }
      }
    }),
    { numRuns: 100 },
  )
})
