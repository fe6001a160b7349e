import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkOptions } from './options.ts'

const CONFIG = {
  'listener.name.sso.sasl.enabled.mechanisms': 'OAUTHBEARER',
  'sasl.oauthbearer.jwks.endpoint.url': 'https://id.example.com/keys',
  'sasl.oauthbearer.expected.issuer': 'https://id.example.com',
  'sasl.oauthbearer.expected.audience': 'chronik',
  'http.oauth.listener': 'SSO',
  'http.oidc.client.id': 'console',
  'http.oidc.redirect.url': 'https://chronik.example.com/oidc/callback',
}
const listeners = ['SSO', 'SCRAM'].map(
  (name) => ({ name, securityProtocol: 'SASL_SSL', host: '127.0.0.1', port: 0 }) as const,
)

test('a node does not start with single sign-on that is unsafe or incomplete', () => {
  checkOptions({ listeners, config: CONFIG })
  for (const [name, value, problem] of [
    ['http.oauth.listener', 'SCRAM', /SCRAM is not the name of a SASL listener with/],
    ['http.oauth.listener', '', /also needs http.oauth.listener/],
    ['sasl.oauthbearer.expected.issuer', '', /set sasl.oauthbearer.expected.issuer/],
    ['listener.name.sso.sasl.oauthbearer.expected.audience', '', /set sasl.oauthbearer.expected.audience/],
    ['sasl.oauthbearer.expected.issuer', 'http://id.example.com', /give an https URL/],
    ['http.oidc.client.id', 'chronik', /ID tokens would pass/],
    ['http.oidc.redirect.url', '', /also needs http.oidc.redirect.url/],
    ['http.oidc.redirect.url', 'https://Console:443/', /https:\/\/console\/oidc\/callback/],
    ['listener.name.scram.chronik.oauth.groups.claim', 'groups', /applies only to/],
    ['chronik.oauth.groups.required', 'true', /has no chronik.oauth.groups.claim/],
    ['chronik.oauth.groups.claim', '$.groups', /JSONPath/],
  ] as const) {
    assert.throws(() => checkOptions({ listeners, config: { ...CONFIG, [name]: value } }), problem)
  }
})

test("a second provider does not inherit the first one's prefix", () => {
  const config = {
    ...CONFIG,
    'chronik.oauth.principal.prefix': 'sso:',
    'listener.name.scram.sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.scram.sasl.oauthbearer.jwks.endpoint.url': 'https://partner.example/keys',
  }
  const withOwn = (prefix: string) => ({ ...config, 'listener.name.scram.chronik.oauth.principal.prefix': prefix })
  for (const one of [config, withOwn('s')])
    assert.throws(() => checkOptions({ listeners, config: one }), /could name the users/)
  checkOptions({ listeners, config: withOwn('partner:') })
})
