// Tests when a node reports a log's loss offsets. Coordinators move groups' positions by that report (law R17 in
// docs/laws.md), so a stale one could make a group skip records.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId } from '#foundation/base/brand.ts'
import { MemoryStore } from '#log/storage/testing/memory-store.ts'
import type { Role } from './replicated-log.ts'
import { opaqueBatch } from './testing/batches.ts'
import { soleVoterOf, standaloneLogHost } from './testing/standalone.ts'

const ID = asLogId('t-0')

async function leaderWithTwoRecords() {
  const store = new MemoryStore()
  const host = standaloneLogHost(store)
  const config = { segmentBytes: 1 << 20, segmentMs: 1000, indexIntervalBytes: 4096 }
  const log = await host.open({ id: ID, directory: 't-0', config, voters: soleVoterOf(store) })
  log.append(opaqueBatch(2))
  return { host, log, readEras: async () => (await host.readEras([ID])).get(ID) }
}

test('a leader reports its eras only if it can confirm its leadership', async (t) => {
  const { log, readEras } = await leaderWithTwoRecords()
  const eraStarts = [{ era: 0, isTracked: false, startOffset: 0 }]
  assert.deepEqual(await readEras(), { eraStarts, logStart: 0, logEnd: 2 })
  t.mock.method(log, 'readBarrier', () => Promise.resolve({ kind: 'unknown', reason: 'closed' }))
  assert.equal(await readEras(), undefined)
})

test('a replica that was deposed during the confirmation reports nothing, even if it is elected again', async (t) => {
  const epoch = asLeaderEpoch(2)
  const roles: Role[] = [
    { kind: 'follower', epoch, leader: undefined },
    { kind: 'leader', epoch, established: false },
  ]
  for (const role of roles) {
    const { log, readEras } = await leaderWithTwoRecords()
    t.mock.method(log, 'readBarrier', () => {
      Object.defineProperty(log, 'role', { value: role })
      return Promise.resolve({ kind: 'committed' })
    })
    assert.equal(await readEras(), undefined)
  }
})

test('a node that is asked about a log that it has dropped reports nothing', async (t) => {
  const { host, readEras } = await leaderWithTwoRecords()
  const staleLeader = host.leaderOf(ID)
  t.mock.method(host, 'leaderOf', () => staleLeader)
  await host.drop(ID)
  assert.equal(await readEras(), undefined)
})
