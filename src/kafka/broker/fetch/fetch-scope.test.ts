// When a session must read all of its partitions again.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { type FetchConsumer, FetchReadDependencies, REPLICA_RESELECT_INTERVAL_MS } from './fetch-scope.ts'

const CONSUMER = { principal: ANONYMOUS, clientHost: 'h', listener: 'l', rack: '', readCommitted: false }

test('a change of principal, host, listener, rack or isolation level invalidates earlier reads', () => {
  const clock = new FakeClock()
  const changes: Partial<FetchConsumer>[] = [
    { principal: { type: 'User', name: 'alice' } },
    { clientHost: 'other' },
    { listener: 'other' },
    { rack: 'other' },
    { readCommitted: true },
  ]
  for (const change of changes) {
    const scope = new FetchReadDependencies()
    scope.update(CONSUMER, 0, clock)
    assert.equal(scope.update({ ...CONSUMER }, 0, clock), false)
    assert.equal(scope.update({ ...CONSUMER, ...change }, 0, clock), true)
  }
})

test('only reads for a consumer with a rack expire', () => {
  for (const rack of ['', 'east']) {
    const [scope, clock] = [new FetchReadDependencies(), new FakeClock()]
    const isVoidAfter = (ms: number): boolean => {
      clock.stall(ms)
      return scope.update({ ...CONSUMER, rack }, 0, clock)
    }
    assert.deepEqual([0, REPLICA_RESELECT_INTERVAL_MS - 1, 1, 1].map(isVoidAfter), [false, false, rack !== '', false])
  }
})
