// Reads the answer to one prompt, and leaves standard input usable for the next.

export interface PromptStreams {
  readonly stdin: NodeJS.ReadableStream & { readonly isTTY?: boolean; setRawMode(isRaw: boolean): unknown }
  readonly stderr: { readonly isTTY?: boolean; write(text: string): unknown }
}

/** Asks standard error first, because Node creates the stream of standard input only when it is read. */
export const isTerminal = (streams: PromptStreams): boolean =>
  streams.stderr.isTTY === true && streams.stdin.isTTY === true

/**
 * Passes the input to `take` until that returns a result. Returns undefined if the input ends or `signal` aborts first.
 */
export function readTypedInput<T>(
  stdin: NodeJS.ReadableStream,
  take: (chunk: Uint8Array) => T | undefined,
  signal?: AbortSignal,
): Promise<T | undefined> {
  if (!stdin.readable) return Promise.resolve(undefined)
  return new Promise((resolve, reject) => {
    const finish = (result?: T): void => {
      // A stream that is not paused keeps the process alive.
      stdin.off('data', onData).off('end', finish).off('error', reject).pause()
      signal?.removeEventListener('abort', onAbort)
      resolve(result)
    }
    const onAbort = (): void => finish()
    signal?.addEventListener('abort', onAbort)
    const onData = (chunk: Uint8Array): void => {
      const result = take(chunk)
      if (result !== undefined) finish(result)
    }
    // A listener alone does not resume a stream that an earlier prompt has paused.
    stdin.on('data', onData).on('end', finish).on('error', reject).resume()
  })
}
