// The client's error types. Each indicates whether the failed request may still have taken effect.

import { OLDEST_RUNNING_LEVEL } from '#foundation/base/format-level.ts'
import { errorMessage, errorName, isRetriable, type ErrorName } from '#foundation/protocol/error-codes.ts'

export type RequestFault =
  /** The request was never written to the connection, so it certainly had no effect. */
  | 'not-sent'
  /** The connection closed before the response arrived. */
  | 'lost'
  /** No response arrived in time. The connection is closed, because responses arrive in order. */
  | 'timed-out'
  /** The broker and this client share no version of the API. The request certainly had no effect. */
  | 'unsupported'
  /** The response could not be decoded. */
  | 'malformed'

/** A request got no valid response. */
export class RequestError extends Error {
  override readonly name = 'RequestError'
  readonly fault: RequestFault
  constructor(fault: RequestFault, message: string, options?: ErrorOptions) {
    super(message, options)
    this.fault = fault
  }
  /** Whether the request may have taken effect on the broker. */
  get mayBeDone(): boolean {
    return this.fault === 'lost' || this.fault === 'timed-out' || this.fault === 'malformed'
  }
}

/**
 * The node reports a feature level that this version cannot work with. It is transient, because a node that is still
 * replaying or migrating its metadata reports such a level too.
 */
export class OlderClusterError extends RequestError {
  constructor(address: string, level: number) {
    super(
      'not-sent',
      `${address}: the cluster is at feature level ${level}, and this version of Chronik needs level ${OLDEST_RUNNING_LEVEL}: ` +
        'if all its nodes run 0.8.0, run "chronik cluster upgrade"; otherwise see docs/operations/upgrade.md#upgrading-an-older-cluster',
    )
  }
}

/** The broker responded with a Kafka error code. */
export class KafkaError extends Error {
  override readonly name = 'KafkaError'
  readonly error: ErrorName
  readonly code: number
  /** Whether the same request may succeed later. */
  readonly retriable: boolean
  /** The message without the name of the error. */
  readonly explanation: string
  /** The broker's own message, or else the one of the error code. */
  readonly reason: string
  /** `detail` is the broker's own error message, if it sent one. */
  constructor(code: number, context: string, detail?: string | null) {
    const reason = detail ?? errorMessage(code)
    super(`${context}: ${errorName(code)}: ${reason}`)
    this.explanation = `${context}: ${reason}`
    this.reason = reason
    this.error = errorName(code)
    this.code = code
    this.retriable = isRetriable(code)
  }
}

/** Throws KafkaError unless `code` is 0. */
export function throwIfError(code: number, context: string, detail?: string | null): void {
  if (code !== 0) throw new KafkaError(code, context, detail)
}

/** `refused` means that authentication or authorization failed, which a retry will not fix. */
type ClientErrorCode = 'closed' | 'timed-out' | 'invalid' | 'buffer-full' | 'refused'

/** An error in the client itself, as when it was closed, got invalid arguments, or could not authenticate. */
export class ClientError extends Error {
  override readonly name = 'ClientError'
  readonly code: ClientErrorCode
  constructor(code: ClientErrorCode, message: string) {
    super(message)
    this.code = code
  }
}

/** Whether the error is an expected request failure rather than a bug, such as a failed assertion. */
export function isRequestFailure(error: unknown): error is KafkaError | RequestError | ClientError {
  return error instanceof KafkaError || error instanceof RequestError || error instanceof ClientError
}

/** Resolves with false if the broker responds with the `expected` error. */
export async function succeedsUnless(expected: ErrorName, request: Promise<unknown>): Promise<boolean> {
  try {
    await request
    return true
  } catch (error) {
    if (error instanceof KafkaError && error.error === expected) return false
    throw error
  }
}

/** Whether a retry, perhaps at another node, may succeed. */
export function isTransient(error: unknown): boolean {
  if (error instanceof KafkaError) return error.retriable
  if (error instanceof RequestError) return error.fault !== 'unsupported'
  return false
}

/**
 * The message of a RequestError. It is also all that a client sees if it lacks the TLS or SASL that a listener
 * requires.
 */
export const CLOSED_BY_BROKER = 'the broker closed the connection'

/**
 * Marks the message of a failed Kerberos login. After its first login, a client retries these, so they reach its caller
 * only as the text of a transient error.
 */
export const KERBEROS_FAILED = 'Kerberos: '

/** Marks the message instead if the KDC or the broker is at fault, and not the client's credentials. */
export const KERBEROS_UNAVAILABLE = 'Kerberos is unavailable: '
