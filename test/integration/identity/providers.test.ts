// The recipes of docs/operations/single-sign-on.md, each on a node whose outgoing HTTP reaches only a mock of that provider.

import assert from 'node:assert/strict'
import { createPublicKey } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { test, type TestContext } from 'node:test'
import { SignJWT } from 'jose'
import { ROOT } from '../../../harness/paths.ts'
import { addAcls, findAcls } from '#clients/client/admin/acls.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import type { OutgoingHttp } from '#foundation/env/outgoing-http.ts'
import { ACL_OPERATION_ALL, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { Chronik } from '#node/server/chronik.ts'
import { CookieJar, newSigningKey } from './provider.ts'

const PAGE = readFileSync(`${ROOT}/docs/operations/single-sign-on.md`, 'utf8')
const KEY = newSigningKey()
const CLIENT = 'CONSOLE-ID'
const SECRET = 'a-secret_with.marks~'
const COGNITO_DEFAULT_SCOPES = new Set(['openid', 'email', 'phone'])

const NAME_CLAIM = 'sasl.oauthbearer.sub.claim.name'
/** The page's settings for readable names, which the recipes leave out. */
const READABLE_NAMES: Record<string, Record<string, string>> = {
  'Amazon Cognito': { [NAME_CLAIM]: 'username', 'chronik.oauth.application.claims': 'client_id' },
  Google: { [NAME_CLAIM]: 'email' },
  Dex: { [NAME_CLAIM]: 'email' },
}

type Claims = Record<string, unknown>

function recipeOf(heading: string): Record<string, string> {
  const block = PAGE.split(`## ${heading}\n`)[1]!.split('```')[1]!
  const lines = block.matchAll(/^(\S+) = (.+?)(?: +#.*)?$/gm)
  return Object.fromEntries(Array.from(lines, ([, name, value]) => [name!, String(JSON.parse(value!))]))
}

/** `access` is the access token's claims, or an opaque token. */
function mockProvider(issuer: string, keysUrl: string) {
  const state = { access: {} as Claims | string, id: {} as Claims, method: 'post', nonce: '', tokenRequests: 0 }
  const sign = (claims: Claims): Promise<string> =>
    new SignJWT({ iss: issuer, sub: 'subject', ...claims })
      .setIssuedAt()
      .setExpirationTime('10m')
      .setProtectedHeader({ alg: 'ES256' })
      .sign(KEY)
  const respond = (status: number, value: object) => ({
    status,
    headers: { 'content-type': 'application/json' },
    body: Buffer.from(JSON.stringify(value)),
  })
  const outgoingHttp: OutgoingHttp = {
    async send({ url, body, headers }) {
      if (url === keysUrl) return respond(200, { keys: [createPublicKey(KEY).export({ format: 'jwk' })] })
      if (typeof body !== 'string') {
        return respond(200, {
          issuer,
          authorization_endpoint: 'https://login.invalid/authorize',
          token_endpoint: 'https://login.invalid/token',
          token_endpoint_auth_methods_supported: ['client_secret_basic', 'client_secret_post'],
          id_token_signing_alg_values_supported: ['ES256'],
        })
      }
      state.tokenRequests++
      const isBasic = headers?.['authorization'] === `Basic ${btoa(`${CLIENT}:${SECRET}`)}`
      const isPost = new URLSearchParams(body).get('client_secret') === SECRET
      const method = isBasic ? 'basic' : isPost && 'post'
      if (method !== state.method) return respond(401, { error: 'invalid_client' })
      return respond(200, {
        token_type: 'Bearer',
        access_token: typeof state.access === 'string' ? state.access : await sign(state.access),
        id_token: await sign({ aud: CLIENT, nonce: state.nonce, ...state.id }),
      })
    },
  }
  return { state, sign, outgoingHttp }
}

/** `bearer` and `logIn` return the principal followed by its groups, or the refusal. */
async function startWith(t: TestContext, heading: string, changes: Record<string, string> = {}) {
  const recipe = recipeOf(heading)
  const { state, sign, outgoingHttp } = mockProvider(
    recipe['sasl.oauthbearer.expected.issuer']!,
    recipe['sasl.oauthbearer.jwks.endpoint.url']!,
  )
  const directory = mkdtempSync(`${tmpdir()}/chronik-providers-`)
  writeFileSync(`${directory}/secret`, SECRET)
  const env = { ...nodeEnv({ log: { level: 'silent' } }), outgoingHttp }
  const node = await Chronik.start({
    env,
    dataDir: `${directory}/data`,
    listeners: [{ name: 'SSO', securityProtocol: 'SASL_PLAINTEXT', host: '127.0.0.1', port: 0 }],
    http: { host: '127.0.0.1', port: 0 },
    config: {
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'chronik.oauth.principal.prefix': 'sso:',
      'http.oauth.listener': 'SSO',
      'http.oidc.client.secret.file': `${directory}/secret`,
      'http.oidc.redirect.url': 'https://console.invalid/oidc/callback',
      ...READABLE_NAMES[heading],
      ...recipe,
      ...changes,
    },
  })
  t.after(() => node.stop().then(() => rmSync(directory, { recursive: true })))
  const base = `http://127.0.0.1:${node.http!.port}`
  async function who(headers: Record<string, string>): Promise<string> {
    const response = await fetch(`${base}/api/v1/session`, { headers })
    if (!response.ok) return response.text()
    const { principal, groups = [] } = (await response.json()) as { principal: string; groups?: string[] }
    return [principal, ...groups].join(' ')
  }
  async function begin(options: object = {}) {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(options) }
    const response = await fetch(`${base}/api/v1/session/oidc`, request)
    const jar = new CookieJar()
    jar.store(response.headers.getSetCookie())
    return { jar, sent: new URL(((await response.json()) as { url: string }).url).searchParams }
  }
  async function logIn(access: Claims | string, id: Claims = {}): Promise<string> {
    const { jar, sent } = await begin()
    Object.assign(state, { access, id, nonce: sent.get('nonce') })
    const scopes = sent.get('scope')!.split(' ')
    const isRefused = heading === 'Amazon Cognito' && scopes.some((scope) => !COGNITO_DEFAULT_SCOPES.has(scope))
    const result = isRefused ? 'error=invalid_request&error_description=invalid_scope' : 'code=c'
    const callback = `${base}/oidc/callback?${result}&state=${sent.get('state')}`
    const response = await fetch(callback, { headers: { cookie: jar.header }, redirect: 'manual' })
    if (response.status !== 303) return response.text()
    jar.store(response.headers.getSetCookie())
    return who({ cookie: jar.header })
  }
  const bearer = async (claims: Claims) => who({ authorization: `Bearer ${await sign(claims)}` })
  function kafka<T>(claims: Claims, act: (client: Cluster) => Promise<T>): Promise<T> {
    const client = new Cluster(env, {
      bootstrap: [{ host: '127.0.0.1', port: node.listeners[0]!.advertisedPort }],
      login: { mechanism: 'OAUTHBEARER', token: () => sign(claims), extensions: [] },
    })
    return act(client).finally(() => client.close())
  }
  return { state, begin, logIn, bearer, kafka }
}

test('Entra: v1 and v2 tokens of one tenant, with roles beside an overage of groups', async (t) => {
  const { logIn, bearer } = await startWith(t, 'Microsoft Entra ID')
  const v2 = { aud: 'API-ID', oid: 'o-1', _claim_names: { groups: 'src1' } }
  const v1 = { ...v2, iss: 'https://sts.windows.net/TENANT-ID/', aud: 'api://API-ID' }
  for (const use of [logIn, bearer]) {
    for (const token of [v1, v2])
      assert.equal(await use({ ...token, roles: ['staff'] }), 'User:sso:o-1 Group:sso:staff')
    assert.equal(await use(v1), 'User:sso:o-1')
    assert.match(await use({ ...v1, iss: 'https://sts.windows.net/OTHER/' }), /chronik.oauth.additional.issuers/)
  }
})

test("Cognito: the access tokens of the listed clients pass, but not their ID tokens or another API's", async (t) => {
  const { logIn, bearer } = await startWith(t, 'Amazon Cognito')
  const alice = { client_id: CLIENT, username: 'alice', 'cognito:groups': ['staff'] }
  const program = { client_id: 'PROGRAM-ID', sub: 'PROGRAM-ID' }
  assert.equal(await logIn(alice), 'User:sso:alice Group:sso:staff')
  assert.equal(await bearer(program), 'User:sso:app:PROGRAM-ID')
  assert.match(await logIn(program), /no user name in username; add the scope/)
  assert.match(await bearer({ ...alice, client_id: 'other' }), /chronik.oauth.client.ids/)
  for (const aud of [CLIENT, 'https://other.invalid']) assert.match(await bearer({ ...alice, aud }), /another audience/)
})

test('no recipe names users by a claim that a namesake can get', () => {
  for (const heading of Object.keys(READABLE_NAMES)) assert.equal(recipeOf(heading)[NAME_CLAIM], undefined, heading)
})

test('Cognito: a refused scope names the setting', async (t) => {
  const { logIn } = await startWith(t, 'Amazon Cognito', { 'http.oidc.scopes': 'profile' })
  assert.match(await logIn({}), /invalid_scope.*"openid profile".*http.oidc.scopes/)
})

const OF_GOOGLE = { email: 'alice@example.com', email_verified: true, hd: 'example.com' }

test('Google: only verified addresses of the domain log in, and their ID tokens are no bearer tokens', async (t) => {
  const { logIn, bearer, begin } = await startWith(t, 'Google')
  assert.equal(await logIn('ya29.opaque', OF_GOOGLE), 'User:sso:alice@example.com')
  for (const hd of [undefined, 'other.invalid'])
    assert.match(await logIn('ya29.opaque', { ...OF_GOOGLE, hd }), /chronik.oauth.required.claims/)
  assert.match(await logIn('ya29.opaque', { ...OF_GOOGLE, email_verified: false }), /unverified email/)
  assert.match(await bearer({ ...OF_GOOGLE, aud: CLIENT }), /another audience/)
  assert.equal((await begin({ reauthenticate: true })).sent.get('prompt'), 'select_account')
})

test('an opaque access token is refused with the setting that reads the ID token', async (t) => {
  const { logIn } = await startWith(t, 'Google', { 'http.oidc.identity.token': 'access' })
  assert.match(await logIn('ya29.opaque', OF_GOOGLE), /http.oidc.identity.token=id/)
})

test('Dex: the clients are the audiences, and a node may require groups', async (t) => {
  const { logIn, bearer } = await startWith(t, 'Dex', { 'chronik.oauth.groups.required': 'true' })
  const alice = { email: 'alice@example.com', groups: ['staff'] }
  assert.equal(await logIn({ ...alice, aud: CLIENT }), 'User:sso:alice@example.com Group:sso:staff')
  assert.equal(await bearer({ ...alice, aud: 'CLI-ID' }), 'User:sso:alice@example.com Group:sso:staff')
  assert.match(await bearer({ ...alice, aud: 'wiki' }), /another audience/)
  assert.match(
    await bearer({ ...alice, aud: 'CLI-ID', groups: undefined }),
    /lacks the claim groups.*chronik.oauth.groups.required/,
  )
})

test("Dex: a user without groups logs in, but leaving out the scope avoids no group's Deny", async (t) => {
  const { logIn, kafka } = await startWith(t, 'Dex', {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:sso:root',
  })
  const bob = { aud: CLIENT, email: 'bob' }
  const resource = {
    resourceType: AclResource.cluster,
    resourceName: CLUSTER_RESOURCE_NAME,
    patternType: PatternType.literal,
  }
  const addAcl = (principal: string, permission: (typeof Permission)['allow' | 'deny']) =>
    kafka({ aud: CLIENT, email: 'root' }, (client) =>
      addAcls(client, [{ ...resource, host: '*', operation: ACL_OPERATION_ALL, principal, permission }]),
    )
  const listAclsAsBob = () => kafka(bob, (client) => findAcls(client, MATCH_ALL_ACL_FILTER))
  assert.equal(await logIn(bob), 'User:sso:bob')
  await addAcl('User:*', Permission.allow)
  await listAclsAsBob()
  await addAcl('Group:sso:contractors', Permission.deny)
  await assert.rejects(listAclsAsBob(), { error: 'CLUSTER_AUTHORIZATION_FAILED' })
  await addAcl('User:sso:bob', Permission.allow)
  await listAclsAsBob()
})

const OF_OKTA = { aud: 'chronik', sub: 'alice', groups: 'staff' }

test('Okta: the console finds the method for its secret, and remembers it', async (t) => {
  const { logIn, state } = await startWith(t, 'Okta')
  for (const [method, requests] of [
    ['basic', 2],
    ['basic', 1],
    ['post', 2],
    ['post', 1],
  ] as const) {
    Object.assign(state, { method, tokenRequests: 0 })
    assert.equal(await logIn(OF_OKTA), 'User:sso:alice Group:sso:staff')
    assert.equal(state.tokenRequests, requests)
  }
  state.method = 'neither'
  assert.match(await logIn(OF_OKTA), /invalid_client; check .*http.oidc.client.secret.file/)
})

test('a configured method for the secret is the only one', async (t) => {
  const { logIn, state } = await startWith(t, 'Okta', { 'http.oidc.client.auth.method': 'client_secret_basic' })
  assert.match(await logIn(OF_OKTA), /http.oidc.client.auth.method/)
  state.method = 'basic'
  assert.equal(await logIn(OF_OKTA), 'User:sso:alice Group:sso:staff')
  assert.equal(state.tokenRequests, 2)
})

test('Auth0: the login requests the audience, and the groups are in a claim that is a URL', async (t) => {
  const { logIn, begin } = await startWith(t, 'Auth0')
  const aud = (await begin()).sent.get('audience')
  const token = { aud: [aud, 'https://COMPANY.auth0.com/userinfo'], 'https://chronik.example.com/roles': ['staff'] }
  assert.equal(await logIn(token), 'User:sso:subject Group:sso:staff')
})
