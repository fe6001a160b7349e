// Tests each authentication guard in isolation, with a case that only that guard rejects.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { IdentityProvider } from '#foundation/env/node/testing/identity-provider.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { encodeRequest } from '#foundation/protocol/requests.ts'
import { encodeSaslPlainMessage } from '#foundation/security/sasl/plain.ts'
import { ScramClient } from '#foundation/security/sasl/scram-client.ts'
import type { RequestDispatcher } from '../dispatcher.ts'
import { scramUserWithPassword } from '../testing/logins.ts'
import { TokenSecrets } from '../token-secrets.ts'
import { SaslLogin } from './login.ts'
import { LoginGate } from './login-gate.ts'
import { PasswordVerifier } from './password-verifier.ts'
import { JwksCache } from './jwks-cache.ts'

const MECHANISM = 'SCRAM-SHA-256'
const KEYS = 'https://id/keys'

function world() {
  const lines: string[] = []
  const simulation = new Simulation(1, { log: (line) => lines.push(line) })
  const env = simulation.host('node').boot()
  const provider = new IdentityProvider()
  simulation.host('id').answerHttp(443, () => ({ status: 200, headers: {}, body: provider.published }))
  const texts = {
    'sasl.enabled.mechanisms': `PLAIN,OAUTHBEARER,${MECHANISM}`,
    'sasl.oauthbearer.jwks.endpoint.url': KEYS,
  }
  const configs = resolveBrokerConfigs({ staticBroker: new Map(Object.entries(texts)) })
  const known = new Map([['alice', scramUserWithPassword('a')]])
  const users = known as unknown as typeof EMPTY_METADATA.users
  let decoys = 0
  const image = {
    ...EMPTY_METADATA,
    users,
    get decoySeed() {
      decoys++
      return undefined
    },
  }
  const passwords = new PasswordVerifier(env, () => image)
  const login = new SaslLogin({
    tokenSecrets: new TokenSecrets({ image, brokerConfigs: () => configs }),
    env,
    passwords,
    listener: 'SASL_SSL',
    clientHost: 'client',
    users: () => image,
    configs: () => configs,
    tokenKeys: new JwksCache(env, () => configs),
    takenNameProblem: () => undefined,
    providerGroups: { ofAccessToken: () => Promise.resolve({}), otherNamesOf: () => [], ofDelegationToken: () => ({}) },
    quietLog: new QuietLog({ ...env, intervalMs: 0 }),
    failedLogins: { record: () => {} },
    onDone: () => {},
    onRefused: () => {},
  })
  const begin = async (mechanism: string, bare = false): Promise<ErrorCode> =>
    (await simulation.settle(login.handshake(mechanism, { bare }))).errorCode
  const show = (token: Uint8Array | string) =>
    simulation.settle(login.authenticate(typeof token === 'string' ? new TextEncoder().encode(token) : token))
  return { simulation, env, lines, login, known, passwords, provider, begin, show, decoysMade: () => decoys }
}

const alice = encodeSaslPlainMessage({ user: 'alice', password: 'a' })

test('before authentication, only the requests needed for it reach the dispatcher', async () => {
  const { login, begin, show } = world()
  const started: number[] = []
  const dispatcher: RequestDispatcher = {
    admit: () => {},
    examine: () => {},
    start: (frame) => {
      started.push((frame[0]! << 8) | frame[1]!)
      return { answer: undefined, accepted: true, counted: undefined, elements: 0 }
    },
  }
  const gate = new LoginGate({ login, dispatcher, bytesMax: 1_000 })
  const head = { correlationId: 1, clientId: 'c' }
  const metadata = { topics: null, allowAutoTopicCreation: false }
  const [size, ...chunks] = encodeRequest(APIS.Metadata, 12, head, metadata)
  const whole = Buffer.concat([size ?? Buffer.alloc(0), ...chunks]).subarray(4)
  const ask = () => gate.start(whole, {} as Parameters<typeof gate.start>[1], () => {})
  assert.throws(ask, /Metadata was received before SASL authentication/)
  await begin('PLAIN')
  assert.throws(ask, /Metadata was received before SASL authentication/)
  assert.deepEqual(started, [])
  await show(alice)
  ask()
  assert.deepEqual(started, [APIS.Metadata.key])
})

test('re-authentication must use the same mechanism and framed tokens', async () => {
  for (const [mechanism, bare] of [
    [MECHANISM, false],
    ['PLAIN', true],
  ] as const) {
    const { begin, show } = world()
    assert.equal(await begin('PLAIN'), ErrorCode.NONE)
    assert.equal((await show(alice))?.errorCode, ErrorCode.NONE)
    assert.equal(await begin(mechanism, bare), ErrorCode.ILLEGAL_SASL_STATE)
  }
})

test('the node does the same work for a known and an unknown user', async () => {
  for (const user of ['alice', 'nobody']) {
    const { begin, show, decoysMade } = world()
    await begin(MECHANISM)
    await show(`n,,n=${user},r=n`)
    assert.equal(decoysMade(), 1, user)
  }
})

test('authentication fails if the password changes during it', async () => {
  for (const after of [scramUserWithPassword('b'), undefined]) {
    const { known, begin, show } = world()
    const client = new ScramClient({ mechanism: MECHANISM, user: 'alice', password: 'a', nonce: 'n' })
    await begin(MECHANISM)
    const first = await show(client.begin())
    if (after === undefined) known.delete('alice')
    else known.set('alice', after)
    const last = await show(client.prove(Buffer.from(first!.token).toString()))
    assert.equal(last?.errorCode, ErrorCode.SASL_AUTHENTICATION_FAILED)
  }
})

test("a client with a token can act only as the token's user", async () => {
  for (const [name, error] of [
    ['orders', ErrorCode.NONE],
    ['admin', ErrorCode.SASL_AUTHENTICATION_FAILED],
  ] as const) {
    const { env, provider, begin, show } = world()
    const message = Buffer.from(provider.messageFor('orders', env.clock.nowMs() + 60_000))
    await begin('OAUTHBEARER')
    const answer = await show(message.toString().replace('n,,', `n,a=${name},`))
    assert.equal(answer?.errorCode, error)
  }
})

test('an internal error closes one connection and is logged', async () => {
  const { simulation, lines, login, passwords, begin, show } = world()
  simulation.defects.expect(/nobody thought of it/)
  passwords.check = () => Promise.reject(new Error('nobody thought of it'))
  await begin('PLAIN')
  assert.equal(await show(alice), undefined)
  assert.equal(login.isDone, false)
  assert.match(lines.join('\n'), /failed unexpectedly.*nobody thought of it/)
})
