// SASL over real connections: who is accepted, who is rejected, and that nothing is served before authentication.

import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { BrokerConnection } from '#clients/client/connection.ts'
import { type ClientLogin, LOGIN_MECHANISMS } from '#clients/client/login.ts'
import type { Connection } from '#foundation/env/network.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { FrameSplitter } from '#foundation/protocol/frames.ts'
import { encodeSaslPlainMessage } from '#foundation/security/sasl/plain.ts'
import { ScramClient } from '#foundation/security/sasl/scram-client.ts'
import { RecordingAuthorizer } from '../testing/access-rig.ts'
import { EXPECTED_TOKEN_CONFIGS, IdentityProvider } from '#foundation/env/node/testing/identity-provider.ts'
import { setPasswordChanges, deleteUserChanges } from '../testing/logins.ts'
import { openBrokerRigForTest } from '../testing/requests.ts'
import { CONNECTION_DEFAULTS } from '#clients/client/connection-options.ts'

const LISTENER = 'SASL_PLAINTEXT'

async function loginRig(t: TestContext, configs: Readonly<Record<string, string>> = {}) {
  const authorizer = new RecordingAuthorizer()
  const rig = await openBrokerRigForTest(t, {
    authorizer,
    listeners: [LISTENER, 'PLAINTEXT'],
    configs: {
      'sasl.enabled.mechanisms': LOGIN_MECHANISMS.join(),
      'connection.failed.authentication.delay.ms': '20',
      ...configs,
    },
  })
  const [altered] = await rig.controller.alterUsers(setPasswordChanges('alice', 'wonder=land, é'))
  assert.equal(altered?.errorCode, 0, altered?.errorMessage ?? '')
  const port = rig.controller.image.brokers.get('1')!.listeners[0]!.port
  const address = { host: '127.0.0.1', port }
  const open = async (login?: ClientLogin) => {
    const connection = await BrokerConnection.open(rig.env, address, { ...CONNECTION_DEFAULTS, login })
    t.after(() => connection.close())
    return connection
  }
  return { rig, authorizer, open, address }
}

/** An identity provider, and the settings that make a node accept its tokens. */
async function providerRig(t: TestContext) {
  const folder = temporaryFolder('keys', t)
  const path = join(folder, 'keys.json')
  const provider = new IdentityProvider()
  await writeFile(path, provider.published)
  const configs = {
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    ...EXPECTED_TOKEN_CONFIGS,
    'sasl.oauthbearer.jwks.endpoint.url': `file://${path}`,
    'sasl.oauthbearer.clock.skew.seconds': '0',
  }
  return { provider, configs }
}

const topics = { topics: [{ name: 'x' }], allowAutoTopicCreation: false }

test('each mechanism authenticates a user with the right password', async (t) => {
  const { authorizer, open } = await loginRig(t)
  for (const mechanism of LOGIN_MECHANISMS) {
    for (let round = 0; round < 2; round++) {
      authorizer.requesters.length = 0
      const connection = await open({ mechanism, user: 'alice', password: 'wonder=land, é' })
      await connection.request(APIS.Metadata, () => topics)
      const names = new Set(authorizer.requesters.map(({ principal }) => principal.name))
      assert.deepEqual([...names], ['alice'], mechanism)
    }
  }
})

test('every authentication failure gets the same delayed response', async (t) => {
  const { rig, open } = await loginRig(t)
  for (const mechanism of LOGIN_MECHANISMS) {
    const answers = new Set<string>()
    for (const user of ['alice', 'nobody', '']) {
      const begunMs = rig.env.clock.monotonicMs()
      await assert.rejects(open({ mechanism, user, password: 'wonder' }), (error: Error) => {
        answers.add(error.message.replace(`user ${user}:`, 'user:'))
        return true
      })
      assert.ok(rig.env.clock.monotonicMs() - begunMs >= 19)
    }
    assert.equal(answers.size, 1, [...answers].join('\n'))
    assert.match([...answers].join(), /the user, the password or the token is wrong/)
  }
  const said = JSON.stringify(rig.log.lines)
  const refused = rig.metrics.sum('chronik_logins_refused_total', { listener: LISTENER })
  assert.equal(refused, 9)
  assert.match(said, /a SASL client was rejected/)
  assert.doesNotMatch(said, /wonder/)
})

test('old credentials fail after the user is deleted or the password changes', async (t) => {
  const { rig, open } = await loginRig(t)
  const logIns = (password: string) =>
    Promise.all(
      LOGIN_MECHANISMS.map((mechanism) =>
        open({ mechanism, user: 'alice', password }).then(
          () => true,
          () => false,
        ),
      ),
    )
  assert.deepEqual(await logIns('wonder=land, é'), [true, true, true])
  await rig.controller.alterUsers(setPasswordChanges('alice', 'other'))
  assert.deepEqual(await logIns('wonder=land, é'), [false, false, false])
  assert.deepEqual(await logIns('other'), [true, true, true])
  await rig.controller.alterUsers(deleteUserChanges('alice'))
  assert.equal(rig.controller.image.users.size, 0)
  assert.deepEqual(await logIns('other'), [false, false, false])
})

