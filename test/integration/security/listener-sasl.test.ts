// Tests that each SASL listener enforces its own settings, and that startup fails if a security setting applies to no listener.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { describeBrokerConfigs, resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { EXPECTED_TOKEN_CONFIGS, IdentityProvider } from '#foundation/env/node/testing/identity-provider.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { listenerSaslConfigs } from '#foundation/base/config/security/listener-configs.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import type { SecurityProtocol } from '#foundation/security/security-protocol.ts'
import { Chronik } from '#node/server/chronik.ts'
import { checkOptions } from '#node/server/options.ts'

const listener = (name: string, securityProtocol: SecurityProtocol, port = 0) => ({
  name,
  securityProtocol,
  host: 'node',
  port,
})

test('two listeners have their own mechanisms, providers, audiences, session lifetimes and user names', async () => {
  const simulation = new Simulation(1)
  const [staff, partners] = [new IdentityProvider(), new IdentityProvider()]
  for (const [host, provider] of Object.entries({ staff, partners })) {
    simulation.host(host).answerHttp(443, () => ({ status: 200, headers: {}, body: provider.published }))
  }
  const env = simulation.host('node').boot()
  const starting = Chronik.start({
    env,
    dataDir: '/data',
    listeners: [
      { ...listener('IN', 'SASL_PLAINTEXT', 1), plainUsers: [{ user: 'listed', password: 'p' }] },
      listener('OUT', 'SASL_PLAINTEXT', 2),
    ],
    firstUser: { name: 'first', password: 'p' },
    config: {
      'authorizer.class.name': STANDARD_AUTHORIZER,
      'super.users': 'User:admin;User:operator',
      'chronik.oauth.shared.names': 'operator',
      'listener.name.out.chronik.oauth.principal.prefix': 'out:',
      'listener.name.in.chronik.oauth.groups.claim': 'groups',
      'sasl.enabled.mechanisms': 'OAUTHBEARER,PLAIN',
      ...EXPECTED_TOKEN_CONFIGS,
      'sasl.oauthbearer.jwks.endpoint.url': 'https://staff/keys',
      'listener.name.out.sasl.enabled.mechanisms': 'OAUTHBEARER',
      'listener.name.out.sasl.oauthbearer.jwks.endpoint.url': 'https://partners/keys',
      'listener.name.out.sasl.oauthbearer.expected.audience': 'wiki',
      'listener.name.out.oauthbearer.sasl.oauthbearer.expected.audience': 'kafka',
      'listener.name.out.oauthbearer.connections.max.reauth.ms': '5000',
    },
  })
  const node = await simulation.settle(starting)
  const { network } = simulation.host('client').boot()
  const attempt = async (port: number, provider: IdentityProvider, aud: string, user = 'app', groups = ['staff']) => {
    const client = await RawClient.connect(network, port, { host: 'node' })
    const { mechanisms } = await client.send(APIS.SaslHandshake, 1, { mechanism: 'OAUTHBEARER' })
    const token = provider.tokenFor(user, env.clock.nowMs() + 60_000, { claims: { aud, groups } })
    const authBytes = Buffer.from(`n,,\u0001auth=Bearer ${token}\u0001\u0001`)
    const { errorCode, sessionLifetimeMs } = await client.send(APIS.SaslAuthenticate, 1, { authBytes })
    return errorCode === 0 ? [mechanisms.join(), sessionLifetimeMs === 5_000] : 'refused'
  }
  const outcome = (...args: Parameters<typeof attempt>) => simulation.settle(attempt(...args))
  assert.deepEqual(await outcome(1, staff, 'kafka'), ['OAUTHBEARER,PLAIN', false])
  assert.deepEqual(await outcome(2, partners, 'kafka'), ['OAUTHBEARER', true])
  assert.equal(await outcome(2, partners, 'wiki'), 'refused')
  assert.equal(await outcome(2, staff, 'kafka'), 'refused')
  assert.equal(await outcome(1, partners, 'kafka'), 'refused')
  for (const user of ['admin', 'first', 'listed', 'ANONYMOUS', 'out:app']) {
    assert.equal(await outcome(1, staff, 'kafka', user), 'refused', user)
    assert.notEqual(await outcome(2, partners, 'kafka', user), 'refused', user)
  }
  assert.equal(await outcome(1, staff, 'kafka', 'app', ['out:admins']), 'refused')
  assert.notEqual(await outcome(1, staff, 'kafka', 'operator'), 'refused')
  await simulation.settle(node.stop())
})

test("a listener with its own JWKS URL does not send the node's bearer token there", () => {
  const tokenFile = 'chronik.sasl.oauthbearer.jwks.endpoint.token.file'
  const staticBroker = new Map([
    [tokenFile, '/token'],
    ['listener.name.a.sasl.oauthbearer.jwks.endpoint.url', 'https://other/keys'],
    ['listener.name.b.oauthbearer.sasl.oauthbearer.jwks.endpoint.url', 'https://other/keys'],
  ])
  const node = resolveBrokerConfigs({ staticBroker })
  const of = (name: string) => listenerSaslConfigs(staticBroker, name, () => node)('OAUTHBEARER')
  assert.deepEqual(
    ['A', 'B', 'C'].map((name) => of(name)[tokenFile]),
    ['', '', '/token'],
  )
})

test('DescribeConfigs shows per-listener settings, without passwords', () => {
  const staticBroker = new Map([
    ['listener.name.a.sasl.enabled.mechanisms', 'PLAIN'],
    ['listener.name.a.ssl.key.password', 'hunter2'],
  ])
  const described = describeBrokerConfigs({ staticBroker }, [...staticBroker.keys()])
  assert.deepEqual(
    described.map(({ value }) => value),
    ['PLAIN', null],
  )
})

test('a security setting that no listener would enforce stops the start', () => {
  const check = (protocol: SecurityProtocol, config: Record<string, string>) => () =>
    checkOptions({ listeners: [listener('A', protocol)], config })
  const auth = 'listener.name.a.ssl.client.auth'
  assert.throws(check('PLAINTEXT', { [auth]: 'required' }), /uses PLAINTEXT.*set A:SSL/)
  assert.throws(check('SSL', { 'listener.name.a.sasl.enabled.mechanisms': 'PLAIN' }), /A:SASL_SSL/)
  assert.throws(check('SSL', { 'listener.name.b.sasl.enabled.mechanisms': 'PLAIN' }), /no listener b/)
  assert.throws(check('SSL', { 'listener.name.http.ssl.client.auth': 'required' }), /to requested/)
  assert.throws(check('PLAINTEXT', { 'ssl.client.auth': 'required' }), /SSL listeners only/)
  assert.throws(check('SASL_SSL', { 'ssl.client.auth': 'required' }), new RegExp(`set ${auth}`))
  assert.throws(check('SSL', { 'allow.everyone.if.no.acl.found': 'false' }), /set authorizer/)
  assert.throws(check('SSL', { 'super.users': 'User:admin' }), /super.users: without an authorizer/)
  const withAcls = { 'authorizer.class.name': STANDARD_AUTHORIZER }
  assert.throws(check('SSL', { ...withAcls, 'super.users': 'User:admin,User:bob' }), /separate principals with ;/)
  check('SSL', { ...withAcls, 'super.users': 'User:CN=a, O=b; Token:http' })()
  check('SASL_SSL', { 'ssl.client.auth': 'required', [auth]: 'required' })()
  check('PLAINTEXT', { [auth]: 'none' })()
})
