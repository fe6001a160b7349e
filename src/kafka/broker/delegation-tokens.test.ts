// Delegation tokens over real connections: creation, authentication and expiry.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { BrokerConnection } from '#clients/client/connection.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import { INT64_MAX } from '#foundation/protocol/reader.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { RecordingAuthorizer } from './testing/access-rig.ts'
import { authenticatePlain, MECHANISMS, setPasswordChanges, deleteUserChanges } from './testing/logins.ts'
import type { RawClient } from './testing/raw-client.ts'
import { openBrokerRigForTest } from './testing/requests.ts'
import { CONNECTION_DEFAULTS } from '#clients/client/connection-options.ts'

const LISTENER = 'SASL_PLAINTEXT'
const DAY_MS = 86_400_000
const KEY = 'known to the nodes alone'
const topics = { topics: [{ name: 'x' }], allowAutoTopicCreation: false }

async function tokensRig(t: TestContext, key = KEY, configs: Record<string, string> = {}) {
  const authorizer = new RecordingAuthorizer()
  authorizer.may = (_operation, resource) => resource !== AclResource.user && resource !== AclResource.delegationToken
  const rig = await openBrokerRigForTest(t, {
    authorizer,
    listeners: [LISTENER, 'PLAINTEXT'],
    configs: {
      'sasl.enabled.mechanisms': ['PLAIN', ...MECHANISMS].join(),
      'connection.failed.authentication.delay.ms': '0',
      'delegation.token.secret.key': key,
      ...configs,
    },
  })
  const as = async (user: string): Promise<RawClient> => {
    if (!rig.controller.image.users.has(user)) {
      await rig.controller.alterUsers(setPasswordChanges(user, 'p'))
    }
    const client = await rig.connect(LISTENER)
    await authenticatePlain(client, user, 'p')
    return client
  }
  const port = rig.controller.image.brokers.get('1')!.listeners[0]!.port
  const withToken = async (id: string, secret: Uint8Array, mechanism = MECHANISMS[0]!) => {
    const password = Buffer.from(secret).toString('base64')
    const connection = await BrokerConnection.open(
      rig.env,
      { host: '127.0.0.1', port },
      { ...CONNECTION_DEFAULTS, login: { mechanism, user: id, password, isToken: true } },
    )
    t.after(() => connection.close())
    return connection
  }
  return { rig, authorizer, as, withToken }
}

const create = (client: RawClient, more: object = {}) =>
  client.send(APIS.CreateDelegationToken, 3, {
    ownerPrincipalType: null,
    ownerPrincipalName: null,
    renewers: [],
    maxLifetimeMs: -1,
    ...more,
  })
const renew = (client: RawClient, hmac: Uint8Array, renewPeriodMs = -1) =>
  client.send(APIS.RenewDelegationToken, 2, { hmac, renewPeriodMs })
const expire = (client: RawClient, hmac: Uint8Array, expiryTimePeriodMs = -1) =>
  client.send(APIS.ExpireDelegationToken, 2, { hmac, expiryTimePeriodMs })
const idsFor = async (client: RawClient, owners: readonly string[] | null = null) => {
  const asked = owners?.map((name) => ({ principalType: 'User', principalName: name })) ?? null
  const answer = await client.send(APIS.DescribeDelegationToken, 3, { owners: asked })
  assert.equal(answer.errorCode, 0)
  return answer.tokens.map(({ tokenId }) => tokenId)
}

