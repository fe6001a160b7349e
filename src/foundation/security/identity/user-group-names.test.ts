import assert from 'node:assert/strict'
import { test } from 'node:test'
import { principalWarning, userGroupNamesOf } from './user-group-names.ts'

const PROVIDER = {
  'listener.security.protocol.map': 'IN:SASL_SSL,OUT:SASL_SSL',
  'sasl.oauthbearer.jwks.endpoint.url': 'https://id/keys',
  'chronik.oauth.groups.claim': 'groups',
  'chronik.oauth.principal.prefix': 'sso:',
}

const warningOf = (principal: string, more: Readonly<Record<string, string>> = {}): string | undefined =>
  principalWarning(
    userGroupNamesOf(new Map(Object.entries({ ...PROVIDER, ...more }))),
    principal,
    (user) => user === 'app',
  )

test("a user or group without the provider's prefix gets a warning", () => {
  assert.match(warningOf('User:alice')!, /did you mean sso:alice /)
  assert.match(warningOf('Group:staff')!, /every group begins with Group:sso:/)
  const second = { 'listener.name.out.chronik.oauth.principal.prefix': 'guest:' }
  assert.match(warningOf('User:alice', second)!, /sso:alice or guest:alice/)
})

test('a principal that can authenticate gets none', () => {
  for (const principal of [
    'User:sso:a',
    'Group:sso:a',
    'User:app',
    'User:*',
    'User:ANONYMOUS',
    'User:CN=a',
    'Token:http',
  ]) {
    assert.equal(warningOf(principal), undefined)
  }
  assert.equal(warningOf('User:alice', { 'listener.name.out.chronik.oauth.principal.prefix': '' }), undefined)
  assert.equal(warningOf('User:alice', { 'sasl.oauthbearer.jwks.endpoint.url': '' }), undefined)
})

test('beside Kerberos, an e-mail address of the provider is not taken for a Kerberos principal', () => {
  const kerberos = { 'listener.name.in.sasl.enabled.mechanisms': 'GSSAPI' }
  assert.match(warningOf('User:etl/host@EXAMPLE.COM', kerberos)!, /use etl,/)
  assert.equal(warningOf('User:sso:alice@example.com', kerberos), undefined)
  assert.equal(warningOf('User:sso:alice@EXAMPLE.COM'), undefined)
})
