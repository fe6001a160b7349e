// During a rolling upgrade, browsers carry the console's cookies between versions. The fixtures pin their names, their
// content and the derivation of their keys, and never change. `CHRONIK_WRITE_FIXTURE=cookies-v1` (to `-v3`) wrote them.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { decodeProtectedHeader } from 'jose'
import { asNodeId } from '#foundation/base/brand.ts'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import type { JwksCache } from '#kafka/broker/login/jwks-cache.ts'
import type { ProviderGroups } from '#kafka/broker/login/provider-groups.ts'
import { COMMAND_OK } from '#kafka/controller/commands.ts'
import type { UserImage } from '#kafka/controller/metadata/metadata-image.ts'
import { EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import type { HttpRequest } from '#foundation/env/http.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import type { OutgoingHttp } from '#foundation/env/outgoing-http.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { Revocation } from '#foundation/security/identity/revocation.ts'
import { deriveSessionKey } from '#foundation/security/crypto/session-key.ts'
import { NAMES_IN_COOKIE_BYTES_MAX } from './cluster-sessions.ts'
import { SingleSignOn } from './single-sign-on.ts'

const FILE = join(import.meta.dirname, 'fixtures', 'cookies-v0.json')
const DIGEST_FILE = join(import.meta.dirname, 'fixtures', 'cookies-v1.json')
const HIDDEN_FILE = join(import.meta.dirname, 'fixtures', 'cookies-v2.json')
const NAMES_FILE = join(import.meta.dirname, 'fixtures', 'cookies-v3.json')
const WRITTEN_MS = 1_800_000_000_000
const ISSUER = 'https://id.example.com'
const REDIRECT_URL = 'https://chronik.example.com/oidc/callback'
const SESSION_KEY = deriveSessionKey('the secret of the cluster')
/** Enough to fill more than one cookie. */
const GROUPS = Array.from({ length: 150 }, (_, i) => `sso:/department-${i}`)
const CONFIGS = resolveBrokerConfigs({
  staticBroker: new Map([
    ['sasl.oauthbearer.expected.issuer', ISSUER],
    ['sasl.oauthbearer.expected.audience', 'chronik'],
    ['sasl.oauthbearer.jwks.endpoint.url', `${ISSUER}/keys`],
    ['chronik.oauth.groups.claim', 'groups'],
    ['chronik.oauth.principal.prefix', 'sso:'],
    ['http.oidc.client.id', 'console'],
    ['http.oidc.redirect.url', REDIRECT_URL],
  ]),
})

const credential = (byte: number) => {
  const key = new Uint8Array(32).fill(byte)
  return { iterations: 4096, salt: key, storedKey: key, serverKey: key }
}
const BOB: UserImage = new Map([
  ['SCRAM-SHA-512', credential(1)],
  ['SCRAM-SHA-256', credential(2)],
])

interface Fixture {
  readonly withGroups: string
  readonly withPassword: string
  readonly login: string
  /** Where the pending login sent the browser. */
  readonly authorizationUrl: string
}

/** The provider is a fake that refuses every code, and keeps the requests for tokens. */
function startNode() {
  const tokenRequests: URLSearchParams[] = []
  const outgoingHttp: OutgoingHttp = {
    async send({ body }) {
      const headers = { 'content-type': 'application/json' }
      const respond = (status: number, value: object) => ({ status, headers, body: Buffer.from(JSON.stringify(value)) })
      if (typeof body !== 'string') {
        return respond(200, { issuer: ISSUER, authorization_endpoint: ISSUER, token_endpoint: ISSUER })
      }
      tokenRequests.push(new URLSearchParams(body))
      return respond(400, { error: 'invalid_grant' })
    },
  }
  const clock = new FakeClock({ nowMs: WRITTEN_MS })
  const env = { ...nodeEnv({ log: { level: 'silent' } }), clock, outgoingHttp }
  const console = { redirectUrl: new URL(REDIRECT_URL), sessionKey: SESSION_KEY }
  const sso = new SingleSignOn({ env, listener: 'SASL_SSL', console })
  const users = new Map([['bob', BOB]])
  const revocations = new Map<string, Revocation>()
  const image = { ...EMPTY_METADATA, clusterId: 'AAECAwQFBgcICQoLDA0ODw', users, revocations }
  const calls = { call: () => assert.fail('there is no other node'), handle: () => undefined }
  sso.serve(
    {
      of: () => ({
        configs: () => CONFIGS,
        tokenKeys: {} as JwksCache,
        providerGroups: {} as ProviderGroups,
        takenNameProblem: () => undefined,
      }),
    },
    { image, endSession: () => Promise.resolve(COMMAND_OK) },
    { nodeId: asNodeId(1), calls },
  )
  return { sso, login: sso.consoleLogin!, clock, users, revocations, tokenRequests }
}

const requestWith = (cookie: string, query = ''): HttpRequest => ({
  method: 'GET',
  path: '/',
  query,
  headers: { cookie },
  body: '',
  remoteHost: '127.0.0.1',
})

const cookieHeaderOf = (setCookies: readonly string[]): string =>
  setCookies
    .map((line) => line.slice(0, line.indexOf(';')))
    .filter((pair) => !pair.endsWith('='))
    .join('; ')

const fixture = JSON.parse(readFileSync(FILE, 'utf8')) as Fixture

test('a stored session in two cookies gives its user and groups for an hour', async () => {
  const { sso, clock } = startNode()
  assert.equal(fixture.withGroups.split('; ').length, 2)
  const caller = await sso.identifySession(requestWith(fixture.withGroups))
  assert.deepEqual(caller?.principal, { type: 'User', name: 'sso:alice', groups: GROUPS })
  assert.equal(caller.expiresMs, WRITTEN_MS + 3_600_000)
  clock.jump(3_600_000)
  assert.equal(await sso.identifySession(requestWith(fixture.withGroups)), undefined)
})

test('a stored session with a password outlasts the logout of another, but not a new password', async () => {
  const { sso, login, users } = startNode()
  await login.sessions.close(requestWith(fixture.withGroups))
  assert.equal(await sso.identifySession(requestWith(fixture.withGroups)), undefined)
  const caller = await sso.identifySession(requestWith(fixture.withPassword))
  assert.deepEqual(caller?.principal, { type: 'User', name: 'bob' })
  users.set('bob', new Map([['SCRAM-SHA-512', credential(3)]]))
  assert.equal(await sso.identifySession(requestWith(fixture.withPassword)), undefined)
})

test('a stored pending login redeems its code with the verifier of its challenge', async () => {
  const { login, tokenRequests } = startNode()
  const sent = new URL(fixture.authorizationUrl).searchParams
  await login.finish(requestWith(fixture.login, `code=c&state=${sent.get('state')}`))
  const verifiers = tokenRequests.map((request) => request.get('code_verifier') ?? '')
  assert.deepEqual(
    verifiers.map((verifier) => createHash('sha256').update(verifier).digest('base64url')),
    [sent.get('code_challenge')],
  )
})

test('a stored session with a digest is valid only while a node has its groups', async () => {
  const { sso, login } = startNode()
  const open = async () =>
    cookieHeaderOf(await login.sessions.open(requestWith(''), { user: 'sso:alice', groups: GROUPS }))
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'cookies-v1') {
    writeFileSync(DIGEST_FILE, `${JSON.stringify({ withDigest: await open() }, null, 2)}\n`, { flag: 'wx' })
  }
  const { withDigest } = JSON.parse(readFileSync(DIGEST_FILE, 'utf8')) as { withDigest: string }
  assert.equal(await startNode().sso.identifySession(requestWith(withDigest)), undefined)
  await open()
  const caller = await sso.identifySession(requestWith(withDigest))
  assert.deepEqual(caller?.principal, { type: 'User', name: 'sso:alice', groups: GROUPS })
  // This makes older builds ignore the cookie, which they would read as a session without groups.
  assert.deepEqual(decodeProtectedHeader(withDigest.split('=')[1]!).crit, ['partial'])
})

