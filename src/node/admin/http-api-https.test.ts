// Tests what a port with a certificate serves over plain HTTP, with `http.encryption=offered`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { HttpRequest } from '#foundation/env/http.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import { API_PATH, ICEBERG_CATALOG_PATH, REGISTRY_PATH, SESSION_PATH } from './api-path.ts'
import type { HttpAuthenticatorOptions } from './callers/callers.ts'
import { createHttpApiHandler, createRegistryPortHandler, type HttpApiOptions } from './http-api.ts'
import { testAuthenticator } from './testing/test-authenticator.ts'

const REMOTE = { method: 'GET', path: '/', query: '', headers: { host: '10.0.0.1' }, body: '', remoteHost: '10.0.0.9' }
const PASSWORD = { headers: { ...REMOTE.headers, authorization: `Basic ${btoa('alice:a')}` } }
const WITH_LOGIN = [
  SESSION_PATH,
  `${API_PATH}/topics`,
  `${REGISTRY_PATH}/subjects`,
  `${ICEBERG_CATALOG_PATH}/v1/config`,
]

const apiWith = (options: Partial<HttpAuthenticatorOptions>): HttpApiOptions => ({
  authorizer: ALLOWS_ALL,
  readiness: () => ({ ready: true }),
  context: () => undefined,
  guard: { access: 'all', names: new Set() },
  callers: testAuthenticator({ offersHttps: true, letsIn: () => false, ...options }),
  metrics: () => ({ status: 200, contentType: 'text/plain', body: '' }),
  log: FakeLogger.failingAt('error'),
})

async function pathsNeedingHttps(api: HttpApiOptions, request: Partial<HttpRequest>): Promise<string[]> {
  const refused: string[] = []
  for (const path of ['/livez', '/metrics', ...WITH_LOGIN]) {
    const { status, body } = await createHttpApiHandler(api)({ ...REMOTE, ...request, path })
    if (status === 403 && typeof body === 'string' && body.includes('over HTTPS')) refused.push(path)
  }
  return refused
}

test('a caller on another machine is sent to HTTPS before it is asked for a password', async () => {
  const api = apiWith({})
  assert.deepEqual(await pathsNeedingHttps(api, {}), WITH_LOGIN)
  assert.deepEqual(await pathsNeedingHttps({ ...api, guardsMetrics: true }, PASSWORD), ['/metrics', ...WITH_LOGIN])
  assert.partialDeepStrictEqual(await createHttpApiHandler(api)(REMOTE), { headers: { location: 'https://10.0.0.1/' } })
  assert.equal((await createRegistryPortHandler(api)({ ...REMOTE, ...PASSWORD, path: '/subjects' })).status, 403)
})

test('where anonymous callers are allowed, only credentials need HTTPS', async () => {
  const api = apiWith({ letsIn: () => true })
  assert.deepEqual(await pathsNeedingHttps(api, {}), [])
  assert.deepEqual(await pathsNeedingHttps(api, PASSWORD), WITH_LOGIN)
  const form = { user: 'alice', password: 'a' }
  await assert.rejects(api.callers.logIn(REMOTE, form), { code: 'HTTPS_REQUIRED' })
  await assert.rejects(api.callers.identify(REMOTE, form), { code: 'HTTPS_REQUIRED' })
})

test('credentials are checked over HTTPS, from loopback, and on a port without a certificate', async () => {
  assert.deepEqual(await pathsNeedingHttps(apiWith({}), { ...PASSWORD, encrypted: true }), [])
  assert.deepEqual(await pathsNeedingHttps(apiWith({}), { ...PASSWORD, remoteHost: '127.0.0.1' }), [])
  assert.deepEqual(await pathsNeedingHttps(apiWith({ offersHttps: false }), PASSWORD), [])
})
