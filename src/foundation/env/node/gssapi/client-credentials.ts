// Provides a client's ticket-granting ticket (TGT), from a keytab or from the user's ticket cache, and keeps it valid.
//
// With a keytab, the library itself requests a new TGT at the first login after half of the old one's lifetime. The
// tickets stay in this process's memory. A cached TGT can be renewed only before it expires, even if no login is due,
// so a timer does that, as Kafka's Java client does with `kinit -R`.

import type { KerberosIdentity } from '../../gssapi-client.ts'
import { realTime } from '../real-time.ts'
import type { GssBindings } from './bindings.ts'
import { GssScope } from './gss-scope.ts'
import { KerberosError } from './krb5.ts'

const KRB5KRB_AP_ERR_TKT_EXPIRED = -1_765_328_352
/** A client retries quickly, and a KDC may lock the account after a few attempts with a wrong key. */
const KEYTAB_PAUSE_MS = 5_000
const RENEWAL_MS_MIN = 1_000
const RENEWAL_MS_MAX = 3_600_000
/** How often a cache without a valid ticket is read, because somebody may have run kinit. */
const EMPTY_CACHE_MS = 10_000

type Acquired = ReturnType<GssScope['acquire']>

/** Returns what acquires an identity's credential within a scope. It throws KerberosError. */
export function clientCredentials(gss: GssBindings): (scope: GssScope, identity: KerberosIdentity) => bigint | null {
  const known = new Map<string, ClientCredential>()
  return (scope, identity) =>
    known.getOrInsertComputed(JSON.stringify(identity), () => new ClientCredential(gss, identity)).acquire(scope)
      .credential
}

class ClientCredential {
  readonly #gss: GssBindings
  readonly #identity: KerberosIdentity
  #keytabFailure: { readonly error: KerberosError; readonly untilMs: number } | undefined
  #isRenewing = false
  #renewalProblem: string | undefined

  constructor(gss: GssBindings, identity: KerberosIdentity) {
    this.#gss = gss
    this.#identity = identity
  }

  acquire(scope: GssScope): Acquired {
    const { keytab, usesTicketCache, ticketCache } = this.#identity
    const cached = usesTicketCache ? attempt(() => this.#fromCache(scope)) : undefined
    if (cached !== undefined && !(cached instanceof KerberosError)) {
      if (!this.#isRenewing) this.#scheduleRenewal(cached.leftSeconds)
      return cached
    }
    if (cached === undefined || keytab !== '') return this.#fromKeytab(scope)
    const cache = ticketCache === '' ? 'the ticket cache' : `the ticket cache ${ticketCache}`
    const renewal = this.#renewalProblem === undefined ? '' : `; its renewal failed: ${this.#renewalProblem}`
    throw new KerberosError(`${cache} has no valid ticket (${cached.message}${renewal}); run kinit, or give a keytab`)
  }

  #fromCache(scope: GssScope): Acquired {
    const { principal, ticketCache } = this.#identity
    return acquireValid(scope, principal, ticketCache === '' ? {} : { ccache: ticketCache })
  }

  #fromKeytab(scope: GssScope): Acquired {
    if (this.#keytabFailure !== undefined && realTime.monotonicMs() < this.#keytabFailure.untilMs) {
      throw this.#keytabFailure.error
    }
    const { principal, keytab } = this.#identity
    const store = { client_keytab: `FILE:${keytab}`, ccache: `MEMORY:${principal} ${keytab}` }
    let result = attempt(() => acquireValid(scope, principal, store))
    if (!(result instanceof KerberosError)) return result
    // After a failed attempt to replace a TGT, the library would not try again for a while, although it has expired.
    scope.krb5().destroyCache(store.ccache)
    if (result.code === KRB5KRB_AP_ERR_TKT_EXPIRED) result = attempt(() => acquireValid(scope, principal, store))
    if (!(result instanceof KerberosError)) return result
    // If the keytab is unusable, the library reports only that the cache is empty.
    const keys = attempt(() => scope.krb5().copyKeys(principal, { from: store.client_keytab, to: 'MEMORY:keys' }))
    const cause = keys instanceof KerberosError ? keys : keys === 0 ? new KerberosError('it has no such key') : result
    const error = new KerberosError(
      `${principal} can not log in with the keytab ${keytab}: ${cause.message}`,
      cause.code,
    )
    this.#keytabFailure = { error, untilMs: realTime.monotonicMs() + KEYTAB_PAUSE_MS }
    throw error
  }

  /** Renews when half of the remaining lifetime has passed, so attempts become more frequent while they fail. */
  #scheduleRenewal(leftSeconds: number | undefined): void {
    this.#isRenewing = true
    const delayMs =
      leftSeconds === undefined
        ? EMPTY_CACHE_MS
        : Math.min(Math.max((leftSeconds * 1000) / 2, RENEWAL_MS_MIN), RENEWAL_MS_MAX)
    realTime.setTimeout(
      () => GssScope.run(this.#gss, (scope) => this.#renew(scope, leftSeconds !== undefined)),
      delayMs,
    )
  }

  #renew(scope: GssScope, wasValid: boolean): void {
    const { principal, ticketCache } = this.#identity
    if (wasValid) {
      const renewed = attempt(() => scope.krb5().renewTicket(ticketCache, principal))
      this.#renewalProblem = renewed instanceof KerberosError ? renewed.message : undefined
    }
    const cached = attempt(() => this.#fromCache(scope))
    this.#scheduleRenewal(cached instanceof KerberosError ? undefined : cached.leftSeconds)
  }
}

function acquireValid(scope: GssScope, principal: string, store: Readonly<Record<string, string>>): Acquired {
  const acquired = scope.acquire('initiate', principal, store)
  if (acquired.leftSeconds === 0) throw new KerberosError('the ticket has expired', KRB5KRB_AP_ERR_TKT_EXPIRED)
  return acquired
}

function attempt<T>(work: () => T): T | KerberosError {
  try {
    return work()
  } catch (error) {
    if (error instanceof KerberosError) return error
    throw error
  }
}
