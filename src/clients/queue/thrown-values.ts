// Reads what a handler or a listener has thrown. That can be any value, including a revoked proxy or an Error whose
// getters throw. Nothing here throws, because that would stop the worker with the job still locked.

import { inspect, types } from 'node:util'
import { JOB_ERROR_BYTES_MAX } from '#foundation/base/features/queue-terms.ts'
import { UnrecoverableError } from './errors.ts'

const UNREADABLE = "a value that can't be read"

function readOr<T>(fallback: T, read: () => T): T {
  try {
    return read()
  } catch {
    return fallback
  }
}

const isError = (value: unknown): value is Error =>
  types.isNativeError(value) || readOr(false, () => value instanceof Error)
const textOf = (value: unknown): string =>
  typeof value === 'string' ? value : readOr(UNREADABLE, () => inspect(value))

/** An Error whose `message` and `name` can be read. It is the value itself if possible, and else has it as its cause. */
export function errorOf(thrown: unknown): Error {
  if (!isError(thrown)) return new Error(textOf(thrown), { cause: thrown })
  return readOr(undefined, () => [thrown.message, thrown.name])
    ? thrown
    : new Error(messageOf(thrown), { cause: thrown })
}

export const messageOf = (error: Error): string => readOr(UNREADABLE, () => textOf(error.message || error.name))

/** It also goes by the name, because the error may come from another copy of this library. */
export const isUnrecoverable = (error: Error): boolean =>
  readOr(false, () => error instanceof UnrecoverableError || error.name === 'UnrecoverableError')

/** The error text for a dead letter. It includes the cause, because every failed `fetch` has the same message. */
export function storedErrorOf(error: Error): string {
  const text = messageOf(error)
  const cause = readOr(undefined, () => error.cause)
  const reason = isError(cause) ? readOr('', () => textOf(cause.message)).slice(0, JOB_ERROR_BYTES_MAX) : ''
  const start = text.slice(0, JOB_ERROR_BYTES_MAX)
  return (start.includes(reason) ? start : `${start}: ${reason}`).slice(0, JOB_ERROR_BYTES_MAX).toWellFormed()
}
