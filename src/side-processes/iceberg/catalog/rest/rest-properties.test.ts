import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseRestCatalogSettings } from './rest-properties.ts'

test('the token request has an audience and a resource only if they are set', () => {
  const formOf = (more = {}) => parseRestCatalogSettings('https://a', { credential: 'id:s', ...more }).oauth?.form
  const plain = 'grant_type=client_credentials&client_id=id&client_secret=s&scope=catalog'
  assert.equal(formOf(), plain)
  assert.equal(formOf({ audience: 'a&b', resource: 'urn:c' }), `${plain}&audience=a%26b&resource=urn%3Ac`)
})
