// Tests that a node which can't serve yet does not make EventSource give up.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { HttpRequest } from '#foundation/env/http.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import { createHttpApiHandler, type HttpApiOptions } from '../http-api.ts'
import { testAuthenticator } from '../testing/test-authenticator.ts'

const CASES: Readonly<Record<string, readonly [Partial<HttpApiOptions>, Partial<HttpRequest>?]>> = {
  'starting or stopping': [{ isServing: () => false }],
  'cut off': [{ staleness: () => ({ kind: 'behind', reason: 'it is cut off', isLeaderless: true }) }],
  'connections to this port': [{}, { crowded: true }],
}

test('a refusal that may pass is an event for EventSource, and status 503 for other clients', async () => {
  for (const [why, [options, request]] of Object.entries(CASES)) {
    const api = createHttpApiHandler({
      authorizer: ALLOWS_ALL,
      readiness: () => ({ ready: true }),
      context: () => assert.fail('not asked for'),
      guard: { access: 'loopback', names: new Set() },
      callers: testAuthenticator(),
      metrics: () => assert.fail('not asked for'),
      log: FakeLogger.failingAt('warn'),
      ...options,
    })
    const rest = {
      method: 'GET',
      path: '/api/v1/topics/t/events',
      query: '',
      body: '',
      remoteHost: '127.0.0.1',
      ...request,
    }
    const ask = (accept: string) => api({ ...rest, headers: { host: 'localhost', accept, 'last-event-id': '0:7' } })
    const { status, contentType, body } = await ask('text/event-stream')
    assert.deepEqual([status, contentType, (await ask('*/*')).status], [200, 'text/event-stream', 503])
    assert.match(body as string, new RegExp(`^retry: 1000\nevent: problem\nid: 0:7\ndata: .*${why}.*\n\n$`))
  }
})
