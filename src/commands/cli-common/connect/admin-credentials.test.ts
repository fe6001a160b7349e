// Tests how `chronik cluster` authenticates: which credentials it sends, and which it withholds.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestAuthority } from '#foundation/env/node/testing/certificates.ts'
import type { AdminConnectionOptions, AdminCliContext } from './admin-client.ts'
import { commandConfigOf } from './cluster-access.ts'
import { resolveHttpCredentials, parseHttpAddresses } from './admin-credentials.ts'
import { tlsErrorHint } from './cluster-errors.ts'
import type { HttpRequestCredentials } from './http-route.ts'

const authority = new TestAuthority('authority')
const login = 'sasl.username=alice\nsasl.password=s:e'
const files: Readonly<Record<string, string>> = {
  trust: 'security.protocol=SSL\nssl.ca.location=ca',
  secure: `security.protocol=SASL_SSL\nssl.ca.location=ca\n${login}`,
  plain: `security.protocol=SASL_PLAINTEXT\n${login}`,
  ca: Buffer.from(authority.certificate).toString(),
}

async function entry(access: AdminConnectionOptions, environment = {}): Promise<HttpRequestCredentials> {
  const world = {
    environment,
    workingDirectory: '/',
    say: () => assert.fail('there is nothing to say'),
    readFile: (path: string) => Promise.resolve(Buffer.from(files[path]!)),
    readSecret: () => Promise.resolve({ text: 'secret\n', worldReadable: false }),
  } as Partial<AdminCliContext> as AdminCliContext
  const { scheme } = parseHttpAddresses(access.http ?? '127.0.0.1:6092', '--http')
  const config = await commandConfigOf(world, access)
  return resolveHttpCredentials(world, access, { scheme, config })
}

const sent = ({ headers }: HttpRequestCredentials) => headers?.['authorization']
const alice = `Basic ${Buffer.from('alice:s:e').toString('base64')}`
const there = { host: '10.0.0.1', port: 6092 }

test('the client properties for the Kafka protocol also authenticate over HTTP', async () => {
  const secure = await entry({ commandConfig: 'secure' })
  assert.deepEqual(secure.tls?.authorities, Buffer.from(authority.certificate))
  assert.equal(sent(secure), alice)
  secure.check(there)
  assert.deepEqual(await entry({}).then(({ tls, headers }) => [tls, headers]), [undefined, {}])
  assert.notEqual((await entry({ commandConfig: 'trust' })).tls, undefined)
  assert.equal((await entry({ http: 'http://a:1', commandConfig: 'trust' })).tls, undefined)
  assert.deepEqual((await entry({ http: 'https://a:1' })).tls, {})
})

test('a token takes precedence over a password, unless the password is given with the command', async () => {
  const environment = { CHRONIK_HTTP_TOKEN_FILE: 't', CHRONIK_COMMAND_CONFIG: 'secure' }
  assert.equal(sent(await entry({}, environment)), 'Bearer secret')
  assert.equal(sent(await entry({ commandConfig: 'secure' }, environment)), alice)
  assert.equal(sent(await entry({ commandConfig: 'trust' }, environment)), 'Bearer secret')
  assert.equal(sent(await entry({ commandConfig: 'secure', tokenFile: 't' })), 'Bearer secret')
})

test('a password or token is not sent unencrypted to another machine unless that is explicitly requested', async () => {
  const plain = await entry({ commandConfig: 'plain' })
  plain.check({ host: '127.0.0.1', port: 6092 })
  assert.throws(() => plain.check(there), /would be sent unencrypted to 10\.0\.0\.1:6092/)
  const wanted = await entry({ http: 'http://10.0.0.1:6092/', commandConfig: 'plain' })
  wanted.check(there)
  const token = await entry({ tokenFile: 't' })
  assert.throws(() => token.check(there), /the token would be sent unencrypted/)
})

test('addresses may be given as URLs', () => {
  const addresses = [there, { host: '::1', port: 1 }]
  assert.deepEqual(parseHttpAddresses('https://10.0.0.1:6092/, HTTPS://[::1]:1', 'x'), { addresses, scheme: 'https' })
  assert.throws(() => parseHttpAddresses('https://a:1,b:1', 'x'), /the same scheme/)
  assert.match(tlsErrorHint('EPROTO wrong version number'), /does that port use TLS/)
})
