// Loads TLS certificates and keys as specified by Kafka's keystore and truststore settings, for both nodes and clients.

import { TLS_FILE_CONFIGS } from '#foundation/base/config/security/tls-configs.ts'
import type { TlsIdentity, TlsVersion } from '#foundation/env/tls.ts'
import { caCertificatesOf, tlsIdentityFromKeyStore, KeyStoreError, pemIdentity } from './key-store.ts'

/** Returns the value of a setting by name, or an empty string if it is not set. */
export type SettingLookup = (name: string) => string

/** The contents of the files that the settings refer to, keyed by path. */
export type KeyStoreFilesByPath = ReadonlyMap<string, Uint8Array>

const KEY_STORE = 'ssl.keystore.location'
const KEY_FILE = 'chronik.ssl.key.location'
const TRUST_STORE = 'ssl.truststore.location'

export function tlsStorePaths(text: SettingLookup): readonly string[] {
  return TLS_FILE_CONFIGS.map(text).filter((path) => path !== '')
}

/** Returns the configured certificate chain and private key, or undefined if none is set. Throws KeyStoreError. */
export function tlsIdentityFromSettings(text: SettingLookup, files: KeyStoreFilesByPath): TlsIdentity | undefined {
  const path = text(KEY_STORE)
  const chain = text('ssl.keystore.certificate.chain')
  const key = text('ssl.keystore.key')
  const keyPassword = text('ssl.key.password')
  if (chain !== '' || key !== '') {
    if (path !== '') throw new KeyStoreError(`${KEY_STORE} and ssl.keystore.key: give one of them`)
    return named('ssl.keystore.certificate.chain and ssl.keystore.key', () =>
      pemIdentity(bytesOf(chain), bytesOf(key), keyPassword),
    )
  }
  const bytes = files.get(path)
  if (bytes === undefined) return undefined
  const type = text('ssl.keystore.type')
  const password = text('ssl.keystore.password')
  return named(path, () => tlsIdentityFromKeyStore({ bytes, type, password }, keyPassword, files.get(text(KEY_FILE))))
}

/** Returns the configured CA certificates as PEM, or undefined if none are set. Throws KeyStoreError. */
export function caCertificatesFromSettings(text: SettingLookup, files: KeyStoreFilesByPath): Uint8Array | undefined {
  const path = text(TRUST_STORE)
  const inline = text('ssl.truststore.certificates')
  if (inline !== '') {
    if (path !== '') {
      throw new KeyStoreError(`${TRUST_STORE} and ssl.truststore.certificates: give one of them`)
    }
    return named('ssl.truststore.certificates', () =>
      caCertificatesOf({ bytes: bytesOf(inline), type: 'PEM', password: '' }),
    )
  }
  const bytes = files.get(path)
  if (bytes === undefined) return undefined
  const type = text('ssl.truststore.type')
  const password = text('ssl.truststore.password')
  return named(path, () => caCertificatesOf({ bytes, type, password }))
}

/** Returns the TLS versions in `ssl.enabled.protocols`, ignoring unknown ones. Undefined if it is not set. */
export function tlsVersionsFromSettings(text: SettingLookup): readonly TlsVersion[] | undefined {
  const configured = text('ssl.enabled.protocols')
  if (configured === '') return undefined
  const asked = configured.split(',').map((name) => name.trim())
  return (['TLSv1.2', 'TLSv1.3'] as const).filter((version) => asked.includes(version))
}

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)

function named<T>(where: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (!(error instanceof KeyStoreError)) throw error
    throw new KeyStoreError(`${where}: ${error.message}`, { cause: error })
  }
}
