// Tests that path parameters are substituted into API paths, whatever characters they contain.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { expandPath } from './client.ts'

test('path parameters are substituted, and the other values are returned', () => {
  assert.deepEqual(expandPath('/topics/{name}/records', { name: 'a/b $& ü', key: 'k', limit: 5 }), {
    target: '/topics/a%2Fb%20%24%26%20%C3%BC/records',
    others: { key: 'k', limit: 5 },
  })
  assert.deepEqual(expandPath('/topics', { name: 'a' }), { target: '/topics', others: { name: 'a' } })
})

test('names that a browser would remove from a path go into the query', () => {
  for (const id of ['', '.', '..']) {
    assert.equal(expandPath('/groups/{id}/offsets', { id }).target, `/groups/-/offsets?id=${id}`)
  }
})
