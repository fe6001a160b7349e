import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLogId, asNodeId } from '#foundation/base/brand.ts'
import { ClaimIndex } from './claim-index.ts'

const [A, B] = [asLogId('a'), asLogId('b')]
const [TWO, THREE] = [asNodeId(2), asNodeId(3)]

test('a group lists each claimant once, by id, until it withdraws its claim or is down', () => {
  const index = new ClaimIndex()
  for (const peer of [THREE, TWO, THREE]) index.add(A, peer)
  index.add(B, THREE)
  assert.deepEqual([index.of(A), index.of(B)], [[2, 3], [3]])
  index.delete(A, TWO)
  assert.deepEqual(index.of(A), [3])
  index.add(A, TWO)
  index.deletePeer(THREE, [A, B])
  assert.deepEqual([index.of(A), index.of(B)], [[2], []])
})

test('the groups that only one peer claims share a list', () => {
  const index = new ClaimIndex()
  for (const group of [A, B]) index.add(group, TWO)
  assert.equal(index.of(A), index.of(B))
})
