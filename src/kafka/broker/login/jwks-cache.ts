// The identity provider's signing keys (JWKS), from a URL or an externally maintained file. They are reloaded
// periodically, and when a token arrives that none of them signed. While they cannot be loaded, the cached keys stay in
// use.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { JWKS_ACCESS_CONFIGS } from '#foundation/base/config/security/authentication-configs.ts'
import { certificatesIn } from '#foundation/env/certificates.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { type Env, type Timer, TIMER_MS_MAX } from '#foundation/env/env.ts'
import { NetError } from '#foundation/env/network.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { backoffMs, sleepFor } from '#foundation/env/retry.ts'
import { readSmallFile } from '#foundation/env/small-file.ts'
import { TokenVerifier } from './token-verifier.ts'

const FILE = 'file://'
const FILE_REFRESH_MS = 5_000
/** The minimum interval between reloads triggered by tokens, because anyone can send a token with an unknown key. */
const FILE_PAUSE_MS = 100
const ADDRESS_PAUSE_MS = 5_000
const RESPONSE_MS_MAX = 5_000
const RESPONSE_BYTES_MAX = 1024 * 1024
const LOG_INTERVAL_MS = 60_000
const UNREAD = 'the JWKS can not be read; the cached keys stay in use'

export type JwksCacheEnv = Pick<Env, 'clock' | 'timers' | 'disk' | 'outgoingHttp' | 'log' | 'host'>

export class JwksCache {
  readonly #env: JwksCacheEnv
  readonly #configs: () => BrokerConfigs
  readonly #quietLog: QuietLog
  /** The JWKS as last loaded. `#keys` is its verifier. */
  #keySet: Uint8Array | undefined
  #keys: TokenVerifier | undefined
  /** Resolves with whether the keys could be read. */
  #reading: Promise<boolean> | undefined
  #renewing: Promise<TokenVerifier | undefined> | undefined
  #readAtMs: number | undefined
  #failures = 0
  #timer: Timer | undefined
  #closed = false

  constructor(env: JwksCacheEnv, configs: () => BrokerConfigs) {
    this.#env = env
    this.#configs = configs
    this.#quietLog = new QuietLog({ ...env, intervalMs: LOG_INTERVAL_MS })
  }

  /** Preloads the keys. */
  start(): void {
    if (this.#configs()['sasl.enabled.mechanisms'].includes('OAUTHBEARER') && this.#url !== '') void this.#read()
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  /** The cached keys. Waits only for the first load. Undefined if no load has succeeded yet. */
  async cachedKeys(): Promise<TokenVerifier | undefined> {
    if (this.#readAtMs === undefined) await this.#read()
    return this.#keys
  }

  /** Reloads the keys for a token that no cached key signed. Undefined if the reload fails. */
  reload(): Promise<TokenVerifier | undefined> {
    this.#renewing ??= this.#renew().finally(() => (this.#renewing = undefined))
    return this.#renewing
  }

  get #url(): string {
    return this.#configs()['sasl.oauthbearer.jwks.endpoint.url']
  }

  async #renew(): Promise<TokenVerifier | undefined> {
    const { clock, timers } = this.#env
    const pauseMs = this.#url.startsWith(FILE) ? FILE_PAUSE_MS : ADDRESS_PAUSE_MS
    const leftMs = (this.#readAtMs ?? -Infinity) + pauseMs - clock.monotonicMs()
    if (leftMs > 0) await sleepFor(timers, leftMs)
    return !this.#closed && (await this.#read()) ? this.#keys : undefined
  }

  #read(): Promise<boolean> {
    this.#reading ??= this.#readOnce().finally(() => {
      this.#reading = undefined
      this.#readAtMs = this.#env.clock.monotonicMs()
      this.#scheduleRefresh()
    })
    return this.#reading
  }

  async #readOnce(): Promise<boolean> {
    const url = this.#url
    try {
      const keySet = url.startsWith(FILE)
        ? await readSmallFile(url.slice(FILE.length), this.#env.disk)
        : await this.#fetch(url)
      if (this.#keySet === undefined || Buffer.compare(keySet, this.#keySet) !== 0) {
        this.#keys = await TokenVerifier.of(this.#env, keySet)
        this.#keySet = keySet
      }
      if (this.#failures > 0) this.#env.log.info('the JWKS can be read again')
      this.#failures = 0
      this.#quietLog.forget(UNREAD)
      return true
    } catch (error) {
      const isKnown = error instanceof DiskError || error instanceof NetError
      if (!isKnown && !(error instanceof SyntaxError)) throw error
      this.#failures++
      // Strip the URL's query and fragment before logging it, because they may contain a secret.
      const from = url.replace(/[?#].*$/, '')
      const setting = 'sasl.oauthbearer.jwks.endpoint.url'
      this.#quietLog.warn(UNREAD, { setting, from, reason: error.message })
      return false
    }
  }

  async #fetch(url: string): Promise<Uint8Array> {
    const { status, body } = await this.#env.outgoingHttp.send({
      url,
      headers: { accept: 'application/jwk-set+json, application/json', ...(await this.#authorization()) },
      ...(await this.#authorities()),
      // Use a proxy only with HTTPS. Over plain HTTP, which is allowed only for localhost, a proxy could substitute its
      // own keys.
      usesProxy: /^https:/i.test(url) && this.#configs()['chronik.sasl.oauthbearer.jwks.endpoint.proxy.enable'],
      timeoutMs: RESPONSE_MS_MAX,
      bytesMax: RESPONSE_BYTES_MAX,
    })
    if (status === 200) return body
    const todo = status >= 300 && status < 400 ? '; give the URL that it redirects to' : ''
    throw new SyntaxError(`it responded with status ${status}${todo}`)
  }

  /**
   * Builds the Authorization header. The token file is read for each request, because Kubernetes rotates service
   * account tokens.
   */
  async #authorization(): Promise<{ readonly authorization?: string }> {
    const path = this.#configs()['chronik.sasl.oauthbearer.jwks.endpoint.token.file']
    if (path === '') return {}
    const token = new TextDecoder().decode(await readSmallFile(path, this.#env.disk)).trim()
    if (/^[\x21-\x7e]+$/.test(token)) return { authorization: `Bearer ${token}` }
    throw new SyntaxError(`${JWKS_ACCESS_CONFIGS.tokenFile}: ${path} must hold one token, without spaces`)
  }

  async #authorities(): Promise<{ readonly authorities?: Uint8Array }> {
    const path = this.#configs()['chronik.sasl.oauthbearer.jwks.endpoint.ca.file']
    if (path === '') return {}
    const authorities = await readSmallFile(path, this.#env.disk)
    if (certificatesIn(authorities).length > 0) return { authorities }
    throw new SyntaxError(`${JWKS_ACCESS_CONFIGS.caFile}: ${path} holds no certificate in PEM`)
  }

  #scheduleRefresh(): void {
    this.#timer?.cancel()
    if (this.#closed) return
    this.#timer = this.#env.timers.after(Math.min(this.#waitMs, TIMER_MS_MAX), () => {
      void this.#read()
    })
  }

  get #waitMs(): number {
    if (this.#url.startsWith(FILE)) return FILE_REFRESH_MS
    const configs = this.#configs()
    const refreshMs = configs['sasl.oauthbearer.jwks.endpoint.refresh.ms']
    if (this.#failures === 0) return refreshMs
    const firstMs = configs['sasl.oauthbearer.jwks.endpoint.retry.backoff.ms']
    const maxMs = Math.min(configs['sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms'], refreshMs)
    return backoffMs({ firstMs, maxMs }, this.#failures)
  }
}
