import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { listenerSaslConfigs } from '#foundation/base/config/security/listener-configs.ts'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { checkOptions } from '../options.ts'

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
    ['http.oidc.client.id', 'chronik', /ID tokens would pass.*chronik.oauth.id.tokens.enable/],
    ['http.oidc.client.auth.method', 'client_secret_basic', /also needs http.oidc.client.secret.file/],
    ['http.public.url', 'https://other.example.com', /http.oidc.redirect.url gives the address/],
    ['http.public.url', 'https://chronik.example.com/console', /without a path/],
    ['chronik.oauth.application.marker', 'gty', /also needs chronik.oauth.application.claims/],
    ['chronik.oauth.required.claims', 'hd', /NAME=VALUE/],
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

test("a second provider inherits the first one's restrictions, but nothing that admits more", () => {
  const issuer = 'sasl.oauthbearer.expected.issuer'
  const texts = new Map([
    [issuer, 'first'],
    ['chronik.oauth.additional.issuers', 'first-v1'],
    ['chronik.oauth.required.claims', 'hd=a'],
    ['chronik.oauth.groups.omitted.when.empty', 'true'],
    [`listener.name.same.${issuer}`, 'first'],
    [`listener.name.other.${issuer}`, 'second'],
    [`listener.name.own.oauthbearer.${issuer}`, 'second'],
    ['listener.name.own.chronik.oauth.additional.issuers', 'second-v1'],
  ])
  for (const [listener, issuers] of Object.entries({ same: ['first-v1'], other: [], own: ['second-v1'] })) {
    const configs = listenerSaslConfigs(texts, listener, () => resolveBrokerConfigs({ staticBroker: texts }))(
      'OAUTHBEARER',
    )
    assert.deepEqual(configs['chronik.oauth.additional.issuers'], issuers)
    assert.equal(configs['chronik.oauth.groups.omitted.when.empty'], listener === 'same')
    assert.deepEqual(configs['chronik.oauth.required.claims'], ['hd=a'])
  }
})

test('a listener with a JWKS needs an issuer and an audience, even if OAUTHBEARER is not enabled yet', () => {
  const keys = { 'sasl.oauthbearer.jwks.endpoint.url': 'https://id.example.com/keys' }
  const check = (config: Record<string, string>) => () => checkOptions({ listeners, config: { ...keys, ...config } })
  assert.throws(check({}), /set sasl.oauthbearer.expected.issuer and sasl.oauthbearer.expected.audience/)
  const issuer = { 'sasl.oauthbearer.expected.issuer': 'https://accounts.google.com' }
  assert.throws(check(issuer), /set sasl.oauthbearer.expected.audience/)
  const both = { ...issuer, 'sasl.oauthbearer.expected.audience': 'kafka', 'sasl.enabled.mechanisms': 'OAUTHBEARER' }
  assert.throws(check(both), /every Google account/)
  check({ ...both, 'chronik.oauth.required.claims': 'hd=example.com' })()
})

test('with ACLs, two providers go without a prefix only if both share all names', () => {
  const config = {
    ...CONFIG,
    'authorizer.class.name': STANDARD_AUTHORIZER,
    'chronik.oauth.shared.names': '*',
    'listener.name.scram.sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.scram.sasl.oauthbearer.jwks.endpoint.url': 'https://partner.example/keys',
  }
  assert.throws(() => checkOptions({ listeners, config }), /listener scram could name the users/)
  checkOptions({ listeners, config: { ...config, 'listener.name.scram.chronik.oauth.shared.names': '*' } })
  checkOptions({ listeners, config: { ...config, 'listener.name.scram.chronik.oauth.principal.prefix': 'partner:' } })
})
