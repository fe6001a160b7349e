import assert from 'node:assert/strict'
import { test } from 'node:test'
import { namesOfPerson, providerListenersOf } from './provider-listeners.ts'

const listenersWith = (more: Readonly<Record<string, string>> = {}) =>
  providerListenersOf(
    new Map(
      Object.entries({
        'listener.security.protocol.map': 'IN:SASL_SSL,OUT:SASL_SSL',
        'sasl.oauthbearer.jwks.endpoint.url': 'https://id/keys',
        'chronik.oauth.groups.claim': 'groups',
        'chronik.oauth.principal.prefix': 'sso:',
        'listener.name.out.chronik.oauth.principal.prefix': 'ext:',
        ...more,
      }),
    ),
  )

test('another name is certain only with a prefix, the same provider and the same claim', () => {
  const namesOf = (user: string, config = 'chronik.oauth.principal.prefix', value = 'ext:') => {
    const names = namesOfPerson(listenersWith({ [`listener.name.out.${config}`]: value }), user)
    return [names.certain, names.possible, names.underivable.map(({ name }) => name)]
  }
  assert.deepEqual(namesOf('sso:a'), [['ext:a'], [], []])
  assert.deepEqual(namesOf('a'), [[], [], []])
  assert.deepEqual(namesOf('sso:a', 'chronik.oauth.principal.prefix', ''), [[], ['a'], []])
  assert.deepEqual(namesOf('a', 'chronik.oauth.principal.prefix', ''), [[], ['sso:a'], []])
  assert.deepEqual(namesOf('sso:a', 'sasl.oauthbearer.sub.claim.name', 'email'), [[], [], ['OUT']])
  assert.deepEqual(namesOf('sso:a', 'sasl.oauthbearer.expected.issuer', 'other'), [[], [], []])
})
