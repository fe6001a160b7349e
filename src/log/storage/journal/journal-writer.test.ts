// Tests that the journal writer never reports a frame as durable before its fsync has returned.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { JournalSlots } from './journal-slots.ts'
import { JournalWriter } from './journal-writer.ts'

test('waiting for a frame waits for its fsync', async () => {
  const simulation = new Simulation(1)
  const host = simulation.host('node')
  const env = host.boot()
  await simulation.settle(env.disk.makeDirectory('/journal'))
  const slots = new JournalSlots(env.disk, '/journal', {
    journalFileBytes: 8192,
    journalSmallFileBytes: 8192,
    journalFirstFileBytes: 8192,
    journalBytesMax: 65_536,
  })
  await simulation.settle(slots.addSpare(8192))
  await simulation.settle(slots.addSpare(8192))
  const writer = new JournalWriter(slots, env.host, { generation: { number: 1, salt: 7 }, nextLsn: 1 })
  const frame = writer.frame()
  const hardState = { term: 3, votedFor: asNodeId(1), suspect: false }
  frame.add({ type: 'hard-state', incarnation: 1, hardState })
  host.stallDisk(1000)
  const committed = writer.commit(frame)
  let told = false
  const waiting = writer.whenDurable(1).then(() => (told = true))
  await simulation.run({ untilMs: simulation.nowMs + 500 })
  assert.equal(told, false)
  assert.equal(writer.durableLsn, 0)
  await simulation.settle(committed)
  await simulation.settle(waiting)
  assert.equal(writer.durableLsn, 1)
  await simulation.settle(writer.whenDurable(1))
})
