// Asks the user a yes/no question at the terminal. A terminal does not prove that a person is there: scripts have one
// under `docker run -t` and `ssh -tt`. So a question can have a time limit (decision 0191).

import type { Timers } from '#foundation/env/env.ts'
import { NodeTimers } from '#foundation/env/node/node-clock.ts'
import { type TerminalJob, terminalJob } from '#foundation/env/node/processes/terminal-job.ts'
import { isTerminal, type PromptStreams, readTypedInput } from './typed-input.ts'

/** With `stops`, a question that nobody answers in time counts as a no. */
export type IfUnanswered = 'stops'

/** Any answer other than y or yes means no. Without `ifUnanswered`, it waits until the input ends, which means no. */
export type YesNoPrompt = (question: string, ifUnanswered?: IfUnanswered) => Promise<boolean>

/**
 * By how the command was started. `own`: a person typed it. `shared`: a script runs it. A `background` job can't read
 * the terminal, so it does not wait.
 */
const WAIT_SECONDS = { own: 120, shared: 10 } as const

/** Returns undefined if standard input or standard error is not a terminal. */
export function createYesNoPrompt(
  streams: PromptStreams = process,
  timers: Timers = new NodeTimers(),
  findJob: () => TerminalJob = terminalJob,
): YesNoPrompt | undefined {
  if (!isTerminal(streams)) return undefined
  const { stderr } = streams
  return async (question, ifUnanswered) => {
    if (ifUnanswered === undefined) return (await readAnswer(streams, question)) ?? false
    const job = findJob()
    if (job !== 'background') {
      const reading = new AbortController()
      const timer = timers.after(WAIT_SECONDS[job] * 1000, () => reading.abort())
      stderr.write(`Without an answer in ${WAIT_SECONDS[job]} seconds, the command stops.\n`)
      const answer = await readAnswer(streams, question, reading.signal).finally(() => timer.cancel())
      if (answer !== undefined) return answer
    }
    stderr.write('\nnobody answered, so the command stops; --yes confirms without a question\n')
    return false
  }
}

/** Returns undefined if nothing was entered. */
async function readAnswer(
  streams: PromptStreams,
  question: string,
  signal?: AbortSignal,
): Promise<boolean | undefined> {
  streams.stderr.write(question)
  let answer = ''
  const take = (chunk: Uint8Array) => {
    answer += String(chunk)
    return answer.includes('\n') ? 'entered' : undefined
  }
  await readTypedInput(streams.stdin, take, signal)
  return answer === '' ? undefined : /^\s*y(es)?\s*$/i.test(answer)
}