test('a token authenticates as its owner, and cannot be used to create another token', async (t) => {
  const { rig, authorizer, as, withToken } = await tokensRig(t)
  const info = t.mock.method(rig.log, 'info')
  const made = await create(await as('alice'))
  assert.equal(errorName(made.errorCode), 'NONE')
  assert.deepEqual([made.principalName, made.tokenRequesterPrincipalName], ['alice', 'alice'])
  assert.equal(made.expiryTimestampMs - made.issueTimestampMs, DAY_MS)
  assert.equal(made.maxTimestampMs - made.issueTimestampMs, 7 * DAY_MS)
  for (const mechanism of MECHANISMS) {
    const connection = await withToken(made.tokenId, made.hmac, mechanism)
    await connection.request(APIS.Metadata, () => topics)
    assert.equal(authorizer.requesters.at(-1)?.principal.name, 'alice')
    const refused = await connection.request(APIS.CreateDelegationToken, () => ({ renewers: [], maxLifetimeMs: -1 }))
    assert.equal(refused.errorCode, ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
  }
  await assert.rejects(
    withToken(made.tokenId, new Uint8Array(64)),
    /failed: the user, the password or the token is wrong/,
  )
  await assert.rejects(withToken('alice', made.hmac), /failed: the user, the password or the token is wrong/)
  const said = JSON.stringify([rig.log.lines, info.mock.calls.map((call) => call.arguments)])
  assert.match(said, /delegation token created/)
  assert.match(said, /no such delegation token, or its HMAC is wrong/)
  for (const secret of [KEY, Buffer.from(made.hmac).toString('base64')]) {
    assert.ok(!said.includes(secret))
  }
})

test("the owner and the renewers control a token's expiry, within its maximum lifetime", async (t) => {
  const { as } = await tokensRig(t)
  const [alice, bob, carl] = [await as('alice'), await as('bob'), await as('carl')]
  const renewers = [{ principalType: 'User', principalName: 'bob' }]
  const { hmac, tokenId, issueTimestampMs, maxTimestampMs } = await create(alice, {
    renewers,
    maxLifetimeMs: 2 * DAY_MS,
  })
  assert.equal(maxTimestampMs, issueTimestampMs + 2 * DAY_MS)
  const longer = await renew(bob, hmac, Number.MAX_SAFE_INTEGER)
  assert.ok(longer.expiryTimestampMs >= issueTimestampMs + DAY_MS)
  assert.equal((await expire(alice, hmac, Number.MAX_SAFE_INTEGER)).expiryTimestampMs, maxTimestampMs)
  assert.equal((await renew(carl, hmac)).errorCode, ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH)
  const unknown = await renew(bob, new Uint8Array(64))
  assert.equal(unknown.errorCode, ErrorCode.DELEGATION_TOKEN_NOT_FOUND)
  for (const one of [alice, bob]) assert.deepEqual(await idsFor(one), [tokenId])
  assert.deepEqual(await idsFor(carl), [])
  assert.deepEqual(await idsFor(bob, ['alice']), [tokenId])
  assert.deepEqual(await idsFor(bob, ['carl']), [])
  assert.deepEqual(await idsFor(bob, []), [tokenId])
})

test("a principal with the ACLs can create and describe other users' tokens", async (t) => {
  const { authorizer, as } = await tokensRig(t)
  const bob = await as('bob')
  const ofAlice = { ownerPrincipalType: 'User', ownerPrincipalName: 'alice' }
  const refused = await create(bob, ofAlice)
  assert.equal(refused.errorCode, ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED)
  authorizer.may = (_operation, resource, name) => resource === AclResource.user && name === 'User:alice'
  const { tokenId, tokenRequesterPrincipalName } = await create(bob, ofAlice)
  assert.equal(tokenRequesterPrincipalName, 'bob')
  assert.deepEqual(await idsFor(bob), [tokenId])
  authorizer.may = () => false
  assert.deepEqual(await idsFor(bob), [])
  const group = { ownerPrincipalType: 'Group', ownerPrincipalName: 'alice' }
  authorizer.may = () => true
  assert.equal((await create(bob, group)).errorCode, ErrorCode.INVALID_PRINCIPAL_TYPE)
})

test('connections end with their token, and tokens end with their user', async (t) => {
  const { rig, as, withToken } = await tokensRig(t)
  const admin = await as('admin')
  const alice = await as('alice')
  const [first, second] = [await create(alice), await create(alice)]
  const connection = await withToken(first.tokenId, first.hmac)
  assert.equal((await expire(alice, first.hmac)).errorCode, 0)
  await assert.rejects(
    connection.request(APIS.Metadata, () => topics),
    /closed/,
  )
  await assert.rejects(withToken(first.tokenId, first.hmac), /failed: the user, the password or the token is wrong/)
  const other = await withToken(second.tokenId, second.hmac)
  await rig.controller.alterUsers(deleteUserChanges('alice'))
  await assert.rejects(
    other.request(APIS.Metadata, () => topics),
    /closed/,
  )
  await alice.closed
  assert.equal(rig.controller.image.delegationTokens.size, 0)
  assert.deepEqual(await idsFor(admin), [])
})

test('an expired token fails authentication and is removed', async (t) => {
  const { rig, as, withToken } = await tokensRig(t)
  const alice = await as('alice')
  const { hmac, tokenId } = await create(alice, { maxLifetimeMs: 1 })
  const other = await create(alice, { maxLifetimeMs: 1 })
  await create(alice)
  await new Promise((resolve) => rig.env.timers.after(5, () => resolve(undefined)))
  await assert.rejects(withToken(tokenId, hmac), /failed: the user, the password or the token is wrong/)
  assert.equal((await renew(alice, hmac)).errorCode, ErrorCode.DELEGATION_TOKEN_EXPIRED)
  assert.equal((await expire(alice, other.hmac, 60_000)).errorCode, ErrorCode.DELEGATION_TOKEN_EXPIRED)
  assert.equal((await expire(alice, other.hmac)).errorCode, ErrorCode.NONE)
  assert.equal((await idsFor(alice)).length, 1)
  assert.equal(rig.controller.image.delegationTokens.size, 2)
  await rig.controller.dropExpiredTokens()
  assert.equal(rig.controller.image.delegationTokens.size, 1)
})

test('unauthenticated clients get no token, and nobody does without a secret key', async (t) => {
  const { rig, as } = await tokensRig(t, '')
  const anonymous = await create(await rig.connect('PLAINTEXT'))
  assert.equal(anonymous.errorCode, ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
  const alice = await as('alice')
  const { DELEGATION_TOKEN_AUTH_DISABLED: disabled } = ErrorCode
  assert.equal((await create(alice)).errorCode, disabled)
  assert.equal((await renew(alice, new Uint8Array(64))).errorCode, disabled)
  const listed = await alice.send(APIS.DescribeDelegationToken, 3, { owners: null })
  assert.equal(listed.errorCode, disabled)
})

test('a token that never expires is reported with Long.MAX_VALUE', async (t) => {
  const forever = String(2n ** 63n - 1n)
  const configs = { 'delegation.token.max.lifetime.ms': forever, 'delegation.token.expiry.time.ms': forever }
  const alice = await (await tokensRig(t, KEY, configs)).as('alice')
  const { hmac, expiryTimestampMs, maxTimestampMs } = await create(alice)
  assert.deepEqual([expiryTimestampMs, maxTimestampMs], [INT64_MAX, INT64_MAX])
  assert.equal((await renew(alice, hmac)).expiryTimestampMs, INT64_MAX)
  const [token] = (await alice.send(APIS.DescribeDelegationToken, 3, { owners: null })).tokens
  assert.deepEqual([token?.expiryTimestamp, token?.maxTimestamp], [INT64_MAX, INT64_MAX])
})
