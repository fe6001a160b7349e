// Asks the user a yes/no question at the terminal.

import { isTerminal, type PromptStreams, readTypedInput } from './typed-input.ts'

/** Returns undefined if standard input or standard error is not a terminal. Any answer other than y or yes means no. */
export function createYesNoPrompt(
  streams: PromptStreams = process,
): ((question: string) => Promise<boolean>) | undefined {
  if (!isTerminal(streams)) return undefined
  return async (question) => {
    streams.stderr.write(question)
    let answer = ''
    await readTypedInput(streams.stdin, (chunk) => {
      answer += String(chunk)
      return answer.includes('\n') ? 'entered' : undefined
    })
    return /^\s*y(es)?\s*$/i.test(answer)
  }
}
