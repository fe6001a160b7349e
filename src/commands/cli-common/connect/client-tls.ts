// Loads the keystore and truststore configured in a client properties file.

import { usageError } from '#foundation/base/failure.ts'
import type { ConnectTls } from '#foundation/env/tls.ts'
import { KeyStoreError } from '#foundation/security/certificates/key-store.ts'
import {
  caCertificatesFromSettings,
  tlsIdentityFromSettings,
  type SettingLookup,
  tlsStorePaths,
  tlsVersionsFromSettings,
} from '#foundation/security/certificates/store-settings.ts'

/** Reads a file. Throws DiskError, or a usage error if the file does not exist. */
export type FileReader = (path: string) => Promise<Uint8Array>

/** The properties of keystores and truststores. */
export const TLS_STORE_PROPERTIES: readonly string[] = [
  'ssl.certificate.location',
  'ssl.key.location',
  'ssl.key.password',
  'ssl.keystore.certificate.chain',
  'ssl.keystore.key',
  'ssl.keystore.location',
  'ssl.keystore.password',
  'ssl.keystore.type',
  'ssl.truststore.certificates',
  'ssl.truststore.location',
  'ssl.truststore.password',
  'ssl.truststore.type',
]

/** Properties that only tune Java's TLS implementation. They are accepted and ignored. */
export const JAVA_TLS_PROPERTIES: readonly string[] = [
  'ssl.keymanager.algorithm',
  'ssl.protocol',
  'ssl.provider',
  'ssl.secure.random.implementation',
  'ssl.trustmanager.algorithm',
]

/**
 * Redacts a property name for an error message. If a line lacks its `=`, the secret value is parsed as part of the
 * name.
 */
export const redactPropertyName = (name: string): string =>
  name.replace(/(password|secret|auth\.token|user\.info).+/s, '$1…')

/**
 * Builds the TLS settings from the properties of the file at `path`. Throws a usage error (exit code 2) if they are
 * invalid.
 */
export async function tlsFromProperties(path: string, lookUp: SettingLookup, read: FileReader): Promise<ConnectTls> {
  const text = await withSeparateFiles(lookUp, read)
  const files = new Map<string, Uint8Array>()
  for (const file of tlsStorePaths(text)) files.set(file, await read(file))
  try {
    const identity = tlsIdentityFromSettings(text, files)
    const authorities = caCertificatesFromSettings(text, files)
    const versions = tlsVersionsFromSettings(text)
    return {
      ...(identity === undefined ? {} : { identity }),
      ...(authorities === undefined ? {} : { authorities }),
      ...(versions === undefined ? {} : { versions }),
    }
  } catch (error) {
    if (!(error instanceof KeyStoreError)) throw error
    throw usageError(`${path}: ${error.message}`)
  }
}

/** Supports librdkafka's settings, which name separate files for the certificate and its key. */
async function withSeparateFiles(lookUp: SettingLookup, read: FileReader): Promise<SettingLookup> {
  const certificate = lookUp('ssl.certificate.location')
  const key = lookUp('ssl.key.location')
  if (certificate === '' && key === '') return lookUp
  const contentOf = async (path: string): Promise<string> =>
    path === '' ? '' : new TextDecoder().decode(await read(path))
  const found: Readonly<Record<string, string>> = {
    'ssl.keystore.certificate.chain': await contentOf(certificate),
    'ssl.keystore.key': await contentOf(key),
  }
  return (name) => found[name] ?? lookUp(name)
}
