import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import { CertificateAuthority } from '#foundation/env/node/tls/certificate-authority.ts'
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
