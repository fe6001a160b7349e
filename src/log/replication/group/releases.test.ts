// Tests when a replica may delete local records that are in tiered storage (law R10): only committed records, and only after their
// state is saved.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { nextTurns } from '#foundation/env/node/testing/event-loop.ts'
import { at } from '../testing/fake-log.ts'
import { RaftGroupHarness, type RaftGroupHarnessOptions } from '../testing/group-harness.ts'

/** A follower of node 2 whose log ends at 6, with (2, 6) committed. */
function following(options: RaftGroupHarnessOptions = {}): RaftGroupHarness {
  const group = new RaftGroupHarness(options)
  group.append({ commit: at(2, 6) })
  group.takeTrace()
  return group
}

interface Asked {
  outcome: boolean | undefined
}

function release(group: RaftGroupHarness, to: number): Asked {
  const asked: Asked = { outcome: undefined }
  void group.group.release(asOffset(to)).then((outcome) => (asked.outcome = outcome))
  return asked
}

test('records are released after their state is saved, and the release resolves once it is durable', async () => {
  const group = following()
  const kept = Promise.withResolvers<void>()
  group.keeps = kept.promise
  const asked = release(group, 4)
  await nextTurns(3)
  assert.deepEqual([group.takeTrace(), asked.outcome], [[], undefined])
  kept.resolve()
  await nextTurns(3)
  assert.deepEqual([group.takeTrace(), asked.outcome], [['release up to 4'], undefined])
  group.sync()
  await nextTurns(3)
  assert.equal(asked.outcome, true)
  const again = release(group, 4)
  await nextTurns(3)
  assert.equal(again.outcome, false)
})

test('nothing is released that is not committed', async () => {
  const group = new RaftGroupHarness()
  group.append({ commit: at(1, 3) })
  group.takeTrace()
  // This promise never resolves, so `release` would hang if it asked the listener to save its state.
  group.keeps = new Promise(() => {})
  const asked = release(group, 4)
  await nextTurns(3)
  assert.deepEqual([group.takeTrace(), asked.outcome], [[], false])
})

const MEANWHILE: Readonly<Record<string, (group: RaftGroupHarness) => void>> = {
  'it has closed': (group) => group.group.close(),
  'another release went further': (group) => group.log.release(asOffset(5)),
  'its log has begun anew': (group) =>
    group.log.install({ logStart: asOffset(2), epochs: group.log.epochs.entries.slice(0, 1) }),
}
for (const [what, happens] of Object.entries(MEANWHILE)) {
  test(`nothing is released if ${what} while the release was waiting`, async () => {
    const group = following()
    const kept = Promise.withResolvers<void>()
    group.keeps = kept.promise
    const asked = release(group, 4)
    happens(group)
    group.takeTrace()
    kept.resolve()
    await nextTurns(3)
    assert.deepEqual([group.takeTrace(), asked.outcome], [[], false])
  })
}

test('a release reports failure if the replica closes before it is durable', async () => {
  const group = following()
  const asked = release(group, 4)
  await nextTurns(3)
  group.group.close()
  group.sync()
  await nextTurns(3)
  assert.equal(asked.outcome, false)
})

test('damage is released on an install from the current leader, but not from an earlier one', async () => {
  for (const [term, localStart] of [
    [1, 0],
    [2, 4],
  ] as const) {
    const group = following({ damage: [2, 4] })
    group.receive(2, {
      kind: 'install',
      term: asLeaderEpoch(term),
      logStart: asOffset(0),
      begin: asOffset(5),
      epochs: [{ epoch: asLeaderEpoch(1), start: asOffset(0) }],
      keep: at(1, 5),
      tombstonesRemovedBelow: asOffset(0),
      snapshot: undefined,
    })
    await nextTurns(3)
    assert.equal(group.log.localStart, localStart)
  }
})
