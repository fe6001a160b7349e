// The API is loaded lazily on the first request. Its files may be gone by then, if the installation was upgraded in place.

import assert from 'node:assert/strict'
import { registerHooks } from 'node:module'
import { test } from 'node:test'
import { createLogger } from '#foundation/env/node/logger.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import { createHttpApiHandler } from './http-api.ts'
import { testAuthenticator } from './testing/test-authenticator.ts'

test('a failure to load the API fails the request, not the process', async (t) => {
  const hooks = registerHooks({
    resolve: (name, context, next) => {
      if (name.endsWith('/router.ts')) throw new Error('no such module')
      return next(name, context)
    },
  })
  t.after(() => hooks.deregister())
  const lines: string[] = []
  const api = createHttpApiHandler({
    authorizer: ALLOWS_ALL,
    readiness: () => ({ ready: true }),
    context: () => Promise.reject(new Error('no such module')),
    guard: { access: 'loopback', names: new Set() },
    callers: testAuthenticator(),
    metrics: () => assert.fail('not asked for'),
    log: createLogger({ write: (line) => lines.push(line) }),
  })
  const headers = { host: 'localhost' }
  const asked = { method: 'GET', path: '/api/v1/cluster', query: '', headers, body: '' }
  const { status } = await api({ ...asked, remoteHost: '127.0.0.1' })
  assert.equal(status, 500)
  assert.match(lines.join(), /no such module/)
})
