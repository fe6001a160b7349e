// Checks periodically that each Kerberos listener can still read its key. Without the key, clients see only closed
// connections, and the sessions that are already open hide the fault until they end.

import { messageOfError } from '#foundation/base/error-text.ts'
import type { Env } from '#foundation/env/env.ts'
import type { GssAcceptor } from '#foundation/env/gssapi.ts'
import { poll } from '#foundation/env/retry.ts'
import type { GssapiQueue } from '#kafka/broker/login/kerberos/gssapi-queue.ts'
import type { ServiceFinding } from '#log/health/verdict.ts'

const CHECK_MS = 2_000

export class KeytabWatch {
  readonly #env: Env
  readonly #queue: GssapiQueue
  readonly #closed = new AbortController()
  /** By listener. */
  readonly #problems = new Map<string, string>()

  /** `acceptors` are keyed by listener. */
  constructor(env: Env, queue: GssapiQueue, acceptors: ReadonlyMap<string, GssAcceptor>) {
    this.#env = env
    this.#queue = queue
    void poll(env, { delay: CHECK_MS, signal: this.#closed.signal }, async () => {
      for (const [listener, acceptor] of acceptors) await this.#check(listener, acceptor)
    })
  }

  get findings(): readonly ServiceFinding[] {
    return [...this.#problems].map(([listener, why]) => ({
      cause: 'kerberos',
      detail: `listener ${listener} can not verify tickets: ${why}`,
    }))
  }

  close(): void {
    this.#closed.abort()
  }

  async #check(listener: string, acceptor: GssAcceptor): Promise<void> {
    const reason = await this.#queue
      .run({ kind: 'check', acceptor }, '')
      .then((response) => (response.kind === 'failed' ? response.why : undefined), messageOfError)
    if (this.#closed.signal.aborted || reason === this.#problems.get(listener)) return
    if (reason === undefined) {
      this.#problems.delete(listener)
      this.#env.log.info('the listener can verify Kerberos tickets again', { listener })
    } else {
      this.#problems.set(listener, reason)
      this.#env.log.error('the listener can not verify Kerberos tickets', { listener, reason })
    }
  }
}
