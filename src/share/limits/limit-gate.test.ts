import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '../../env/testing/fake-clock.ts'
import type { PermitGrant, PermitRequest } from './limit-formats.ts'
import { LimitGate } from './limit-gate.ts'

/** A gate that has asked for 3 records. */
async function gateRig() {
  const time = new FakeClock()
  const sent: { request: PermitRequest; resolve: (grant: PermitGrant | undefined) => void }[] = []
  const limits = { concurrency: 5, rate: undefined }
  const partition = { acquiredCount: 0, limits, lockMs: 1000, records: { backlog: () => 9 }, wakeSoon: () => undefined }
  const gate = new LimitGate({
    env: time,
    partition,
    identity: { partition: 0, leaderEpoch: 1, gate: 1 },
    send: (request) => new Promise((resolve) => sent.push({ request, resolve })),
  })
  const asker = { wakes: 0, wake: () => void asker.wakes++ }
  assert.equal(gate.ask(asker, 3), 0)
  await time.advance(1)
  const respond = async (permits: number | undefined): Promise<void> => {
    sent.at(-1)!.resolve(permits === undefined ? undefined : { permits, retryInMs: 1000, wake: [] })
    await time.settle()
    await time.advance(1)
  }
  const requests = () =>
    sent.map(({ request: { wanted, used, running } }) => `wants ${wanted}, used ${used}, runs ${running}`)
  return { time, gate, partition, asker, respond, requests }
}

test('permits are only for the limiter that they were asked for, and the next report gives up the unused ones', async () => {
  const { time, gate, partition, asker, respond, requests } = await gateRig()
  assert.equal(gate.isAskingFor(asker), true)
  await respond(2)
  assert.deepEqual([asker.wakes, gate.ask(asker, 3), gate.permitsFor({ max: 1, durationMs: 1 })], [1, 2, 0])
  gate.use((partition.acquiredCount = 1))
  gate.withdraw(asker)
  await time.advance(10)
  assert.deepEqual(requests(), ['wants 3, used 0, runs 0', 'wants 0, used 1, runs 1'])
  assert.equal(gate.permitsFor(), 0)
})

test('after a refusal, the gate is silent until the time has come or it is woken', async () => {
  const { time, gate, respond, requests } = await gateRig()
  await respond(0)
  await time.advance(990)
  assert.deepEqual([requests().length, gate.isLimiting], [1, true])
  await time.advance(20)
  await respond(0)
  gate.reportSoon()
  await time.advance(1)
  assert.deepEqual(requests(), Array(3).fill('wants 3, used 0, runs 0'))
})

test('a wake-up that overtakes a refusal is not lost', async () => {
  const { gate, respond, requests } = await gateRig()
  gate.reportSoon()
  await respond(0)
  assert.deepEqual(requests(), Array(2).fill('wants 3, used 0, runs 0'))
})

test('without a response, a fetch is let go without permits, and the gate backs off', async () => {
  const { time, gate, asker, respond, requests } = await gateRig()
  await time.advance(500)
  assert.deepEqual([asker.wakes, gate.isAskingFor(asker), gate.ask(asker, 3)], [1, false, 0])
  await respond(undefined)
  await time.advance(400)
  assert.equal(requests().length, 1)
  await time.advance(200)
  assert.equal(requests().length, 2)
})

test('a closing gate reports the locks that it hands over', async () => {
  const { gate, partition, respond, requests } = await gateRig()
  await respond(3)
  gate.use((partition.acquiredCount = 2))
  void gate.close()
  assert.deepEqual([requests().at(-1), gate.permitsFor()], ['wants 0, used 2, runs 2', 0])
})
