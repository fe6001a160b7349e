// The error that a CLI command throws for an expected failure. Its message is for the user and says what to do. Any
// other error that reaches the top level is a bug and is printed with its stack trace.

import { withoutSecrets } from './text/redaction.ts'

/** 1 if the operation failed, 2 for a usage error, 3 if a key was looked up and has no record. */
export type ExitCode = 1 | 2 | 3

export class Failure extends Error {
  override readonly name = 'Failure'
  readonly exitCode: ExitCode
  constructor(message: string, options: { readonly exitCode?: ExitCode; readonly cause?: unknown } = {}) {
    // Redact the message, because it may quote user input such as a URL with credentials.
    super(withoutSecrets(message), options.cause === undefined ? undefined : { cause: options.cause })
    this.exitCode = options.exitCode ?? 1
  }
}

/** Creates a usage error, for an invalid option, argument, environment variable or config file line. */
export function usageError(message: string): Failure {
  return new Failure(message, { exitCode: 2 })
}
