// A node without single sign-on, as a proxy on its machine reaches it, with and without `http.public.url`.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { Chronik } from '#node/server/chronik.ts'

test('the public address is accepted, its cookie is Secure, and its callers are not taken for local ones', async (t) => {
  const dataDir = mkdtempSync(`${tmpdir()}/chronik-public-url-`)
  const host = '127.0.0.1'
  const origin = 'https://console.invalid:8443'
  const node = await Chronik.start({
    env: nodeEnv({ log: { level: 'silent' } }),
    dataDir,
    listeners: [
      { name: 'PLAINTEXT', host, port: 0 },
      { name: 'SASL', securityProtocol: 'SASL_PLAINTEXT', host, port: 0 },
    ],
    http: { host, port: 0 },
    firstUser: { name: 'admin', password: 'first' },
    config: { 'http.public.url': origin },
  })
  t.after(() => node.stop().then(() => rmSync(dataDir, { recursive: true })))
  async function send(method: string, path: string, more: object, body?: object): Promise<IncomingMessage> {
    const headers = { host: 'console.invalid', 'content-type': 'application/json', ...more }
    const sent = request({ ...node.http, method, path: `/api/v1${path}`, headers, agent: false })
    const [response] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage]
    return response.resume()
  }

  assert.equal((await send('GET', '/topics', {})).statusCode, 401)
  const credentials = { user: 'admin', password: 'first' }
  assert.equal((await send('POST', '/session', { origin: 'https://other.invalid' }, credentials)).statusCode, 403)
  const [cookie = ''] = (await send('POST', '/session', { origin }, credentials)).headers['set-cookie'] ?? []
  assert.match(cookie, /; Secure$/)
  assert.equal((await send('GET', '/topics', { cookie: cookie.split(';')[0] })).statusCode, 200)
})

test('a caller whom a proxy on this machine forwards from another one is not anonymous', async (t) => {
  const node = await Chronik.start({ http: { host: '127.0.0.1', port: 0 } })
  t.after(() => node.stop())
  for (const [headers, status] of [
    [{}, 200],
    [{ 'x-forwarded-for': '127.0.0.1, ::1' }, 200],
    [{ 'x-forwarded-for': '127.0.0.1, 203.0.113.7' }, 401],
    [{ 'x-real-ip': '203.0.113.7' }, 401],
    [{ forwarded: 'for=203.0.113.7' }, 401],
  ] as const) {
    const response = await fetch(`http://127.0.0.1:${node.http!.port}/api/v1/topics`, { headers })
    assert.equal(response.status, status, await response.text())
  }
})
