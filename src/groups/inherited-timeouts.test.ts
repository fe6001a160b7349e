import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock } from '../env/env.ts'
import { InheritedTimeouts } from './inherited-timeouts.ts'

/** The timeouts, in seconds, that a member with a session of 20 s gets each time this node is the coordinator for 4 s. */
function timeoutsWith(turns: readonly { readonly awaySeconds: number; readonly isHeard?: true }[]): number[] {
  let nowMs = 0
  const timeouts = new InheritedTimeouts({ monotonicMs: () => nowMs } as Clock)
  return turns.map(({ awaySeconds, isHeard }) => {
    const ms = timeouts.inherit('g', 'm', 20_000)
    if (isHeard) timeouts.heard('g', 'm')
    nowMs += 4_000
    timeouts.resigned()
    nowMs += awaySeconds * 1_000
    return ms / 1_000
  })
}

const silent = { awaySeconds: 8 }

test("a silent member's timeout runs down although the coordinator keeps moving", () => {
  assert.deepEqual(timeoutsWith([silent, silent, silent, silent]), [20, 8, 2, 1])
})

test('a heartbeat, or a long time with other coordinators, restores the whole timeout', () => {
  assert.deepEqual(timeoutsWith([silent, { ...silent, isHeard: true }, silent]), [20, 8, 20])
  assert.deepEqual(timeoutsWith([silent, { awaySeconds: 81 }, silent]), [20, 8, 20])
})