test('other requests are not served before authentication, nor SASL requests on a listener without SASL', async (t) => {
  const { rig } = await loginRig(t)
  for (const early of ['Metadata', 'Produce', 'Fetch', 'AlterUserScramCredentials'] as const) {
    const client = await rig.connect(LISTENER)
    const version = APIS[early].maxVersion
    const versions = await client.send(APIS.ApiVersions, 3, { clientSoftwareName: 'a', clientSoftwareVersion: '1' })
    assert.ok(versions.apiKeys.some(({ apiKey }) => apiKey === APIS.SaslHandshake.key))
    client.write(Buffer.from([0, 0, 0, 12, 0, APIS[early].key, 0, version, 0, 0, 0, 1, 255, 255, 0, 0]))
    await client.closed
  }
  const other = await rig.connect(LISTENER)
  const refused = await other.send(APIS.SaslHandshake, 1, { mechanism: 'GSSAPI' })
  assert.equal(refused.errorCode, ErrorCode.UNSUPPORTED_SASL_MECHANISM)
  assert.deepEqual(refused.mechanisms, LOGIN_MECHANISMS)
  await other.closed
  const line = rig.log.lines.find(({ fields }) => fields?.['reason'] === 'the mechanism is not enabled')
  assert.equal(line?.fields?.['mechanism'], 'GSSAPI')
  const early = await rig.connect(LISTENER)
  const token = await early.send(APIS.SaslAuthenticate, 2, { authBytes: Buffer.from('\0a\0b') })
  assert.equal(token.errorCode, ErrorCode.ILLEGAL_SASL_STATE)
  await early.closed
  const midway = await rig.connect(LISTENER)
  await midway.send(APIS.SaslHandshake, 1, { mechanism: 'PLAIN' })
  assert.equal((await midway.send(APIS.ApiVersions, 0, {})).errorCode, ErrorCode.ILLEGAL_SASL_STATE)
  const open = await rig.connect('PLAINTEXT')
  const pointless = await open.send(APIS.SaslHandshake, 1, { mechanism: 'PLAIN' })
  assert.equal(pointless.errorCode, ErrorCode.ILLEGAL_SASL_STATE)
})

test('an oversized request before authentication is rejected as soon as its size is known', async (t) => {
  const { rig } = await loginRig(t, { 'sasl.server.max.receive.size': '1000' })
  const client = await rig.connect(LISTENER)
  client.write(Buffer.from([0, 0, 3, 0xe9, 0, 17, 0, 1]))
  await client.closed
  const large = await rig.connect(LISTENER)
  large.post(APIS.SaslHandshake, 1, { mechanism: 'P'.repeat(2000) })
  await large.closed
})

/** Size-prefixed frames without Kafka headers. */
function bareFrames(connection: Connection) {
  const frames = new FrameSplitter({ frameBytesMax: 10_000 })
  const got: Uint8Array[] = []
  let waiting: ((frame: Uint8Array | undefined) => void) | undefined
  let closed = false
  const give = (): void => {
    if (waiting === undefined || (got.length === 0 && !closed)) return
    const resolve = waiting
    waiting = undefined
    resolve(got.shift())
  }
  connection.start({
    onData: (chunk) => {
      got.push(...frames.push(chunk))
      give()
    },
    onClose: () => {
      closed = true
      give()
    },
  })
  return async (body: Uint8Array): Promise<Uint8Array | undefined> => {
    const size = Buffer.alloc(4)
    size.writeInt32BE(body.length)
    connection.write([size, body])
    return new Promise((resolve) => {
      waiting = resolve
      give()
    })
  }
}

const handshake = (mechanism: string): Buffer =>
  Buffer.concat([Buffer.from([0, 17, 0, 0, 0, 0, 0, 7, 255, 255, 0, mechanism.length]), Buffer.from(mechanism)])
const metadataOfNothing = Buffer.from([0, 3, 0, 1, 0, 0, 0, 8, 255, 255, 0, 0, 0, 0])

