// Tests which events the console shows as one.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ClusterEvent } from '../api/types.ts'
import { foldEvents } from './event-folding.ts'

const nodes = [1, 2, 3, 4, 5, 6].map((nodeId) => ({ nodeId, machine: String(1 + ((nodeId - 1) % 3)) }))

const down = (nodeId: number, node: number, atMs = 0): ClusterEvent => ({
  id: `${nodeId}-${node}-${atMs}`,
  nodeId,
  atMs,
  level: 'warn',
  kind: 'node',
  message: 'node is down',
  fields: { node },
})

const events = [...[1, 2, 4, 5].flatMap((nodeId) => [down(nodeId, 3), down(nodeId, 6)]), down(1, 2), down(1, 3, 60_000)]

test('the reports of one incident on one machine are one event', () => {
  assert.deepEqual(
    foldEvents(events, nodes).map(({ message, reporters, count }) => [message, reporters, count]),
    [
      ['node is down: 2 shards of machine 3', 4, 8],
      ['node is down', undefined, undefined],
      ['node is down', undefined, undefined],
    ],
  )
})

test('without shards, every report is shown', () => {
  const plain = nodes.map(({ nodeId }) => ({ nodeId }))
  assert.deepEqual(foldEvents(events, plain), events)
})
