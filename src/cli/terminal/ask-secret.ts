// A password from the person at the terminal, which does not show it.

import { Failure } from '../../base/failure.ts'

const [CTRL_C, CTRL_D, ESCAPE] = ['\u0003', '\u0004', '\u001b']

/** Undefined where standard input or standard error is no terminal. */
export function terminalAskSecret(): ((question: string) => Promise<string>) | undefined {
  const { stdin, stderr } = process
  if (!stdin.isTTY || !stderr.isTTY) return undefined
  return async (question) => {
    stderr.write(question)
    stdin.setRawMode(true)
    try {
      return await new Promise<string>((resolve, reject) => {
        const line = new SecretLine()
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

/** What was typed so far, where the terminal itself edits nothing. */
export class SecretLine {
  readonly #decoder = new TextDecoder()
  #text = ''

  get text(): string {
    return this.#text
  }

  /** Undefined: there is more to come. */
  take(chunk: Uint8Array): 'entered' | 'stopped' | undefined {
    const typed = this.#decoder.decode(chunk, { stream: true })
    // An arrow or another key without a character.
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