test('raw SASL tokens work after a version 0 handshake', async (t) => {
  const { rig, address } = await loginRig(t)
  const connect = async () => {
    const connection = await rig.env.network.connect(address)
    t.after(() => connection.destroy())
    return bareFrames(connection)
  }
  const plain = await connect()
  assert.deepEqual([...(await plain(handshake('PLAIN')))!.subarray(0, 6)], [0, 0, 0, 7, 0, 0])
  const token = encodeSaslPlainMessage({ user: 'alice', password: 'wonder=land, é' })
  assert.equal((await plain(token))?.length, 0)
  assert.deepEqual([...(await plain(metadataOfNothing))!.subarray(0, 4)], [0, 0, 0, 8])

  const scram = await connect()
  const client = new ScramClient({ mechanism: 'SCRAM-SHA-256', user: 'alice', password: 'wonder=land, é', nonce: 'n' })
  await scram(handshake('SCRAM-SHA-256'))
  const first = await scram(Buffer.from(client.begin()))
  const last = await scram(Buffer.from(client.prove(Buffer.from(first!).toString())))
  client.check(Buffer.from(last!).toString())
  assert.deepEqual([...(await scram(metadataOfNothing))!.subarray(0, 4)], [0, 0, 0, 8])

  const wrong = await connect()
  await wrong(handshake('PLAIN'))
  assert.equal(await wrong(encodeSaslPlainMessage({ user: 'alice', password: 'x' })), undefined)
})

test('arbitrary tokens from unauthenticated clients are rejected without side effects', async (t) => {
  const { configs } = await providerRig(t)
  const { rig, address } = await loginRig(t, configs)
  const part = (json: string): string => Buffer.from(json).toString('base64url')
  const odd = ['{"toString":1,"valueOf":1}', '['.repeat(9_000) + ']'.repeat(9_000), 'null', '"RS256"']
  const tryOne = async (alg: string): Promise<void> => {
    const token = `${part(`{"alg":${alg},"kid":${alg}}`)}.${part('{"exp":9e9,"sub":"a"}')}.AA`
    const authBytes = Buffer.from(`n,,\u0001auth=Bearer ${token}\u0001\u0001`)
    const connection = await rig.env.network.connect(address)
    const bare = bareFrames(connection)
    await bare(handshake('OAUTHBEARER'))
    assert.equal(await bare(authBytes), undefined)
    const client = await rig.connect(LISTENER)
    await client.send(APIS.SaslHandshake, 1, { mechanism: 'OAUTHBEARER' })
    const { errorCode } = await client.send(APIS.SaslAuthenticate, 2, { authBytes })
    assert.equal(errorCode, ErrorCode.SASL_AUTHENTICATION_FAILED, alg.slice(0, 30))
    await client.closed
  }
  await Promise.all(odd.map(tryOne))
  assert.doesNotMatch(JSON.stringify(rig.log.lines), /defect|unexpectedly/)
})

test('an expiring session is re-authenticated on the same connection, by the same user', async (t) => {
  const { rig } = await loginRig(t, { 'connections.max.reauth.ms': '60000' })
  await rig.controller.alterUsers(setPasswordChanges('bob', 'b'))
  const client = await rig.connect(LISTENER)
  const logIn = async (user: string, password: string) => {
    const begun = await client.send(APIS.SaslHandshake, 1, { mechanism: 'PLAIN' })
    assert.equal(begun.errorCode, 0)
    return client.send(APIS.SaslAuthenticate, 2, { authBytes: encodeSaslPlainMessage({ user, password }) })
  }
  for (let round = 0; round < 3; round++) {
    const { errorCode, sessionLifetimeMs } = await logIn('alice', 'wonder=land, é')
    assert.deepEqual([errorCode, sessionLifetimeMs], [0, 60_000])
    await client.send(APIS.Metadata, 12, topics)
  }
  assert.equal((await logIn('bob', 'b')).errorCode, ErrorCode.SASL_AUTHENTICATION_FAILED)
  await client.closed
})

test('a client that does not re-authenticate is disconnected at its next request', async (t) => {
  const { rig } = await loginRig(t, { 'connections.max.reauth.ms': '1' })
  const client = await rig.connect(LISTENER)
  await client.send(APIS.SaslHandshake, 1, { mechanism: 'PLAIN' })
  const authBytes = encodeSaslPlainMessage({ user: 'alice', password: 'wonder=land, é' })
  assert.equal((await client.send(APIS.SaslAuthenticate, 2, { authBytes })).errorCode, 0)
  await new Promise((resolve) => rig.env.timers.after(5, () => resolve(undefined)))
  await assert.rejects(client.send(APIS.Metadata, 12, topics), /closed/)
})

test('a session that authenticated with a token lasts as long as the token', async (t) => {
  const { provider, configs } = await providerRig(t)
  const { rig, authorizer } = await loginRig(t, configs)
  const client = await rig.connect(LISTENER)
  await client.send(APIS.SaslHandshake, 1, { mechanism: 'OAUTHBEARER' })
  const authBytes = provider.messageFor('orders', rig.env.clock.nowMs() + 100_000)
  const answer = await client.send(APIS.SaslAuthenticate, 2, { authBytes })
  assert.equal(answer.errorCode, 0)
  assert.ok(answer.sessionLifetimeMs > 0 && answer.sessionLifetimeMs <= 100_000)
  await client.send(APIS.Metadata, 12, topics)
  assert.equal(authorizer.requesters.at(-1)?.principal.name, 'orders')
})
