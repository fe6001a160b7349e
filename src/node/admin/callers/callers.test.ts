// Tests authentication of HTTP callers and the lifetime of sessions.

import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import type { UserImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { HttpRequest } from '#foundation/env/http.ts'
import { CertificateAuthority } from '#foundation/env/node/tls/certificate-authority.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import { deriveScramCredential, saltPasswordForAllMechanisms } from '#foundation/security/sasl/scram-credential.ts'
import { PasswordVerifier } from '#kafka/broker/login/password-verifier.ts'
import { testAuthenticator } from '../testing/test-authenticator.ts'
import type { UserAccounts } from './callers.ts'
import { SESSIONS_MAX, SESSIONS_OF_USER_MAX, Sessions } from './sessions.ts'
import { SESSION_HOURS_MAX } from './auth-methods.ts'

const simulation = new Simulation(1)
const env = simulation.host('node').boot()
const REFUSAL_MS = 100

function credentialsFor(password: string): UserImage {
  const salted = saltPasswordForAllMechanisms(password, (bytes) => env.random.bytes(bytes))
  return new Map(salted.map((one) => [one.mechanism, deriveScramCredential(one.mechanism, one.saltedPassword, one)]))
}

const users = new Map<string, UserImage>([['alice', credentialsFor('a:b')]])
const accounts: UserAccounts = {
  users: () => users,
  passwords: new PasswordVerifier(env, () => ({ users, decoySeed: undefined })),
  refusalDelayMs: () => REFUSAL_MS,
}

const request = (headers: HttpRequest['headers'] = {}, more = {}): HttpRequest => ({
  method: 'GET',
  path: '/',
  query: '',
  body: '',
  remoteHost: '10.0.0.1',
  headers,
  ...more,
})
const basic = (text: string) => request({ authorization: `Basic ${Buffer.from(text).toString('base64')}` })
const bearer = (token: string) => request({ authorization: `bearer  ${token}` })

type Options = Parameters<typeof testAuthenticator>[0]
const inSimulation = (options: Options = {}) =>
  testAuthenticator({ env, accounts: () => accounts, letsIn: () => false, ...options })

async function who(callers: ReturnType<typeof testAuthenticator>, asked: HttpRequest): Promise<string> {
  const { principal, by } = await simulation.settle(callers.identify(asked))
  return principal === undefined ? 'nobody yet' : `${principalText(principal)} by ${by}`
}

test('if a token is configured, a caller that sends it is authenticated', async () => {
  const callers = inSimulation({ token: 'Open-sesame', letsIn: () => true })
  assert.equal(await who(callers, request()), 'nobody yet')
  assert.equal(await who(callers, bearer('Open-sesame')), 'Token:http by token')
  await assert.rejects(who(callers, bearer('open-sesame')), { status: 401 })
  // If no token is configured, any bearer token is ignored.
  const open = inSimulation({ letsIn: () => true })
  assert.equal(await who(open, bearer('whatever')), 'User:ANONYMOUS by nothing')
})

test('a password authenticates a user, and every failure gets the same delayed response', async () => {
  const callers = inSimulation()
  assert.equal(await who(callers, basic('alice:a:b')), 'User:alice by password')
  const refusals = new Set<string>()
  for (const wrong of ['alice:a', 'bob:a:b', 'ANONYMOUS:', ':x', 'alice', '']) {
    const begunMs = simulation.nowMs
    await assert.rejects(who(callers, basic(wrong)), (error: Error & { status?: number }) => {
      refusals.add(`${error.status} ${error.message}`)
      return true
    })
    assert.ok(simulation.nowMs - begunMs >= REFUSAL_MS, wrong)
  }
  assert.equal(refusals.size, 1, [...refusals].join('\n'))
})

test('a cluster without users ignores passwords forwarded by a proxy', async () => {
  const callers = inSimulation({ accounts: () => ({ ...accounts, users: () => new Map() }), letsIn: () => true })
  assert.equal(await who(callers, basic('of:proxy')), 'User:ANONYMOUS by nothing')
  assert.deepEqual(callers.ways, [])
})

test('the token authenticates before the node has loaded its users', async () => {
  const callers = inSimulation({ accounts: () => undefined, token: 't' })
  await assert.rejects(who(callers, basic('alice:a:b')), { status: 503, message: /token/ })
  assert.equal(await who(callers, bearer('t')), 'Token:http by token')
  assert.equal(await who(callers, request()), 'nobody yet')
  const others = inSimulation({ accounts: () => undefined })
  await assert.rejects(who(others, request()), { status: 503 })
})

test('a certificate identifies the caller, unless no mapping rule matches its name', async () => {
  const [mapped, unmapped] = ['orders', 'other'].map(
    (name) => new X509Certificate(CertificateAuthority.make(name, 1).certificate).raw,
  )
  const principalOf = (shown: Uint8Array) => (shown === mapped ? { type: 'User', name: 'CN=orders' } : undefined)
  const callers = inSimulation({ principalOf })
  const showing = (certificate: Uint8Array) => request({}, { certificate })
  assert.equal(await who(callers, showing(mapped!)), 'User:CN=orders by certificate')
  await assert.rejects(who(callers, showing(unmapped!)), { status: 403 })
})

test('a session lasts until its user logs out, is deleted or changes password', async () => {
  const callers = inSimulation()
  const shown = { user: 'alice', password: 'a:b' }
  for (const encrypted of [false, true]) {
    const begin = async (): Promise<HttpRequest> => {
      const [cookie = ''] = await simulation.settle(callers.logIn(request({}, { encrypted }), shown))
      assert.match(cookie, /; Path=\/; Max-Age=43200; HttpOnly; SameSite=Strict(; Secure)?$/)
      assert.equal(/^__Host-.*; Secure$/.test(cookie), encrypted)
      return request({ cookie: `other=1; ${cookie.split(';')[0]}` }, { encrypted })
    }
    const first = await begin()
    const second = await begin()
    const { holds } = await callers.identify(second)
    assert.equal(await who(callers, first), 'User:alice by session')
    assert.match((await callers.logOut(first)).join(), /Max-Age=0/)
    assert.equal(await who(callers, first), 'nobody yet')
    assert.equal(holds(), true)

    const before = users.get('alice')!
    users.set('alice', new Map(before))
    assert.equal(holds(), true)
    users.set('alice', credentialsFor('a:b'))
    assert.equal(holds(), false)
    assert.equal(await who(callers, second), 'nobody yet')
    const third = await begin()
    users.delete('alice')
    assert.equal(await who(callers, third), 'nobody yet')
    users.set('alice', before)
  }
  await assert.rejects(simulation.settle(callers.logIn(request(), { ...shown, password: 'b' })))
})

test('sessions are bounded in time and number', async () => {
  const sessions = new Sessions(env)
  const credentials = users.get('alice')!
  const all = { get: () => credentials } as unknown as typeof users
  const open = (user: string) => sessions.open(user, credentials)
  const first = open('alice')
  const others = open('bob')
  for (let i = 1; i < SESSIONS_OF_USER_MAX; i++) open('alice')
  assert.equal(sessions.userOf(first, all), 'alice')
  const last = open('alice')
  assert.equal(sessions.userOf(first, all), undefined)
  assert.equal(sessions.userOf(others, all), 'bob')
  for (let i = SESSIONS_OF_USER_MAX + 1; i < SESSIONS_MAX; i++) open(`user ${i}`)
  assert.equal(sessions.userOf(others, all), 'bob')
  open('one more')
  assert.equal(sessions.userOf(others, all), undefined)
  assert.equal(sessions.userOf(last, all), 'alice')
  await simulation.run({ untilMs: simulation.nowMs + SESSION_HOURS_MAX * 3_600_000 })
  assert.equal(sessions.userOf(last, all), undefined)
})
