import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { OutgoingRequest } from '#foundation/env/outgoing-http.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { clientCredentialsTokenSource } from './oauth-tokens.ts'

test('connections share a token for half its lifetime, and failures are not cached', async () => {
  const clock = new FakeClock()
  const requests: OutgoingRequest[] = []
  const responses = [
    [200, '{"access_token":"one","expires_in":10}'],
    [503, '<html>'],
    [401, '{"error":"invalid_client"}'],
    [400, '{"error":"unknown: Basic YTpi"}'],
    [200, '{"access_token":"two"}'],
  ] as const
  const send = async (request: OutgoingRequest) => {
    const [status, body] = responses[requests.push(request) - 1]!
    return { status, headers: {}, body: Buffer.from(body) }
  }
  const token = clientCredentialsTokenSource(
    { clock, http: { send } },
    { url: 'https://id/token', clientId: 'a', clientSecret: 'b', scope: 'x&y', audience: '', authorities: undefined },
  )
  assert.deepEqual([...(await Promise.all([token(), token()])), await token()], ['one', 'one', 'one'])
  assert.equal(requests[0]?.body, 'grant_type=client_credentials&scope=x%26y')
  assert.equal(requests[0]?.headers?.['authorization'], 'Basic YTpi')
  clock.stall(5000)
  await assert.rejects(token(), { name: 'Error', message: /status 503/ })
  await assert.rejects(token(), { code: 'refused', message: /invalid_client/ })
  await assert.rejects(token(), /\(HTTP status 400\)/)
  assert.equal(await token(), 'two')
})
