// Describes the data that a running backup currently can't read. Everything else is still backed up.

export interface BackupProblem {
  /** A human-readable message that names the partition, topic or group. */
  readonly text: string
  /** True if retrying is not expected to help, so a one-shot run does not wait for the problem to clear. */
  readonly isLasting: boolean
}

export const LACKS_KEY: BackupProblem = {
  text:
    'the cluster has SCRAM users, whose credentials are backed up only with a key. Create one with ' +
    '"(umask 077; head -c 32 /dev/urandom | base64 > backup.key)", keep a copy of it, and give --key-file backup.key. ' +
    'To create the users again after a restore instead, give --without-credentials',
  isLasting: true,
}

const LINES_MAX = 20

/** Formats one line per problem. Problems beyond `LINES_MAX` are only counted. */
export function problemLines(problems: readonly BackupProblem[]): string[] {
  const texts = [...new Set(problems.map(({ text }) => text))]
  const more = texts.length - LINES_MAX
  return [...texts.slice(0, LINES_MAX), ...(more > 0 ? [`and ${more} more`] : [])]
}

/** Thrown when a one-shot run could not read some data. Everything else was backed up. */
export class BackupIncomplete extends Error {
  override readonly name = 'BackupIncomplete'
  constructor(problems: readonly BackupProblem[]) {
    super(['the backup is incomplete:', ...problemLines(problems)].join('\n'))
  }
}
