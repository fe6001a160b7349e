// Makes a logout from the web console take effect on every node. It applies on this node at once, and is stored in the
// metadata as soon as there is a majority.

import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import { poll, raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { type EndedSession, isLoggedOut } from '#foundation/security/identity/revocation.ts'
import { sha256Base64Url } from '#foundation/security/crypto/sha256.ts'

const REMEMBERED_HERE_MAX = 10_000
/** The browser must lose its cookie also while there is no majority, so the response waits only this long. */
const STORE_WAIT_MS_MAX = 4_000
const STORE_RETRY_MS = 1_000

export type LogoutMetadata = Pick<MetadataView, 'image' | 'endSession'>

export class ClusterLogouts {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly #metadata: LogoutMetadata
  readonly #stopped: AbortSignal
  /** The ids of the sessions that were closed at this node, oldest first. */
  readonly #closedHere = new Set<string>()

  /** `stopped` is aborted when the node stops. */
  constructor(env: Pick<Env, 'clock' | 'timers' | 'log'>, metadata: LogoutMetadata, stopped: AbortSignal) {
    this.#env = env
    this.#metadata = metadata
    this.#stopped = stopped
  }

  has(user: string, session: EndedSession): boolean {
    return this.#closedHere.has(session.id) || this.#isStored(user, session)
  }

  /** Returns false if only this node is known to refuse the session so far. */
  async add(user: string, session: EndedSession): Promise<boolean> {
    this.#closedHere.add(session.id)
    if (this.#closedHere.size > REMEMBERED_HERE_MAX) this.#closedHere.delete(this.#closedHere.values().next().value!)
    await raceTimeout(this.#env.timers, this.#store(user, session), STORE_WAIT_MS_MAX)
    return this.#isStored(user, session)
  }

  #isStored(user: string, session: EndedSession): boolean {
    return isLoggedOut(this.#metadata.image.logouts.get(sha256Base64Url(user)), session)
  }

  async #store(user: string, session: EndedSession): Promise<void> {
    // A digest, because a provider's names may have any length.
    const owner = sha256Base64Url(user)
    const { clock, log } = this.#env
    const policy = { delay: STORE_RETRY_MS, timeoutMs: session.expiresMs - clock.nowMs(), signal: this.#stopped }
    await poll(this.#env, policy, async ({ attempt }) => {
      const { errorCode, errorMessage } = await this.#metadata.endSession({ owner, ...session })
      if (errorCode === ErrorCode.NONE) return true
      const fields = { session: session.id, reason: errorMessage ?? '' }
      if (attempt === 1) log.warn('a logout holds only on this node until it can be stored', fields)
      return !this.#closedHere.has(session.id)
    })
  }
}
