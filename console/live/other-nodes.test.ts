import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeStatus } from '../api/types.ts'
import { otherNodeAddresses } from './other-nodes.ts'

test('lists the other nodes, those that were up first, and omits nodes without an HTTP address', () => {
  const node = (nodeId: number, up: boolean, http: string | null): NodeStatus => ({
    nodeId,
    up,
    http,
    draining: false,
    rack: null,
    kafka: {},
    leaders: 0,
    replicas: 0,
    behind: 0,
    raft: null,
    bootId: null,
  })
  const nodes = [node(1, true, 'a:1'), node(2, false, 'b:2'), node(3, true, 'c:3')]
  assert.deepEqual(otherNodeAddresses({ nodeId: 1, nodes }), ['c:3', 'b:2'])
  assert.deepEqual(otherNodeAddresses({ nodeId: 3, nodes: [...nodes, node(4, true, null)] }), ['a:1', 'b:2'])
})
