// The text of a caught value, which need not be an Error.

export function messageOfError(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

/** For logging an unexpected error. Falls back to the message if there is no stack trace. */
export function stackOfError(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}
