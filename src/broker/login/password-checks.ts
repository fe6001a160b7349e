// Passwords that clients send as they are (PLAIN), checked against what SCRAM keeps of them. That takes a millisecond or more of the
// node's one event loop each time, and strangers can ask for it: so one is checked after the other, with pauses that leave most of the time
// to others, and clients take turns. Who gave the right password once is let in again at once.

import { FairQueue } from '../../base/fair-queue.ts'
import type { Clock, Random, Timers } from '../../env/env.ts'
import type { MetadataImage } from '../../controller/metadata/metadata-image.ts'
import { equalMacs, hmacSha256 } from '../../security/mac.ts'
import type { PlainLogin } from '../../security/sasl/plain.ts'
import {
  credentialOf,
  decoyOf,
  saltPassword,
  type ScramCredential,
  type ScramMechanism,
} from '../../security/sasl/scram-credential.ts'

/** After a check, in the time that it took. */
const PAUSE_SHARE = 4
const PAUSE_MS_MIN = 1
/** Further ones are not checked. */
const WAITING_MAX = 1_000
const REMEMBERED_MAX = 10_000

interface Remembered {
  /** Another one, or none: the password was changed. */
  readonly credential: ScramCredential
  readonly mac: Uint8Array
}

/** What the password fits. Unchecked: there are too many; who gave it may come again. */
export type PasswordVerdict = ScramCredential | 'wrong' | 'unchecked'

interface Waiting {
  readonly login: PlainLogin
  /** Of the password. */
  readonly mac: Uint8Array
  readonly resolve: (verdict: PasswordVerdict) => void
}

export interface KnownUsers {
  readonly users: MetadataImage['users']
  readonly decoySeed: MetadataImage['decoySeed']
}

/** What a login is checked against: that of a user, or one that looks like it and that nothing fits. */
function credentialFor(known: KnownUsers, mechanism: ScramMechanism, user: string): ScramCredential {
  return known.users.get(user)?.get(mechanism) ?? decoyFor(known, mechanism, user)
}

export const decoyFor = (
  { decoySeed }: Pick<KnownUsers, 'decoySeed'>,
  mechanism: ScramMechanism,
  name: string,
): ScramCredential => decoyOf(mechanism, decoySeed ?? NO_SEED, name)

/** There has never been a user. */
const NO_SEED = new Uint8Array(1)

export class PasswordChecks {
  readonly #env: { readonly clock: Clock; readonly timers: Timers }
  readonly #users: () => KnownUsers
  readonly #key: Uint8Array
  readonly #remembered = new Map<string, Remembered>()
  /** By the address of the client. */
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
    const known = this.#asBefore({ login, mac })
    if (known !== undefined) return Promise.resolve(known)
    return new Promise((resolve) => {
      this.#waiting.push(clientHost, { login, mac, resolve })?.resolve('unchecked')
      this.#next()
    })
  }

  #asBefore({ login: { user }, mac }: Omit<Waiting, 'resolve'>): ScramCredential | undefined {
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
    if (verdict !== 'wrong') this.#letInAlike()
    const tookMs = clock.monotonicMs() - begunMs
    timers.after(Math.max(PAUSE_MS_MIN, PAUSE_SHARE * tookMs), () => {
      this.#busy = false
      this.#next()
    })
  }

  /** After a node's start, all clients of a user come at once. */
  #letInAlike(): void {
    this.#waiting.filter((one) => {
      const known = this.#asBefore(one)
      if (known !== undefined) one.resolve(known)
      return known === undefined
    })
  }

  #compute({ user, password }: PlainLogin, mac: Uint8Array): ScramCredential | 'wrong' {
    const { mechanism, credential } = this.#credential(user)
    const salted = saltPassword(mechanism, password, credential)
    const { storedKey } = credentialOf(mechanism, salted, credential)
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
