// Checks SASL/PLAIN passwords against the stored SCRAM credentials. Each check blocks the event loop for a millisecond
// or more, and unauthenticated clients can trigger it. So checks run one at a time, round-robin by client, with pauses
// that leave most of the time to other work. A password that was verified before is accepted at once.

import { FairQueue } from '#foundation/base/collections/fair-queue.ts'
import type { Clock, Random, Timers } from '#foundation/env/env.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import { equalMacs, hmacSha256 } from '#foundation/security/crypto/mac.ts'
import type { PlainLogin } from '#foundation/security/sasl/plain.ts'
import {
  deriveScramCredential,
  decoyScramCredential,
  saltPassword,
  type ScramCredential,
  type ScramMechanism,
} from '#foundation/security/sasl/scram-credential.ts'

/** The pause after a check, as a multiple of the check's duration. */
const PAUSE_SHARE = 4
const PAUSE_MS_MIN = 1
/** The queue limit. Excess passwords are not checked. */
const WAITING_MAX = 1_000
const REMEMBERED_MAX = 10_000

interface CachedPassword {
  /** The credential that the password matched. If the user no longer has it, the entry is stale. */
  readonly credential: ScramCredential
  readonly mac: Uint8Array
}

/** The matching credential, `wrong`, or `unchecked` if the queue was full and the client should retry. */
export type PasswordVerdict = ScramCredential | 'wrong' | 'unchecked'

interface Waiting {
  readonly login: PlainLogin
  /** The HMAC of the password. */
  readonly mac: Uint8Array
  readonly resolve: (verdict: PasswordVerdict) => void
}

export interface KnownUsers {
  readonly users: MetadataImage['users']
  readonly decoySeed: MetadataImage['decoySeed']
}

/** The user's credential or, for an unknown user, a decoy that no password matches. */
function credentialFor(known: KnownUsers, mechanism: ScramMechanism, user: string): ScramCredential {
  return known.users.get(user)?.get(mechanism) ?? decoyCredentialFor(known, mechanism, user)
}

export const decoyCredentialFor = (
  { decoySeed }: Pick<KnownUsers, 'decoySeed'>,
  mechanism: ScramMechanism,
  name: string,
): ScramCredential => decoyScramCredential(mechanism, decoySeed ?? NO_SEED, name)

/** The decoy seed of a cluster that has never had a user. */
const NO_SEED = new Uint8Array(1)

export class PasswordVerifier {
  readonly #env: { readonly clock: Clock; readonly timers: Timers }
  readonly #users: () => KnownUsers
  readonly #key: Uint8Array
  readonly #remembered = new Map<string, CachedPassword>()
  /** Queued fairly by client address. */
  readonly #waiting = new FairQueue<Waiting>(WAITING_MAX)
  #busy = false

  constructor(
    env: { readonly clock: Clock; readonly timers: Timers; readonly random: Random },
    users: () => KnownUsers,
  ) {
    this.#env = env
    this.#users = users
    this.#key = env.random.bytes(32)
  }

  check(login: PlainLogin, clientHost: string): Promise<PasswordVerdict> {
    const mac = hmacSha256(this.#key, [new TextEncoder().encode(login.password)])
    const known = this.#cachedCredential({ login, mac })
    if (known !== undefined) return Promise.resolve(known)
    return new Promise((resolve) => {
      this.#waiting.push(clientHost, { login, mac, resolve })?.resolve('unchecked')
      this.#next()
    })
  }

  #cachedCredential({ login: { user }, mac }: Omit<Waiting, 'resolve'>): ScramCredential | undefined {
    const before = this.#remembered.get(user)
    if (before === undefined || !equalMacs(before.mac, mac)) return undefined
    const { credential } = this.#credential(user)
    return before.credential === credential ? credential : undefined
  }

  #next(): void {
    if (this.#busy) return
    const first = this.#waiting.shift()
    if (first === undefined) return
    this.#busy = true
    const { clock, timers } = this.#env
    const begunMs = clock.monotonicMs()
    const verdict = this.#compute(first.login, first.mac)
    first.resolve(verdict)
    if (verdict !== 'wrong') this.#acceptCachedWaiters()
    const tookMs = clock.monotonicMs() - begunMs
    timers.after(Math.max(PAUSE_MS_MIN, PAUSE_SHARE * tookMs), () => {
      this.#busy = false
      this.#next()
    })
  }

  /**
   * Accepts all queued logins whose password is now cached, so that a user's many clients need only one check after a
   * restart.
   */
  #acceptCachedWaiters(): void {
    this.#waiting.filter((check) => {
      const known = this.#cachedCredential(check)
      if (known !== undefined) check.resolve(known)
      return known === undefined
    })
  }

  #compute({ user, password }: PlainLogin, mac: Uint8Array): ScramCredential | 'wrong' {
    const { mechanism, credential } = this.#credential(user)
    const salted = saltPassword(mechanism, password, credential)
    const { storedKey } = deriveScramCredential(mechanism, salted, credential)
    if (!equalMacs(storedKey, credential.storedKey)) return 'wrong'
    const [oldest] = this.#remembered.keys()
    if (this.#remembered.size >= REMEMBERED_MAX && oldest !== undefined) {
      this.#remembered.delete(oldest)
    }
    this.#remembered.set(user, { credential, mac })
    return credential
  }

  #credential(user: string): { readonly mechanism: ScramMechanism; readonly credential: ScramCredential } {
    const known = this.#users()
    const isOther = known.users.get(user)?.has('SCRAM-SHA-256') === false
    const mechanism = isOther ? 'SCRAM-SHA-512' : 'SCRAM-SHA-256'
    return { mechanism, credential: credentialFor(known, mechanism, user) }
  }
}
