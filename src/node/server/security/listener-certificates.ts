// A listener's certificates, read at startup and reloaded when their files change. If the new files are unusable, the
// reason is logged and the old certificates stay in use.

import type { ListenerEncryption } from '#kafka/broker/listener-encryption.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import type { NetListener } from '#foundation/env/network.ts'
import { readSmallFile } from '#foundation/env/small-file.ts'
import type { ListenTls, TlsTrust } from '#foundation/env/tls.ts'
import { certificateSubjectOf } from '#foundation/security/certificates/distinguished-name.ts'
import {
  certificateExpiryMs,
  certificateHostChecker,
  isMissingPassword,
  KeyStoreError,
} from '#foundation/security/certificates/key-store.ts'
import type { Principal } from '#foundation/security/identity/principal.ts'
import { PrincipalMapping } from '#foundation/security/identity/principal-mapping.ts'
import {
  caCertificatesFromSettings,
  type KeyStoreFilesByPath,
  tlsIdentityFromSettings,
  type SettingLookup,
  tlsStorePaths,
  tlsVersionsFromSettings,
} from '#foundation/security/certificates/store-settings.ts'

/**
 * How often to poll the files. Changed files are loaded only once two polls see the same content, because the
 * certificate and key are not written atomically.
 */
const CHECK_INTERVAL_MS = 10_000

export type CertificatesEnv = Pick<Env, 'clock' | 'disk' | 'log' | 'timers'>

export class ListenerCertificates implements ListenerEncryption {
  readonly listener: string
  readonly tls: Omit<ListenTls, 'onRefused'>
  readonly #env: CertificatesEnv
  readonly #text: SettingLookup
  readonly #auth: string
  readonly #mapping: PrincipalMapping
  #inUse: KeyStoreFilesByPath
  /** The file contents at the last poll. */
  #seen: KeyStoreFilesByPath
  /** The last file contents that were unusable. */
  #refused: KeyStoreFilesByPath | undefined
  #expiryMs: number
  #isValidFor: (host: string) => boolean
  readonly #ports: NetListener[] = []
  #timer: Timer | undefined
  #closed = false

  private constructor(
    env: CertificatesEnv,
    listener: string,
    settings: { readonly text: SettingLookup; readonly files: KeyStoreFilesByPath; readonly auth: string },
  ) {
    const { text, files, auth } = settings
    this.#env = env
    this.listener = listener
    this.#text = text
    this.#auth = auth
    this.#inUse = files
    this.#seen = files
    this.#mapping = PrincipalMapping.parse(text('ssl.principal.mapping.rules'))
    const trust = trustFrom(text, files, auth)
    const versions = tlsVersionsFromSettings(text)
    if (auth !== 'none' && trust.authorities === undefined) {
      throw new KeyStoreError(
        `ssl.client.auth=${auth} needs ssl.truststore.location, a file with the CAs of the client certificates`,
      )
    }
    this.tls = {
      ...trust,
      ...(versions === undefined ? {} : { versions }),
      ...(auth === 'requested' || auth === 'required' ? { clientCertificates: auth } : {}),
    }
    this.#expiryMs = certificateExpiryMs(trust.identity)
    this.#isValidFor = certificateHostChecker(trust.identity)
  }

  /** Fails with an error that `certificatesProblem` can explain. `auth` is the value of `ssl.client.auth`. */
  static async read(
    env: CertificatesEnv,
    listener: string,
    { text, auth }: { readonly text: SettingLookup; readonly auth: string },
  ): Promise<ListenerCertificates> {
    const files = await filesOf(env, text)
    return new ListenerCertificates(env, listener, { text, files, auth })
  }

  /** Seconds until the certificate in use expires. */
  get leftSeconds(): number {
    return (this.#expiryMs - this.#env.clock.nowMs()) / 1000
  }

  /** Whether the certificate in use is valid for this host name, as a client would check it. */
  isValidFor(host: string): boolean {
    return this.#isValidFor(host)
  }

  principalOf(certificate: Uint8Array): Principal | undefined {
    try {
      const name = this.#mapping.nameOf(certificateSubjectOf(certificate))
      return name === undefined ? undefined : { type: 'User', name }
    } catch (error) {
      // Even a certificate signed by a trusted CA may have an unparseable subject.
      if (error instanceof SyntaxError) return undefined
      throw error
    }
  }

  onListening(port: NetListener): void {
    const isFirst = this.#ports.push(port) === 1
    if (isFirst && tlsStorePaths(this.#text).length > 0) this.#scheduleCheck()
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #scheduleCheck(): void {
    if (this.#closed) return
    this.#timer = this.#env.timers.after(CHECK_INTERVAL_MS, () => {
      void this.#reloadIfChanged().finally(() => this.#scheduleCheck())
    })
  }

  async #reloadIfChanged(): Promise<void> {
    const { log } = this.#env
    const { listener } = this
    try {
      const files = await filesOf(this.#env, this.#text)
      const before = this.#seen
      this.#seen = files
      const isSettled = areSame(files, before)
      if (!isSettled || areSame(files, this.#inUse) || areSame(files, this.#refused)) return
      this.#refused = files
      const trust = trustFrom(this.#text, files, this.#auth)
      for (const port of this.#ports) port.renew?.(trust)
      this.#refused = undefined
      this.#inUse = files
      this.#expiryMs = certificateExpiryMs(trust.identity)
      this.#isValidFor = certificateHostChecker(trust.identity)
      const days = Math.floor(this.leftSeconds / 86_400)
      log.info('new certificates are in use', { event: 'node', listener, days })
    } catch (error) {
      // Compare by name, because importing NetError would pull the network module into this lazily loaded one.
      const isRefused = error instanceof Error && error.name === 'NetError'
      const reason = isRefused ? error.message : certificatesProblem(error)
      if (reason === undefined) throw error
      // Remember a read failure as an empty set of files, so that the warning below is logged only once.
      if (error instanceof DiskError) {
        if (this.#seen.size === 0) return
        this.#seen = new Map()
      }
      log.warn('the new certificates cannot be used; the old ones stay in use', { event: 'node', listener, reason })
    }
  }
}

/** Returns a message if an operator can fix the error, or undefined if it indicates a bug. */
export function certificatesProblem(error: unknown): string | undefined {
  const isKnown = error instanceof KeyStoreError || error instanceof SyntaxError
  return isKnown || error instanceof DiskError ? error.message : undefined
}

async function filesOf(env: CertificatesEnv, text: SettingLookup): Promise<KeyStoreFilesByPath> {
  const files = new Map<string, Uint8Array>()
  for (const path of tlsStorePaths(text)) files.set(path, await readSmallFile(path, env.disk))
  return files
}

function trustFrom(text: SettingLookup, files: KeyStoreFilesByPath, auth: string): TlsTrust {
  const identity = tlsIdentityFromSettings(text, files)
  if (identity === undefined) {
    throw new KeyStoreError(
      'TLS needs a certificate: set ssl.keystore.location to a file with the certificate and its key',
    )
  }
  try {
    const authorities = caCertificatesFromSettings(text, files)
    return authorities === undefined ? { identity } : { identity, authorities }
  } catch (error) {
    // A listener that asks for no client certificate never consults the truststore, and Kafka starts without its
    // password.
    if (auth === 'none' && isMissingPassword(error)) return { identity }
    throw error
  }
}

function areSame(files: KeyStoreFilesByPath, others: KeyStoreFilesByPath | undefined): boolean {
  return [...files].every(([path, bytes]) => {
    const other = others?.get(path)
    return other !== undefined && Buffer.compare(bytes, other) === 0
  })
}
