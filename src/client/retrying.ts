// Trying again what failed for a passing reason, within a time.

import type { ErrorName } from '../protocol/error-codes.ts'
import { Backoff } from './client-env.ts'
import { isTransient, KafkaError, RequestError } from './client-error.ts'
import type { Cluster } from './cluster.ts'

export interface RetryLimits {
  /** For how long attempts may fail without progress. */
  readonly timeoutMs: number
  /** False for what must not be done twice: it is not tried again once it may have been done. */
  readonly repeatable?: boolean
  /** An error that is no passing one here, though it may be elsewhere. */
  readonly final?: ErrorName
  /** The pause after the first failure; each further one is twice as long. Default: 50 ms. */
  readonly firstBackoffMs?: number
  /** Asked after each pause; true ends the retries with the last failure. */
  readonly isCancelled?: () => boolean
}

/**
 * Calls `attempt` until it succeeds, fails for good, or the time is over; then throws the last failure. An attempt that completes a part of
 * the work for good calls `progressed`, which starts the time again.
 */
export async function retrying<T>(
  cluster: Cluster,
  limits: RetryLimits,
  attempt: (progressed: () => void) => Promise<T>,
): Promise<T> {
  const { env } = cluster
  let sinceMs = env.clock.monotonicMs()
  const progressed = (): void => void (sinceMs = env.clock.monotonicMs())
  const backoff = new Backoff(env, { firstMs: limits.firstBackoffMs ?? 50, maxMs: 1000 })
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await attempt(progressed)
    } catch (error) {
      const done = error instanceof RequestError && error.mayBeDone && limits.repeatable === false
      const final = error instanceof KafkaError && error.error === limits.final
      if (done || final || !isTransient(error)) throw error
      // However long the first attempt worked, a passing failure at its end is retried.
      if (isFirst && !isSilence(error)) progressed()
      if (env.clock.monotonicMs() - sinceMs >= limits.timeoutMs) throw error
      await backoff.wait()
      if (limits.isCancelled?.() === true) throw error
    }
  }
}

/** Whether the attempt may have spent its time waiting in vain. */
function isSilence(error: unknown): boolean {
  if (error instanceof KafkaError) return error.error === 'REQUEST_TIMED_OUT'
  return error instanceof RequestError && error.fault !== 'lost'
}
