// The client's retry policy: which errors of a Kafka request are retried, and how soon.

import { narrowJitter, retry, type RetryLoop } from '../env/retry.ts'
import type { ErrorName } from '../protocol/error-codes.ts'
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
  /** Ends the retries with the last failure. */
  readonly signal?: AbortSignal
}

/**
 * Calls `attempt` until it succeeds, fails for good, or the time is over; then throws the last failure. An attempt that completes a part of
 * the work for good calls `progressed`, which starts the time again.
 */
export function retrying<T>(
  cluster: Cluster,
  limits: RetryLimits,
  attempt: (progressed: () => void) => Promise<T>,
): Promise<T> {
  const { env } = cluster
  const delay = { firstMs: limits.firstBackoffMs ?? 50, maxMs: 1000, jitter: narrowJitter(env.random) }
  const isRetriable = (error: unknown, loop: RetryLoop): boolean => {
    const done = error instanceof RequestError && error.mayBeDone && limits.repeatable === false
    const final = error instanceof KafkaError && error.error === limits.final
    if (done || final || !isTransient(error)) return false
    // However long the first attempt worked, a transient failure at its end is retried.
    if (loop.attempt === 1 && !isSilence(error)) loop.deadline.restart()
    return true
  }
  return retry(env, { ...limits, delay, isRetriable }, ({ deadline }) => attempt(() => deadline.restart()))
}

/** Whether the attempt may have spent its time waiting in vain. */
function isSilence(error: unknown): boolean {
  if (error instanceof KafkaError) return error.error === 'REQUEST_TIMED_OUT'
  return error instanceof RequestError && error.fault !== 'lost'
}
