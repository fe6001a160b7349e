// What a running backup can't read at the moment. Everything else is still backed up.

export interface BackupProblem {
  /** For a person: it names the partition, topic or group. */
  readonly text: string
  /** Waiting is not expected to help, so a single run does not wait for it. */
  readonly isLasting: boolean
}

const LINES_MAX = 20

/** A line each; very many are counted. */
export function problemLines(problems: readonly BackupProblem[]): string[] {
  const texts = [...new Set(problems.map(({ text }) => text))]
  const more = texts.length - LINES_MAX
  return [...texts.slice(0, LINES_MAX), ...(more > 0 ? [`and ${more} more`] : [])]
}

/** Everything else was backed up. */
export class BackupIncomplete extends Error {
  override readonly name = 'BackupIncomplete'
  constructor(problems: readonly BackupProblem[]) {
    super(['the backup is incomplete:', ...problemLines(problems)].join('\n'))
  }
}
