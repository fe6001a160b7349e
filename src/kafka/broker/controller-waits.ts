// Limits the wait for the controller in requests that Kafka answers without one. A waiting request holds up its whole
// connection (law R15 in docs/laws.md), so an outage of the controller must not cost each such request a command's
// timeout (decision 0163).

import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'

/** Long enough for an election, so that clients don't notice a change of controller. */
export const CONTROLLER_WAIT_MS_MAX = 1_000
/** Calls that find no controller belong to the same outage, unless they are this far apart. */
const OUTAGE_GAP_MS = 10_000

export interface ControllerWaitParts {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly controller: Pick<MetadataView, 'controllerId'>
}

/** The deadline that all waits for the controller share during one outage. */
export class ControllerOutage {
  readonly #parts: ControllerWaitParts
  #outage: { readonly sinceMs: number; seenMs: number } | undefined

  constructor(parts: ControllerWaitParts) {
    this.#parts = parts
  }

  /** Returns true if a controller is known. */
  endIfOver(): boolean {
    if (this.#parts.controller.controllerId === undefined) return false
    this.#outage = undefined
    return true
  }

  /** How long a caller may still wait. Zero or less once the outage has used up its time. */
  allowedWaitMs(): number {
    if (this.endIfOver()) return CONTROLLER_WAIT_MS_MAX
    const nowMs = this.#parts.env.clock.monotonicMs()
    if (this.#outage === undefined || nowMs - this.#outage.seenMs > OUTAGE_GAP_MS) {
      this.#outage = { sinceMs: nowMs, seenMs: nowMs }
    }
    this.#outage.seenMs = nowMs
    return this.#outage.sinceMs + CONTROLLER_WAIT_MS_MAX - nowMs
  }
}

/**
 * Wraps `call` so that all callers together wait only `CONTROLLER_WAIT_MS_MAX` for a controller to be elected. They
 * then get `unavailable`, as do later callers during the same outage. A call that has begun continues, and may still
 * take effect.
 */
export function whileControllerKnown<T>(
  parts: ControllerWaitParts,
  call: () => Promise<T>,
  unavailable: T,
): () => Promise<T> {
  const outage = new ControllerOutage(parts)
  return async () => {
    let running: Promise<{ readonly result: T }> | undefined
    for (let waitMs = outage.allowedWaitMs(); waitMs > 0; waitMs = outage.allowedWaitMs()) {
      running ??= call().then((result) => ({ result }))
      const done = await raceTimeout(parts.env.timers, running, waitMs)
      if (done === undefined) continue
      outage.endIfOver()
      return done.result
    }
    return unavailable
  }
}

/** Returns a function that resolves with true once this node has all metadata that was committed before the call. */
export function createMetadataBarrier(
  parts: ControllerWaitParts & { readonly controller: Pick<MetadataView, 'catchUp'> },
): () => Promise<boolean> {
  const catchUp = coalesceCalls(async () => (await parts.controller.catchUp()).errorCode === ErrorCode.NONE)
  return whileControllerKnown(parts, catchUp, false)
}

/**
 * Returns a function that creates a coordinator's topic unless it exists. COORDINATOR_NOT_AVAILABLE means that there is
 * no controller.
 */
export function createInternalTopicCreator(
  parts: ControllerWaitParts & { readonly controller: Pick<MetadataView, 'autoCreateTopics'> },
  topic: string,
): () => Promise<ErrorCode> {
  const create = coalesceCalls(async () => {
    const [result] = await parts.controller.autoCreateTopics([topic])
    return (result?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR) as ErrorCode
  })
  return whileControllerKnown<ErrorCode>(parts, create, ErrorCode.COORDINATOR_NOT_AVAILABLE)
}

/**
 * Wraps `call` so that only one runs at a time; callers that arrive meanwhile share the next one. Thousands may call at
 * once while there is no controller.
 */
export function coalesceCalls<T>(call: () => Promise<T>): () => Promise<T> {
  let current: Promise<unknown> = Promise.resolve()
  let next: Promise<T> | undefined
  const begin = (): Promise<T> => {
    next = undefined
    const round = call()
    current = round
    return round
  }
  // A failed call rejects only its own callers, and does not affect the next one.
  return () => (next ??= current.then(begin, begin))
}
