import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import { CertificateAuthority } from '#foundation/env/node/tls/certificate-authority.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { withOverrides } from '#foundation/base/with-overrides.ts'
import { userPrincipal } from '#foundation/security/identity/principal.ts'
import type { Revocation } from '#foundation/security/identity/revocation.ts'
import { testAuthenticator } from '../testing/test-authenticator.ts'

test('a client certificate is refused over HTTP if its validity began before a revocation', async () => {
  const { raw, validFromDate } = new X509Certificate(CertificateAuthority.make('eve', 1).certificate)
  const revocations = new Map<string, Revocation>([['eve', { notBeforeMs: validFromDate.getTime() - 1, by: '' }]])
  const callers = testAuthenticator({ principalOf: () => userPrincipal('eve'), revocations: () => revocations })
  const request = { method: 'GET', path: '/', query: '', headers: {}, body: '', remoteHost: '::1', certificate: raw }
  const caller = await callers.identify(request)
  assert.equal(caller.by, 'certificate')
  revocations.set('eve', { notBeforeMs: validFromDate.getTime(), by: '' })
  assert.equal(caller.holds(), false)
  await assert.rejects(callers.identify(request), { status: 401 })
})

test("a login ends when its certificate expires, and so does the connection's next request", async () => {
  const { raw, validToDate } = new X509Certificate(CertificateAuthority.make('eve', 1).certificate)
  let nowMs = validToDate.getTime() + 999
  const real = nodeEnv()
  const env = { ...real, log: new FakeLogger(), clock: withOverrides(real.clock, { nowMs: () => nowMs }) }
  const callers = testAuthenticator({ env, principalOf: () => userPrincipal('eve') })
  const request = { method: 'GET', path: '/', query: '', headers: {}, body: '', remoteHost: '::1', certificate: raw }
  const caller = await callers.identify(request)
  nowMs++
  assert.equal(caller.holds(), false)
  await assert.rejects(callers.identify(request), { status: 401, message: /has expired/ })
})
