// What a node whose journal is damaged may do, by the replicas that it had: those that others can vouch for begin anew.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLogId, asNodeId } from '../../base/brand.ts'
import { JournalDamage } from '../../storage/store.ts'
import { encodeDescriptor } from '../group/descriptor.ts'
import { damageRefusal, isWhole } from './suspect-replicas.ts'
import { FakeLog } from '../testing/fake-log.ts'

function descriptorOf(voters: number): Uint8Array {
  const all = Array.from({ length: voters }, (_, i) => ({ nodeId: asNodeId(i + 1), directoryId: 'd' }))
  return encodeDescriptor({ voters: all })
}

/** With a replica in each directory, whose group has so many voters. */
const damaged = (directories: readonly string[], voters: number): JournalDamage =>
  new JournalDamage(
    'a flipped bit',
    directories.map((directory) => {
      return { id: asLogId(directory), directory, descriptor: descriptorOf(voters) }
    }),
  )

const replica = (voters: number, suspect: boolean): FakeLog =>
  Object.assign(new FakeLog({ suspect }, () => {}), { descriptor: descriptorOf(voters) })

test('a node begins anew only where two others can vouch for what it promised', () => {
  assert.match(damageRefusal(damaged([], 3), 1)!, /^a single node has no replica/)
  assert.match(damageRefusal(damaged([], 3), 2)!, /^in a two-node cluster a node cannot recover/)
  assert.equal(damageRefusal(damaged(['t-0.1', 't-1.2'], 3), 3), undefined)
})

test('nor where it had the only replica of something, which is named', () => {
  const refusal = (names: readonly string[]): string =>
    damageRefusal(damaged(names, 1), 3)!.replace(/^this node has (.*), so the data .*/, '$1')
  assert.equal(refusal(['t-0.17', 't-0.18']), 'the only replica of t-0')
  const five = ['a', 'b', 'c', 'd', 'e']
  assert.equal(refusal(five), 'the only replica of a, b, c, d, e')
  assert.equal(refusal([...five, 'f', 'g']), 'the only replica of a, b, c, d, e and 2 more')
})

test('a node is whole without suspects, but for those that nobody can vouch for', () => {
  const store = (logs: readonly FakeLog[], suspect = false) => ({ suspect, logs: () => logs })
  assert.ok(isWhole(store([])))
  assert.ok(!isWhole(store([], true)))
  assert.ok(isWhole(store([replica(3, false), replica(2, true)])))
  assert.ok(!isWhole(store([replica(2, true), replica(3, true)])))
})
