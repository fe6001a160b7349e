// Verifies OAuth tokens against one key set, and caches the valid ones because all connections of a client present the
// same token. The cache is dropped with the key set, so a token does not outlive a key that its provider has withdrawn.

import type { Env } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { hmacSha256 } from '#foundation/security/crypto/mac.ts'
import type {
  TokenKeySet,
  JwtValidationRules,
  JwtVerificationResult,
  VerifiedToken,
} from '#foundation/security/sasl/json-web-token.ts'

const VERIFIED_TOKENS_MAX = 10_000
/** The memory limit for the user and group names of the cached tokens. */
const CACHED_NAMES_BYTES_MAX = 5 * 1024 * 1024
const STRING_OVERHEAD_BYTES = 64
/**
 * The memory limit for queued tokens. Connection limits do not bound the queue, because a token stays in it after its
 * connection closes.
 */
const WAITING_BYTES_MAX = 16 * 1024 * 1024
/** The estimated memory of a queued authentication, excluding its token. */
const LOGIN_BYTES = 4 * 1024

type VerifierEnv = Pick<Env, 'clock' | 'host'>

export class TokenVerifier {
  readonly #env: VerifierEnv
  readonly #keys: TokenKeySet
  /** By a digest of the rules and the token, oldest first. */
  readonly #verified = new Map<string, VerifiedToken>()
  /**
   * One verification at a time, because unauthenticated clients trigger them and the journal's fsyncs need the same
   * thread pool.
   */
  readonly #limiter = new Limiter(1)
  #waitingBytes = 0
  #cachedBytes = 0

  private constructor(env: VerifierEnv, keys: TokenKeySet) {
    this.#env = env
    this.#keys = keys
  }

  /** Fails with SyntaxError if `keySet` is not a valid JWKS. */
  static async of(env: VerifierEnv, keySet: Uint8Array): Promise<TokenVerifier> {
    const jwt = await env.host.compute(() => import('#foundation/security/sasl/json-web-token.ts'))
    return new TokenVerifier(env, new jwt.TokenKeySet(keySet))
  }

  /** Returns `unchecked` if too many tokens are queued. */
  async verify(token: string, rules: JwtValidationRules): Promise<JwtVerificationResult | 'unchecked'> {
    const digest = hmacSha256(Buffer.from(JSON.stringify(rules)), [Buffer.from(token)])
    const id = Buffer.from(digest).toString('base64')
    const cached = this.#cached(id)
    if (cached !== undefined) return cached
    if (this.#waitingBytes >= WAITING_BYTES_MAX) return 'unchecked'
    const bytes = token.length + LOGIN_BYTES
    this.#waitingBytes += bytes
    await new Promise<void>((resolve) => this.#limiter.run(resolve))
    try {
      // Check the cache again, because another connection may have had the same token verified while this one waited.
      return this.#cached(id) ?? (await this.#verifyAndCache(id, token, rules))
    } finally {
      this.#waitingBytes -= bytes
      this.#limiter.release()
    }
  }

  #cached(id: string): VerifiedToken | undefined {
    const known = this.#verified.get(id)
    if (known === undefined || this.#env.clock.nowMs() < known.expiresMs) return known
    this.#evict(id, known)
    return undefined
  }

  #evict(id: string, token: VerifiedToken): void {
    this.#verified.delete(id)
    this.#cachedBytes -= bytesOfNames(token)
  }

  async #verifyAndCache(id: string, token: string, rules: JwtValidationRules): Promise<JwtVerificationResult> {
    const { clock, host } = this.#env
    const nowMs = clock.nowMs()
    const verdict = await host.compute(() => this.#keys.verify(token, rules, nowMs))
    if (!verdict.ok) return verdict
    this.#verified.set(id, verdict)
    this.#cachedBytes += bytesOfNames(verdict)
    for (const oldest of this.#verified) {
      if (this.#verified.size <= VERIFIED_TOKENS_MAX && this.#cachedBytes <= CACHED_NAMES_BYTES_MAX) break
      this.#evict(...oldest)
    }
    return verdict
  }
}

const bytesOfNames = ({ user, groups = [] }: VerifiedToken): number =>
  [user, ...groups].reduce((sum, name) => sum + STRING_OVERHEAD_BYTES + 2 * name.length, 0)
