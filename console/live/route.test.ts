// Any name survives the way through the page's address.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { href, routeOf } from './route.ts'

test('a link leads to the name that it was made of', () => {
  for (const name of ['', '.', '..', '=', 'a/b?c#d', '%', '%2F', ' \n\u001b']) {
    const { hash } = new URL(href(['groups', name], { search: '?&' }), 'http://localhost')
    assert.deepEqual(routeOf(hash), { path: ['groups', name], query: { search: '?&' } })
  }
})

test('an address typed by hand is taken as it stands', () => {
  assert.deepEqual(routeOf('#/groups/100%/?a=b?c'), { path: ['groups', '100%'], query: { a: 'b?c' } })
})
