// Asks the user a yes/no question at the terminal.

/** Returns undefined if standard input or standard error is not a terminal. Any answer other than y or yes means no. */
export function createYesNoPrompt(): ((question: string) => Promise<boolean>) | undefined {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return undefined
  return async (question) => {
    process.stderr.write(question)
    let answer = ''
    for await (const chunk of process.stdin) {
      answer += String(chunk)
      if (answer.includes('\n')) break
    }
    return /^\s*y(es)?\s*$/i.test(answer)
  }
}
