// Kafka clients authenticate to a node with SASL, and get an error if that fails.

import { Admin, Producer, stringSerializers } from '@platformatic/kafka'
import kafkajs, { type SASLOptions } from 'kafkajs'
import assert from 'node:assert/strict'
import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { test, type TestContext } from 'node:test'
import { Chronik } from '#node/server/chronik.ts'

const NAME = 'SASL_PLAINTEXT'
const user = { name: 'admin', password: 'a,b=c ü' }

async function start(
  t: TestContext,
  config: Readonly<Record<string, string>> = { 'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512' },
): Promise<string> {
  const node = await Chronik.start({
    listeners: [{ name: NAME, securityProtocol: NAME, host: '127.0.0.1', port: 0 }],
    config,
    firstUser: user,
  })
  t.after(() => node.stop())
  return node.bootstrap
}

test('kafkajs authenticates with each SASL mechanism', async (t) => {
  const bootstrap = await start(t)
  const admin = (mechanism: string, password: string): kafkajs.Admin => {
    const sasl = { mechanism, username: user.name, password } as SASLOptions
    const { Kafka, logLevel } = kafkajs
    const retry = { retries: 0 }
    return new Kafka({ brokers: [bootstrap], sasl, retry, logLevel: logLevel.NOTHING }).admin()
  }
  for (const mechanism of ['plain', 'scram-sha-256', 'scram-sha-512']) {
    const client = admin(mechanism, user.password)
    await client.connect()
    await client.createTopics({ topics: [{ topic: mechanism }] })
    assert.ok((await client.listTopics()).includes(mechanism))
    await client.disconnect()
    const wrong = admin(mechanism, 'wrong')
    await assert.rejects(wrong.connect(), /the password or the token is wrong/)
    await wrong.disconnect()
  }
})

test('@platformatic/kafka authenticates with each SASL mechanism', async (t) => {
  const bootstrap = await start(t)
  const options = (mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512', password: string) => ({
    clientId: 'test',
    bootstrapBrokers: [bootstrap],
    retries: 0,
    sasl: { mechanism, username: user.name, password },
  })
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const) {
    const admin = new Admin(options(mechanism, user.password))
    await admin.createTopics({ topics: [mechanism] })
    await admin.close()
    const producer = new Producer({ ...options(mechanism, user.password), serializers: stringSerializers })
    const sent = await producer.send({ messages: [{ topic: mechanism, value: 'a' }] })
    assert.equal(sent.offsets?.[0]?.offset, 0n)
    await producer.close()
    const wrong = new Admin(options(mechanism, 'wrong'))
    await assert.rejects(wrong.listTopics())
    await wrong.close()
  }
})

test('both clients authenticate with an OAuth token from an identity provider', async (t) => {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const published = JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] })
  const provider = createServer((_request, response) => response.end(published))
  await once(provider.listen(0, '127.0.0.1'), 'listening')
  t.after(() => provider.close())
  const { port } = provider.address() as AddressInfo
  const bootstrap = await start(t, {
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'sasl.oauthbearer.jwks.endpoint.url': `http://127.0.0.1:${port}/keys`,
    'sasl.oauthbearer.expected.issuer': 'https://id',
    'sasl.oauthbearer.expected.audience': 'kafka',
  })
  const tokenFor = (aud: string): string => {
    const parts = [{ alg: 'ES256' }, { iss: 'https://id', sub: 'orders', aud, exp: Math.floor(Date.now() / 1000) + 60 }]
    const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
    const signature = sign('sha256', Buffer.from(text), { key: privateKey, dsaEncoding: 'ieee-p1363' })
    return `${text}.${signature.toString('base64url')}`
  }
  const admin = (token: string): kafkajs.Admin => {
    const { Kafka, logLevel } = kafkajs
    return new Kafka({
      brokers: [bootstrap],
      sasl: { mechanism: 'oauthbearer', oauthBearerProvider: () => Promise.resolve({ value: token }) },
      retry: { retries: 0 },
      logLevel: logLevel.NOTHING,
    }).admin()
  }
  const client = admin(tokenFor('kafka'))
  await client.connect()
  assert.deepEqual(await client.listTopics(), [])
  await client.disconnect()
  const wrong = admin(tokenFor('other'))
  await assert.rejects(wrong.connect())
  await wrong.disconnect()
  const other = new Admin({
    clientId: 'test',
    bootstrapBrokers: [bootstrap],
    retries: 0,
    sasl: { mechanism: 'OAUTHBEARER', token: tokenFor('kafka') },
  })
  assert.deepEqual(await other.listTopics(), [])
  await other.close()
})