test('a cookie holds the groups themselves if they are few', async () => {
  const fitting = ['g'.repeat(NAMES_IN_COOKIE_BYTES_MAX - JSON.stringify(['a', ['']]).length)]
  for (const [groups, isComplete] of [
    [fitting, true],
    [[`${fitting[0]}g`], false],
  ] as const) {
    const cookie = cookieHeaderOf(await startNode().login.sessions.open(requestWith(''), { user: 'a', groups }))
    const caller = await startNode().sso.identifySession(requestWith(cookie))
    assert.deepEqual(caller?.principal?.groups, isComplete ? groups : undefined)
    assert.equal(caller !== undefined, isComplete)
  }
})

test("a stored session keeps its hidden groups, and ends with a revocation from its token's time on", async () => {
  const { sso, login, revocations } = startNode()
  const hidden = { otherGroups: ['b', 'c'], hasUnknownGroups: true } as const
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'cookies-v2') {
    const cookies = await login.sessions.open(requestWith(''), {
      user: 'sso:alice',
      groups: ['a'],
      hidden,
      issuedMs: 5,
    })
    writeFileSync(HIDDEN_FILE, `${JSON.stringify({ withHidden: cookieHeaderOf(cookies) }, null, 2)}\n`, { flag: 'wx' })
  }
  const { withHidden } = JSON.parse(readFileSync(HIDDEN_FILE, 'utf8')) as { withHidden: string }
  revocations.set('sso:alice', { notBeforeMs: 4, by: '' })
  const caller = await sso.identifySession(requestWith(withHidden))
  assert.deepEqual(caller?.principal, { type: 'User', name: 'sso:alice', groups: ['a'], ...hidden })
  const { withGroups } = JSON.parse(readFileSync(FILE, 'utf8')) as Fixture
  assert.equal(await sso.identifySession(requestWith(withGroups)), undefined, 'an older cookie has no such time')
  revocations.set('sso:alice', { notBeforeMs: 5, by: '' })
  assert.equal(caller.holds(), false)
})

test("a stored session keeps the prefixes of its unknown groups, and ends with a revocation of its user's other name", async () => {
  const { sso, login, revocations } = startNode()
  const hidden = { hasUnknownGroups: true, unknownGroupPrefixes: ['sso:'] } as const
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'cookies-v3') {
    const cookies = await login.sessions.open(requestWith(''), {
      user: 'sso:alice',
      otherNames: ['alice'],
      hidden,
      issuedMs: 5,
    })
    writeFileSync(NAMES_FILE, `${JSON.stringify({ withNames: cookieHeaderOf(cookies) }, null, 2)}\n`, { flag: 'wx' })
  }
  const { withNames } = JSON.parse(readFileSync(NAMES_FILE, 'utf8')) as { withNames: string }
  const caller = await sso.identifySession(requestWith(withNames))
  assert.deepEqual(caller?.principal, { type: 'User', name: 'sso:alice', ...hidden })
  revocations.set('alice', { notBeforeMs: 5, by: '' })
  assert.equal(caller.holds(), false)
})
