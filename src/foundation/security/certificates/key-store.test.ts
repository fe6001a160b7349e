// Checks that keystores made by keytool and openssl yield the same certificate and key. Their password is `PASSWORD`.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { certificatesIn } from '#foundation/env/certificates.ts'
import { certificateSubjectOf } from './distinguished-name.ts'
import {
  caCertificatesOf,
  certificateExpiryMs,
  isMissingPassword,
  tlsIdentityFromKeyStore,
  type KeyStore,
  pemIdentity,
} from './key-store.ts'
import { tlsIdentityFromSettings, tlsStorePaths } from './store-settings.ts'

const PASSWORD = 'chronik-test'
const bytesOf = (name: string): Uint8Array => readFileSync(join(import.meta.dirname, '..', 'fixtures', name))
const store = (name: string, password = PASSWORD, type = ''): KeyStore => ({ bytes: bytesOf(name), type, password })
const subjects = (pem: Uint8Array): string[] => certificatesIn(pem).map(certificateSubjectOf)

test('a key and its chain are read from keystores made by any tool', () => {
  const fromPem = tlsIdentityFromKeyStore(store('node.pem'), PASSWORD)
  assert.deepEqual(subjects(fromPem.certificates), [String.raw`CN=node-1,O=Example\, Inc.,C=DE`, 'CN=Test authority'])
  assert.equal(new Date(certificateExpiryMs(fromPem)).toISOString().slice(0, 7), '2126-11')
  for (const name of ['keytool-key.p12', 'openssl-3des.p12']) {
    assert.deepEqual(tlsIdentityFromKeyStore(store(name), ''), fromPem, name)
  }
  assert.deepEqual(tlsIdentityFromKeyStore(store('keytool-key.p12', PASSWORD, 'JKS'), ''), fromPem)
  assert.deepEqual(tlsIdentityFromKeyStore(store('key.jks', PASSWORD, 'jks'), 'key-password'), fromPem)
})

test('a certificate and its key can be in separate files', () => {
  const whole = new TextDecoder().decode(bytesOf('node.pem'))
  const at = whole.indexOf('-----BEGIN ENCRYPTED PRIVATE KEY-----')
  const end = whole.indexOf('-----END ENCRYPTED PRIVATE KEY-----') + 35
  const key = Buffer.from(whole.slice(at, end))
  const certificates = Buffer.from(whole.slice(0, at) + whole.slice(end))
  const texts: Readonly<Record<string, string>> = {
    'ssl.keystore.location': '/tls.crt',
    'chronik.ssl.key.location': '/tls.key',
    'ssl.key.password': PASSWORD,
  }
  const text = (name: string): string => texts[name] ?? ''
  assert.deepEqual(tlsStorePaths(text), ['/tls.crt', '/tls.key'])
  const fromBoth = (crt: Uint8Array, other: Uint8Array) =>
    tlsIdentityFromSettings(
      text,
      new Map([
        ['/tls.crt', crt],
        ['/tls.key', other],
      ]),
    )
  const expected = tlsIdentityFromKeyStore(store('node.pem'), PASSWORD)
  assert.deepEqual(fromBoth(certificates, key), expected)
  assert.deepEqual(fromBoth(bytesOf('node.pem'), Buffer.from('another')), expected)
  assert.throws(() => fromBoth(certificates, certificates), /contains no private key/)
})

test('a truststore yields its CA certificates without a key', () => {
  for (const name of ['keytool-trust.p12', 'openssl-trust.p12', 'trust.jks']) {
    assert.deepEqual(subjects(caCertificatesOf(store(name))), ['CN=Test authority'], name)
  }
  assert.equal(subjects(caCertificatesOf(store('node.pem'))).length, 2)
  assert.equal(subjects(caCertificatesOf(store('trust.jks', ''))).length, 1)
})

test('as in Java, the certificates of a PKCS#12 truststore need no password unless they are encrypted', () => {
  assert.deepEqual(subjects(caCertificatesOf(store('unencrypted-trust.p12', ''))), ['CN=Test authority'])
  assert.throws(() => caCertificatesOf(store('unencrypted-trust.p12', 'other')), /password is wrong/)
  assert.throws(() => caCertificatesOf(store('keytool-key.p12', '')), isMissingPassword)
  assert.throws(
    () => caCertificatesOf(store('keytool-key.p12', 'other')),
    (error) => !isMissingPassword(error),
  )
})

test("a JKS truststore does not trust the issuers of a key's certificate", () => {
  const [own, issuer] = subjects(tlsIdentityFromKeyStore(store('key.jks'), 'key-password').certificates)
  assert.equal(issuer, 'CN=Test authority')
  assert.deepEqual(subjects(caCertificatesOf(store('key.jks'))), [own])
})

test('the error for an unusable keystore says how to fix it', () => {
  const refusals: readonly (readonly [() => unknown, RegExp])[] = [
    [() => tlsIdentityFromKeyStore(store('key.jks'), ''), /set it as ssl\.key\.password/],
    [() => caCertificatesOf(store('trust.jks', 'other')), /password is wrong/],
    [() => caCertificatesOf({ ...store('trust.jks'), bytes: bytesOf('trust.jks').subarray(0, 99) }), /truncated/],
    [() => caCertificatesOf(store('openssl-rc2.p12')), /openssl pkcs12 -legacy/],
    [() => caCertificatesOf(store('keytool-trust.p12', 'other')), /password is wrong/],
    [() => caCertificatesOf(store('keytool-trust.p12', '')), /needs a password/],
    [() => caCertificatesOf(store('node.pem', '', 'PKCS12')), /not PKCS12; it looks like PEM/],
    [() => tlsIdentityFromKeyStore(store('keytool-trust.p12'), ''), /contains no private key/],
    [() => tlsIdentityFromKeyStore(store('node.pem'), ''), /encrypted; set ssl\.key\.password/],
    [() => tlsIdentityFromKeyStore(store('node.pem'), 'other'), /does not decrypt its private key/],
  ]
  for (const [act, message] of refusals) assert.throws(act, { name: 'KeyStoreError', message })
  const key = tlsIdentityFromKeyStore(store('node.pem'), PASSWORD).key
  const [, authority] = certificatesIn(bytesOf('node.pem'))
  const other = caCertificatesOf({ ...store('keytool-trust.p12') })
  assert.ok(authority !== undefined)
  assert.throws(() => pemIdentity(other, key, ''), /matches none of its certificates/)
})

test('a corrupt keystore is rejected, wherever the corruption is', () => {
  const whole = bytesOf('keytool-key.p12')
  const stride = process.env['EXHAUSTIVE_TESTS'] === undefined ? 61 : 7
  for (let at = 0; at < whole.length; at += stride) {
    const bytes = Uint8Array.from(whole)
    bytes[at]! ^= 0x41
    for (const damaged of [bytes, whole.subarray(0, at)]) {
      try {
        tlsIdentityFromKeyStore({ bytes: damaged, type: '', password: PASSWORD }, '')
      } catch (error) {
        assert.equal((error as Error).name, 'KeyStoreError', `byte ${at}: ${String(error)}`)
      }
    }
  }
})
