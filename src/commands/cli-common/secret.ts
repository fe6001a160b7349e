// Reads secrets from files, with errors that say how to fix a missing or unreadable file.

import { DiskError } from '#foundation/env/disk.ts'
import { quoteShellWord } from '#foundation/base/text/shell-words.ts'
import { Failure } from '#foundation/base/failure.ts'

/** Reads a secret file and reports whether it is world-readable. Throws DiskError. */
export type SecretReader = (path: string) => Promise<{ readonly text: string; readonly worldReadable: boolean }>

export interface SecretFileContext {
  readonly readSecret: SecretReader
  /** Prints a message for the user at the terminal. */
  readonly say: (text: string) => void
  readonly absolute: (path: string) => string
  /** The absolute path of the node's config file, if there is one. */
  readonly configPath?: string | undefined
  /** Default: a warning. */
  readonly ifWorldReadable?: 'refuse' | 'accept'
}

export interface SecretKind {
  readonly name: string
  /** Advice on what to do with a newly created secret, such as "copy it to every node". */
  readonly where: string
  /** A shell command that prints a new secret. Absent if random characters suffice. */
  readonly content?: string
  /** Set if a new secret would be useless, to what the user should do instead. */
  readonly instead?: string
}

export const CLUSTER_SECRET_KIND: SecretKind = { name: 'cluster secret', where: 'copy it to every node' }

export const HTTP_TOKEN_SECRET_KIND: SecretKind = {
  name: 'HTTP token',
  where: 'give it to every node and to the callers of the HTTP API',
}

export const USER_PASSWORD_SECRET_KIND: SecretKind = { name: 'password', where: 'give it to that user' }

export const BACKUP_KEY_SECRET_KIND: SecretKind = {
  name: 'backup key',
  where: 'keep a copy apart from both the cluster and the backup',
}

export const EXISTING_BACKUP_KEY_SECRET_KIND: SecretKind = {
  ...BACKUP_KEY_SECRET_KIND,
  instead: 'give the key with which the backup was made',
}

const FIRST_USER: SecretKind = {
  name: 'first user',
  where: 'give the password to the administrator of the cluster',
  content: 'echo "admin:$(head -c 24 /dev/urandom | base64)"',
}

const making = (path: string, { content = 'head -c 32 /dev/urandom | base64' }: SecretKind) =>
  `(umask 077; ${content} > ${quoteShellWord(path)})`

/** Throws `Failure` or prints a warning, as the context says. `name` says what the file holds. */
export function reportWorldReadable(path: string, name: string, context: SecretFileContext): void {
  const text = `every user of this machine can read the ${name}; chmod 600 ${quoteShellWord(path)}`
  if (context.ifWorldReadable === 'refuse') throw new Failure(text)
  if (context.ifWorldReadable === undefined) context.say(`warning: ${text}`)
}

/** Returns the trimmed secret. Throws `Failure` if the file is unreadable or empty, and like `reportWorldReadable`. */
export async function readSecret(file: string, kind: SecretKind, context: SecretFileContext): Promise<string> {
  const path = context.absolute(file)
  const { text, worldReadable } = await context.readSecret(path).catch(async (error: unknown) => {
    if (!(error instanceof DiskError)) throw error
    const misplaced = error.code === 'ENOENT' ? await misplacedText(path, kind, context) : undefined
    throw new Failure(misplaced ?? unreadable(error, path, kind), { cause: error })
  })
  if (worldReadable) reportWorldReadable(path, kind.name, context)
  const secret = text.trim()
  if (secret !== '') return secret
  throw new Failure(`the ${kind.name} file ${path} is empty; ${kind.instead ?? `make one with: ${making(path, kind)}`}`)
}

export async function secretFromInput(input: AsyncIterable<Uint8Array>): Promise<string> {
  const chunks: Uint8Array[] = []
  for await (const chunk of input) chunks.push(chunk)
  return Buffer.concat(chunks).toString().trim()
}

/** Reads `name:password` from a file. Throws like `readSecret`. */
export async function readInitialUserCredentials(
  file: string,
  context: SecretFileContext,
): Promise<{ readonly name: string; readonly password: string }> {
  const text = await readSecret(file, FIRST_USER, context)
  const at = text.indexOf(':')
  const [name, password] = [text.slice(0, at), text.slice(at + 1)]
  if (at > 0 && password !== '' && !text.includes('\n')) return { name, password }
  throw new Failure(`${context.absolute(file)} must contain one line, name:password`)
}

/**
 * `chronik secure init` writes a directory with the config and the secrets for each node, to be installed at the path
 * `--target`. This recognizes such a directory at another path. A new secret would differ from the other nodes'.
 */
async function misplacedText(
  path: string,
  { name }: SecretKind,
  context: SecretFileContext,
): Promise<string | undefined> {
  if (context.configPath === undefined) return undefined
  const [actual, expected] = [directoryOf(context.configPath), directoryOf(path)]
  try {
    await context.readSecret(actual + path.slice(expected.length))
  } catch (error) {
    if (error instanceof DiskError) return undefined
    throw error
  }
  return (
    `there is no ${name} file ${path}, but there is one beside the config file; ` +
    `copy the files of ${actual || '/'} to ${expected || '/'}, or correct the paths in ${context.configPath}`
  )
}

const directoryOf = (path: string): string => path.slice(0, path.lastIndexOf('/'))

function unreadable(error: DiskError, path: string, kind: SecretKind): string {
  const { name, where } = kind
  switch (error.code) {
    case 'ENOENT':
      return `there is no ${name} file ${path}; ${kind.instead ?? `make one with: ${making(path, kind)}, and ${where}`}`
    case 'EACCES':
      return `this user may not read the ${name} file ${path}; change its owner or mode`
    default:
      return `can't read the ${name} file: ${error.message}`
  }
}
