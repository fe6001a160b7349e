// A value that the browser stores and any node with the key can read: an encrypted JWT, split over as many cookies as
// it needs.

import { EncryptJWT, errors, jwtDecrypt } from 'jose'
import type { Env } from '#foundation/env/env.ts'
import type { HttpRequest } from '#foundation/env/http.ts'
import { hmacSha256 } from '#foundation/security/crypto/mac.ts'
import { ApiError } from '../../errors.ts'
import { readRequestCookie } from '../credentials.ts'

/** Browsers drop a cookie of more than 4,096 bytes. */
const PART_CHARACTERS = 3_800
/** A critical header (RFC 7516, section 4.1.13). Builds that don't know it treat the cookie as absent. */
const PARTIAL_HEADER = 'partial'
const KNOWN_HEADERS = { crit: { [PARTIAL_HEADER]: true } }

/** What the cookies of one cluster have in common. */
export interface CookieScope {
  readonly env: Pick<Env, 'clock' | 'host' | 'log' | 'random'>
  readonly key: Uint8Array
  /** A hash of the cluster id. Browsers send cookies to all ports of a host, which may serve several clusters. */
  readonly cluster: string
  readonly isSecure: boolean
}

interface CookieKind {
  readonly purpose: 'session' | 'login'
  readonly sameSite: 'Strict' | 'Lax'
  readonly lifetimeSeconds: number
  readonly partsMax: number
}

interface Expiring<Value> {
  readonly value: Value
  /** Wall-clock time. */
  readonly expiresMs: number
}

export class EncryptedCookie<Value> {
  readonly #scope: CookieScope
  readonly #kind: CookieKind
  /** Each purpose has its own key, so that one kind of cookie can't pass for another. */
  readonly #key: Uint8Array
  readonly #names: readonly string[]

  constructor(scope: CookieScope, kind: CookieKind) {
    this.#scope = scope
    this.#kind = kind
    this.#key = hmacSha256(scope.key, [Buffer.from(kind.purpose)])
    // With the `__Host-` prefix, browsers accept the cookie only from this host and only over HTTPS.
    const name = `${scope.isSecure ? '__Host-' : ''}chronik-${scope.cluster}-${kind.purpose}`
    this.#names = Array.from({ length: kind.partsMax }, (_, i) => `${name}.${i}`)
  }

  /**
   * Returns Set-Cookie values, which also delete the surplus parts of an earlier value. Throws ApiError if the value is
   * too large. `isPartial` marks a value that refers to data outside the cookie, so that an older build can't take it
   * for complete.
   */
  async write(value: Value, { isPartial = false } = {}): Promise<string[]> {
    const { clock, host } = this.#scope.env
    const { lifetimeSeconds, partsMax, purpose } = this.#kind
    const jwt = new EncryptJWT({ value, expiresMs: clock.nowMs() + lifetimeSeconds * 1000 })
    const marks = isPartial ? { crit: [PARTIAL_HEADER], [PARTIAL_HEADER]: true } : {}
    jwt.setProtectedHeader({ alg: 'dir', enc: 'A256GCM', ...marks })
    const text = await host.compute(() => jwt.encrypt(this.#key, KNOWN_HEADERS))
    if (text.length <= partsMax * PART_CHARACTERS) return this.#cookiesOf(text)
    const sizes = `${text.length} bytes of cookies, and the limit is ${partsMax * PART_CHARACTERS}`
    throw new ApiError('BAD_REQUEST', `the ${purpose} would take ${sizes}; make the provider send fewer groups`)
  }

  /** Returns undefined if the cookie is absent, expired, damaged, or was written with another key. */
  async read(request: Pick<HttpRequest, 'headers'>): Promise<Expiring<Value> | undefined> {
    const { clock, host } = this.#scope.env
    const text = this.#names.map((name) => readRequestCookie(request, name) ?? '').join('')
    if (text === '') return undefined
    try {
      const accepted = { keyManagementAlgorithms: ['dir'], contentEncryptionAlgorithms: ['A256GCM'], ...KNOWN_HEADERS }
      const { payload } = await host.compute(() => jwtDecrypt<Expiring<Value>>(text, this.#key, accepted))
      return clock.nowMs() < payload.expiresMs ? payload : undefined
    } catch (error) {
      if (error instanceof errors.JOSEError) return undefined
      throw error
    }
  }

  /** Returns the Set-Cookie values that delete the cookie. */
  clear(): string[] {
    return this.#cookiesOf('')
  }

  #cookiesOf(text: string): string[] {
    const { lifetimeSeconds, sameSite } = this.#kind
    const attributes = `Path=/; HttpOnly; SameSite=${sameSite}${this.#scope.isSecure ? '; Secure' : ''}`
    return this.#names.map((name, i) => {
      const part = text.slice(i * PART_CHARACTERS, (i + 1) * PART_CHARACTERS)
      return `${name}=${part}; Max-Age=${part === '' ? 0 : lifetimeSeconds}; ${attributes}`
    })
  }
}
