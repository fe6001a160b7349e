// OAUTHBEARER while the provider's keys rotate or are unavailable, and while unauthenticated clients trigger key refreshes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import type { OutgoingAnswer, OutgoingRequest } from '#foundation/env/outgoing-http.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { IdentityProvider } from '#foundation/env/node/testing/identity-provider.ts'
import { TestAuthority } from '#foundation/env/node/testing/certificates.ts'
import { TokenSecrets } from '../token-secrets.ts'
import { SaslLogin } from './login.ts'
import { PasswordVerifier } from './password-verifier.ts'
import { JwksCache } from './jwks-cache.ts'

const HOUR_MS = 3_600_000
const answerOf = (body: Uint8Array | string, status = 200): OutgoingAnswer => ({
  status,
  headers: {},
  body: typeof body === 'string' ? new TextEncoder().encode(body) : body,
})

function world(more: Readonly<Record<string, string>> = {}) {
  const lines: string[] = []
  const simulation = new Simulation(1, { log: (line) => lines.push(line) })
  const env = simulation.host('node').boot()
  const provider = new IdentityProvider()
  const asked: string[] = []
  const server = { answer: (): OutgoingAnswer | undefined => answerOf(provider.published) }
  const requests: Pick<OutgoingRequest, 'headers' | 'authorities' | 'usesProxy'>[] = []
  simulation.host('id').answerHttp(443, (request) => {
    asked.push(request.url)
    requests.push(request)
    return server.answer()
  })
  const texts = {
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'sasl.oauthbearer.jwks.endpoint.url': 'https://id/keys?app=secret',
    ...more,
  }
  const configs = resolveBrokerConfigs({ staticBroker: new Map(Object.entries(texts)) })
  const keys = new JwksCache(env, () => configs)
  const image = { ...EMPTY_METADATA, users: new Map() }
  const users = () => image
  const open = (): SaslLogin =>
    new SaslLogin({
      tokenSecrets: new TokenSecrets({ image, brokerConfigs: () => configs }),
      env,
      users,
      tokenKeys: keys,
      takenNameProblem: () => undefined,
      providerGroups: {
        ofAccessToken: () => Promise.resolve({}),
        otherNamesOf: () => [],
        ofDelegationToken: () => ({}),
      },
      listener: 'SASL_SSL',
      clientHost: 'client',
      configs: () => configs,
      passwords: new PasswordVerifier(env, users),
      quietLog: new QuietLog({ ...env, intervalMs: 0 }),
      failedLogins: { record: () => {} },
      onDone: () => {},
      onRefused: () => {},
    })
  const logIn = async (message: Uint8Array, login = open()): Promise<'in' | 'refused' | 'comes again'> => {
    await login.handshake('OAUTHBEARER', { bare: false })
    const answer = await login.authenticate(message)
    if (answer === undefined) return 'comes again'
    return answer.errorCode === 0 ? 'in' : 'refused'
  }
  const token = (header: object = {}): Uint8Array => provider.messageFor('orders', env.clock.nowMs() + HOUR_MS, header)
  const pass = (ms: number) => simulation.run({ untilMs: simulation.nowMs + ms })
  return { simulation, env, requests, keys, provider, asked, server, lines, open, logIn, token, pass }
}

test('rotated keys take effect without a failed authentication, whenever they change', async () => {
  const { simulation, keys, provider, asked, logIn, token, pass } = world()
  keys.start()
  await pass(1_000)
  assert.equal(asked.length, 1)
  for (let round = 0; round < 20; round++) {
    provider.rotate(`key ${round}`)
    assert.equal(await simulation.settle(logIn(token())), 'in')
    assert.equal(await simulation.settle(logIn(token())), 'in')
    await pass(simulation.chance.below(10_000))
  }
  assert.equal(asked.length, 21)
  await pass(10 * HOUR_MS)
  assert.equal(asked.length, 31)
  keys.close()
  await pass(2 * HOUR_MS)
  assert.equal(asked.length, 31)
})

test("a session's lifetime starts at the response, however long fetching the keys took", async () => {
  const { simulation, keys, provider, open, logIn, token } = world({ 'connections.max.reauth.ms': '1000' })
  for (const key of ['second', 'third']) {
    provider.rotate(key)
    const login = open()
    const begunMs = simulation.nowMs
    assert.equal(await simulation.settle(logIn(token(), login)), 'in')
    assert.equal(login.isExpired, false)
    // Newer keys are fetched every five seconds at most.
    if (key === 'third') assert.ok(simulation.nowMs - begunMs > 2_000)
  }
  keys.close()
})

test('untrusted tokens cause at most one JWKS fetch every five seconds, and only from the configured URL', async () => {
  const { simulation, keys, asked, logIn, pass } = world()
  const stranger = new IdentityProvider()
  const endsMs = simulation.host('node').skewMs + 4_000_000_000_000
  for (let i = 0; i < 300; i++) {
    const header = { kid: `k${i}`, jku: 'https://id/other', x5u: 'https://id/other' }
    void logIn(stranger.messageFor('admin', endsMs, header)).then((came) => assert.equal(came, 'refused'))
    await pass(100)
  }
  assert.ok(asked.length >= 5 && asked.length <= 7, `${asked.length}`)
  assert.deepEqual([...new Set(asked)], ['https://id/keys?app=secret'])
  keys.close()
})

