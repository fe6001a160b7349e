// Prompts for a password at the terminal without echoing it.

import { Failure } from '../../base/failure.ts'

const [CTRL_C, CTRL_D, ESCAPE] = ['\u0003', '\u0004', '\u001b']

/** Returns undefined if standard input or standard error is not a terminal. */
export function createPasswordPrompt(): ((question: string) => Promise<string>) | undefined {
  const { stdin, stderr } = process
  if (!stdin.isTTY || !stderr.isTTY) return undefined
  return async (question) => {
    stderr.write(question)
    stdin.setRawMode(true)
    try {
      return await new Promise<string>((resolve, reject) => {
        const line = new TypedPasswordBuffer()
        const take = (chunk: Uint8Array): void => {
          const ended = line.take(chunk)
          if (ended === undefined) return
          stdin.off('data', take)
          if (ended === 'entered') resolve(line.text)
          else reject(new Failure('stopped; nothing was changed'))
        }
        stdin.on('data', take)
      })
    } finally {
      stdin.setRawMode(false)
      stdin.pause()
      stderr.write('\n')
    }
  }
}

/** Accumulates the typed password and handles backspace, because a terminal in raw mode does no line editing. */
export class TypedPasswordBuffer {
  readonly #decoder = new TextDecoder()
  #text = ''

  get text(): string {
    return this.#text
  }

  /** Returns how the input ended, or undefined if it has not ended yet. */
  take(chunk: Uint8Array): 'entered' | 'stopped' | undefined {
    const typed = this.#decoder.decode(chunk, { stream: true })
    // Ignore escape sequences, such as arrow keys.
    if (typed.startsWith(ESCAPE)) return undefined
    for (const character of typed) {
      if (character === '\r' || character === '\n') return 'entered'
      if (character === CTRL_C || character === CTRL_D) return 'stopped'
      if (character === '\u007f' || character === '\b') {
        this.#text = [...this.#text].slice(0, -1).join('')
      } else {
        this.#text += character
      }
    }
    return undefined
  }
}
