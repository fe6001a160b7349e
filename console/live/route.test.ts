// Tests that any name survives a round trip through the URL.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { href, routeOf } from './route.ts'

test('a link decodes to the name that it was built from', () => {
  for (const name of ['', '.', '..', '=', 'a/b?c#d', '%', '%2F', ' \n\u001b']) {
    const { hash } = new URL(href(['groups', name], { search: '?&' }), 'http://localhost')
    assert.deepEqual(routeOf(hash), { path: ['groups', name], query: { search: '?&' } })
  }
})

test('a hand-typed URL is taken literally', () => {
  assert.deepEqual(routeOf('#/groups/100%/?a=b?c'), { path: ['groups', '100%'], query: { a: 'b?c' } })
})
