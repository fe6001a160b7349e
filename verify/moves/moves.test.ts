// A sample of the matrix of losses during a move, and planted bugs that it must find. `main.ts` runs all of it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { RaftGroup } from '#log/replication/group/group.ts'
import { LossAcceptance } from '#log/replication/loss/loss-acceptance.ts'
import { replaceMethod } from '../sim/world/replace.ts'
import { ALL_CASES, nameOf } from './cases.ts'
import { runMoveCase } from './run-case.ts'

const run = (name: string) => runMoveCase(ALL_CASES.find((spec) => nameOf(spec) === name) ?? assert.fail(name))

const NEW_REPLICA_LOST = 'partition 12>13 joint-committed new-disk:3 cancel'
const FOUNDER_LOST = 'partition 1>12 recorded new-disk:1 none'
const METADATA_FOUNDER_LOST = 'metadata 1>123 joint-committed new-disk:1 none'

for (const name of [
  NEW_REPLICA_LOST,
  FOUNDER_LOST,
  METADATA_FOUNDER_LOST,
  'partition 1>2 final-begun rollback:2 none',
]) {
  test(`an accepted loss brings back ${name}`, async () => {
    assert.deepEqual(await run(name), { wasAccepted: true })
  })
}

test('a move of three replicas needs no acceptance when one node is gone', async () => {
  assert.deepEqual(await run('partition 123>124 joint-committed gone:4 none'), { wasAccepted: false })
})

test('a step that keeps only a node that is gone is withdrawn, so that the node can be removed', async () => {
  assert.deepEqual(await run('partition 123>3 joint-on-some gone:3 second-move'), { wasAccepted: false })
})

const dropsFloors = () =>
  replaceMethod(RaftGroup.prototype, 'acceptLoss', (_, original, [{ term, voters }]) => original({ term, voters }))

const BUGS = [
  {
    what: 'only the old voters of a joint epoch are counted',
    foundIn: NEW_REPLICA_LOST,
    foundAs: /accept-loss gave up/,
    plant: () =>
      replaceMethod(LossAcceptance.prototype, 'judge', (_, original, [groups, id, states]) => {
        const old = Array.from(
          states,
          ([node, state]) => [node, state && { ...state, sets: state.sets?.slice(0, 1) }] as const,
        )
        return original(groups, id, new Map(old))
      }),
  },
  {
    what: 'the acceptance begins no era',
    foundIn: NEW_REPLICA_LOST,
    foundAs: /began no era/,
    plant: () =>
      replaceMethod(RaftGroup.prototype, 'acceptLoss', ({ raft }, original, [order]) =>
        original({ ...order, term: asLeaderEpoch(raft.term + 100) }),
      ),
  },
  { what: 'a replica gets no floor', foundIn: FOUNDER_LOST, foundAs: /surviving records are lost/, plant: dropsFloors },
  {
    what: 'a replica of the metadata log gets no floor',
    foundIn: METADATA_FOUNDER_LOST,
    foundAs: /accept-loss gave up/,
    plant: dropsFloors,
  },
]

for (const { what, foundIn, foundAs, plant } of BUGS) {
  test(`finds the bug that ${what}`, async (t) => {
    t.after(plant())
    await assert.rejects(run(foundIn), foundAs)
  })
}
