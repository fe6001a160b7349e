// Keeps a `Queue`'s concurrent calls for one delayed or repeating job in order, by the job's id. Some calls read the
// stored job before they write it, so a later call could overtake them. Each call takes a *turn*, waits for `earlier`,
// and ends its turn when it is done.

export interface IdTurn {
  /** Set if the call must wait. Never rejects. */
  readonly earlier: Promise<unknown> | undefined
  /** Resolves once this turn and the earlier ones have ended. */
  readonly ended: Promise<unknown>
  end(): void
}

export class IdTurns {
  /** By id, while it has calls in progress: when those have all ended, and whether one of them reads. */
  readonly #last = new Map<string, { readonly ended: Promise<unknown>; readonly hasReader: boolean }>()

  /** Calls that only write need not wait for each other, because the producer keeps their order. */
  take(id: string, reads: boolean): IdTurn {
    const before = this.#last.get(id)
    const { promise, resolve } = Promise.withResolvers<void>()
    const ended = before === undefined ? promise : before.ended.then(() => promise)
    const own = { ended, hasReader: reads || before?.hasReader === true }
    this.#last.set(id, own)
    void ended.then(() => this.#last.get(id) === own && this.#last.delete(id))
    return { earlier: own.hasReader ? before?.ended : undefined, ended, end: resolve }
  }
}
