// The errors of `chronik/queue`, and the translation of the client's errors into them.

import { messageOfError } from '#foundation/base/error-text.ts'
import {
  ClientError,
  CLOSED_BY_BROKER,
  isTransient,
  KafkaError,
  KERBEROS_FAILED,
  RequestError,
} from '#clients/client/client-error.ts'
import type { BootstrapOptions } from '#clients/client/cluster.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'

/** Thrown by a handler, it makes the job a dead letter without further attempts. */
export class UnrecoverableError extends Error {
  override name = 'UnrecoverableError'
}

export type QueueErrorCode =
  /** Authentication failed, or an ACL is missing. */
  | 'unauthorized'
  /** The cluster lacks the feature. */
  | 'unsupported'
  /** The cluster refused the request, which had no effect. */
  | 'refused'
  /** The cluster did not respond in time, and the request had no effect. */
  | 'unavailable'
  /** The request may have taken effect. Adding the job again may run it twice, unless it is deduplicated. */
  | 'unknown-outcome'
  /** The job's lock is gone, so it may run again. */
  | 'lock-lost'
  /** `Queue.cancel`, or an operator, has cancelled the job. It does not run again. */
  | 'cancelled'
  /** The job that `waitUntilFinished` waited for has failed. The message is its `failedReason`. */
  | 'job-failed'
  /** The queue has no job with that id, or no outcome of it. */
  | 'not-found'
  /** The job ran longer than its timeout, or `waitUntilFinished` waited longer than its `ttl`. */
  | 'timed-out'
  | 'buffer-full'
  | 'closed'

export class QueueError extends Error {
  override readonly name = 'QueueError'
  readonly code: QueueErrorCode
  constructor(code: QueueErrorCode, message: string, options?: { readonly cause?: unknown }) {
    super(message, options)
    this.code = code
  }
}

export function isMissingAcl(error: unknown): boolean {
  if (error instanceof QueueError) return isMissingAcl(error.cause)
  const name = error instanceof KafkaError || error instanceof ProduceError ? error.error : undefined
  return name?.endsWith('_AUTHORIZATION_FAILED') === true
}

/**
 * `acls` names what the failed operation needs, such as `Write on topic emails`. It is shown if authorization failed.
 */
export function toQueueError(error: unknown, acls?: string): QueueError {
  if (error instanceof QueueError) return error
  const hint = acls !== undefined && isMissingAcl(error) ? `; this client needs the ACL ${acls}` : ''
  return new QueueError(codeOf(error), `${messageOfError(error).replace(/\.$/, '')}${hint}`, { cause: error })
}

/** For a failed set-up: names the security options that the listener may require. */
export function withSecurityHint(
  error: QueueError,
  { tls, login }: Pick<BootstrapOptions, 'tls' | 'login'>,
): QueueError {
  const missing = [...(tls === undefined ? ['tls'] : []), ...(login === undefined ? ['sasl'] : [])]
  if (missing.length === 0 || !error.message.endsWith(CLOSED_BY_BROKER)) return error
  const message = `${error.message}; the listener may require the option ${missing.join(' or ')}`
  return new QueueError(error.code, message, { cause: error.cause })
}

/** Settles as `work` does, but with a QueueError that names `acls` if authorization fails. */
export function needingAcls<T>(acls: string, work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    throw toQueueError(error, acls)
  })
}

const isFailedLogin = (error: unknown): boolean =>
  (error instanceof RequestError || error instanceof ProduceError) && error.message.includes(KERBEROS_FAILED)

function codeOf(error: unknown): QueueErrorCode {
  if (error instanceof ProduceError && error.outcome === 'unknown') return 'unknown-outcome'
  if (isMissingAcl(error) || isFailedLogin(error)) return 'unauthorized'
  if (error instanceof ProduceError) {
    return error.error === undefined || error.error === 'REQUEST_TIMED_OUT' ? 'unavailable' : 'refused'
  }
  if (error instanceof ClientError && error.code === 'refused') return 'unauthorized'
  if (error instanceof ClientError && error.code === 'closed') return 'closed'
  if (isTransient(error)) return 'unavailable'
  const isUnsupported = error instanceof KafkaError && error.error === 'UNSUPPORTED_VERSION'
  return isUnsupported || error instanceof RequestError ? 'unsupported' : 'refused'
}