test('without a usable JWKS response, the cached keys stay in use and the log says what to do', async () => {
  const { simulation, keys, provider, asked, server, lines, logIn, token, pass } = world({
    'sasl.oauthbearer.jwks.endpoint.refresh.ms': '60000',
  })
  server.answer = () => answerOf('', 503)
  assert.equal(await simulation.settle(logIn(token())), 'comes again')
  server.answer = () => answerOf(provider.published)
  await pass(20_000)
  for (const [answer, reason] of [
    [answerOf('', 302), /status 302; give the URL that it redirects to/],
    [answerOf('<html>'), /not a JSON Web Key Set/],
    [answerOf('x'.repeat(2_000_000)), /exceeds the limit of 1048576 bytes/],
    [undefined, /no response in 5000 ms/],
  ] as const) {
    lines.length = 0
    const before = token()
    const asks = asked.length
    server.answer = () => answer
    await pass(120_000)
    // The backoff grows with each attempt, up to ten seconds.
    assert.ok(asked.length - asks > 5 && asked.length - asks < 25, `${asked.length - asks}`)
    assert.equal(await simulation.settle(logIn(before)), 'in')
    const said = lines.filter((line) => line.includes('can not be read'))
    assert.match(said.join('\n'), reason)
    assert.match(said.join('\n'), /setting=sasl.oauthbearer.jwks.endpoint.url from=https:\/\/id\/keys /)
    assert.ok(said.length <= 3)
    provider.rotate('newer')
    assert.equal(await simulation.settle(logIn(token())), 'comes again')
    server.answer = () => answerOf(provider.published)
    await pass(15_000)
    assert.match(lines.join('\n'), /can be read again/)
    assert.equal(await simulation.settle(logIn(before)), 'refused')
    assert.equal(await simulation.settle(logIn(token())), 'in')
  }
  keys.close()
})

test('the JWKS is fetched with the CA, and with the bearer token that its file holds at the time', async () => {
  const { simulation, env, keys, requests, lines, pass } = world({
    'chronik.sasl.oauthbearer.jwks.endpoint.token.file': '/token',
    'chronik.sasl.oauthbearer.jwks.endpoint.ca.file': '/ca.crt',
    'chronik.sasl.oauthbearer.jwks.endpoint.proxy.enable': 'true',
  })
  const write = async (path: string, bytes: Uint8Array): Promise<void> => {
    if ((await env.disk.stat(path)) !== undefined) await env.disk.unlink(path)
    const file = await env.disk.open(path, 'create')
    await file.write([bytes], 0)
    await file.close()
  }
  const { certificate } = new TestAuthority('cluster')
  await simulation.settle(write('/ca.crt', certificate))
  for (const token of ['first\n', 'second\n', 'hunter2 hunter2']) {
    await simulation.settle(write('/token', Buffer.from(token)))
    if (requests.length === 0) keys.start()
    await pass(token === 'first\n' ? 1_000 : HOUR_MS)
  }
  assert.deepEqual(
    requests.map(({ headers }) => headers?.['authorization']),
    ['Bearer first', 'Bearer second'],
  )
  assert.deepEqual(Buffer.from(requests[0]?.authorities ?? []), certificate)
  assert.equal(requests[0]?.usesProxy, true)
  assert.match(lines.join(), /token must hold one token/)
  assert.doesNotMatch(lines.join(), /hunter2/)
  keys.close()
})

test('a token is verified once, and the cache keeps it no longer than it is valid', async (t) => {
  const { simulation, env, keys, logIn, token, pass } = world()
  keys.start()
  await pass(1_000)
  const compute = t.mock.method(env.host, 'compute')
  const message = token()
  const many = Promise.all(Array.from({ length: 20 }, () => logIn(message)))
  assert.deepEqual(new Set(await simulation.settle(many)), new Set(['in']))
  assert.equal(compute.mock.callCount(), 1)
  await pass(HOUR_MS + 31_000)
  assert.equal(await simulation.settle(logIn(message)), 'refused')
  keys.close()
})

test('verifying tokens takes no simulated time, so a seed decides everything', async () => {
  const trace = async (): Promise<string> => {
    const { simulation, env, keys, logIn, token } = world()
    const tick = (): void => void env.timers.after(1, tick)
    tick()
    for (let i = 0; i < 5; i++) assert.equal(await simulation.settle(logIn(token())), 'in')
    keys.close()
    return simulation.traceHash
  }
  assert.equal(await trace(), await trace())
})

test('tokens that wait to be verified are bounded, and a cached one does not wait', async () => {
  const { simulation, keys, logIn, token } = world()
  keys.start()
  const known = token()
  assert.equal(await simulation.settle(logIn(known)), 'in')
  const junk = Buffer.from(`n,,\u0001auth=Bearer ${'a'.repeat(500_000)}\u0001\u0001`)
  const flood = Array.from({ length: 40 }, () => logIn(junk))
  const outcomes = await simulation.settle(Promise.all([...flood, logIn(known)]))
  assert.deepEqual([outcomes[0], ...outcomes.slice(-2)], ['refused', 'comes again', 'in'])
  assert.equal(await simulation.settle(logIn(token({ typ: 'another' }))), 'in')
  keys.close()
})
