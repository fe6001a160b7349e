// Tests when a leader's permit to discard a log ends (law R5).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '../../base/brand.ts'
import { FakeClock } from '../../env/testing/fake-clock.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'
import { DiscardPermits } from './discard-permits.ts'

for (const wasSuspect of [false, true]) {
  test(`R5: the permit of a ${wasSuspect ? 'suspect' : 'trusted replica'} lasts until it has recovered from using it`, () => {
    const leader = new RaftGroupHarness().established()
    const permits = new DiscardPermits({
      timers: new FakeClock(),
      calls: { handle: () => {}, call: () => assert.fail('a call') },
      groupOf: () => leader.group,
      handOver: () => assert.fail('a transfer'),
      closing: new AbortController().signal,
      failed: assert.ifError,
    })
    const request = (from: number) => permits.request(leader.group, asNodeId(from), { verifiesLog: false })
    leader.ack(2, { suspect: wasSuspect })
    assert.equal(request(2), 'granted')
    leader.ack(2)
    assert.equal(request(3), 'refused')
    leader.ack(2, { suspect: true })
    assert.equal(request(3), 'refused')
    leader.ack(2)
    assert.equal(request(3), 'granted')
  })
}
