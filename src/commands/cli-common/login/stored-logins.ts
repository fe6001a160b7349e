// The file in which `chronik login` keeps its tokens. Each login belongs to the addresses that it was made for. A
// cluster's fingerprint identifies it without revealing its id.

import { Failure } from '#foundation/base/failure.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import type { TokenSource } from '#clients/client/oauth-tokens.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { lockFile } from '#foundation/env/node/disk/disk-lock.ts'
import { makePrivateDirectoryFor, readPrivateFile, writePrivateFile } from '#foundation/env/node/files/private-file.ts'
import { NodeClock, NodeTimers } from '#foundation/env/node/node-clock.ts'
import { retry } from '#foundation/env/retry.ts'
import type { ConnectTls } from '#foundation/env/tls.ts'
import { json } from '#foundation/protocol/json.ts'
import type { CliContext } from '../cli-context.ts'

/** Longer than the holder's two requests to the provider can take. */
const LOCK_TIMEOUT_MS = 30_000
const LOCK_RETRY_MS = 50

const { array, boolean, number, object, oneOf, optional, string } = json

const target = object({
  /** See `loginAddressKey`. Either list may be empty. */
  bootstrap: array(string),
  http: array(string),
  /** Whether the Kafka listener uses TLS. */
  usesTls: boolean,
  /** Whether the user asked for SASL_PLAINTEXT. */
  allowsPlaintext: optional(boolean),
  /** The cluster's CAs in PEM, if the login named any. */
  authorities: optional(string),
  /** The scheme of `http`. Plain `http` is stored only if the user wrote it. */
  httpScheme: optional(oneOf('http', 'https')),
  /** See `clusterFingerprint`. Absent only before the cluster has accepted the login. */
  cluster: optional(string),
})
const provider = object({
  issuer: string,
  clientId: string,
  scopes: optional(string),
  audience: string,
  caFile: optional(string),
  /** Absent: the device flow, if the provider offers it. */
  flow: optional(oneOf('device', 'browser')),
  redirectUrl: optional(string),
})
/** The times are on this machine's wall clock. */
const tokens = object({ access: string, refresh: optional(string), refreshAtMs: number, expiresMs: number })
const login = object({ target, provider, tokens })
const file = object({ version: oneOf(1), logins: array(login) })

export type LoginTarget = json.Infer<typeof target>
export type LoginProvider = json.Infer<typeof provider>
export type LoginTokens = json.Infer<typeof tokens>
export type StoredLogin = json.Infer<typeof login>

export interface ClusterLogin {
  readonly target: LoginTarget
  readonly token: TokenSource
}

export interface LoginContext extends Pick<CliContext, 'environment'> {
  /** Replaces the stored logins, while `chronik login` tries a new one. */
  readonly trialLogin?: ClusterLogin
}

export const loginTlsOf = ({ authorities }: LoginTarget): ConnectTls =>
  authorities === undefined ? {} : { authorities: Buffer.from(authorities) }

export const loginAddressKey = (address: Address): string => hostPort(address).toLowerCase()

/** Undefined if the user has no home directory. */
export function storedLoginsPath({ environment }: LoginContext): string | undefined {
  const { HOME = '', XDG_CONFIG_HOME = '' } = environment
  if (XDG_CONFIG_HOME !== '') return `${XDG_CONFIG_HOME}/chronik/logins.json`
  return HOME === '' ? undefined : `${HOME}/.config/chronik/logins.json`
}

const encode = (logins: readonly StoredLogin[]): string => `${JSON.stringify({ version: 1, logins }, null, 2)}\n`

/** Throws Failure. */
export async function readStoredLogins(path: string): Promise<readonly StoredLogin[]> {
  const text = await readPrivateFile(path).catch((error: unknown) => {
    if (!(error instanceof DiskError)) throw error
    // Services and `sudo -u` often run with another user's home directory, whose logins are not theirs.
    if (error.code === 'EACCES') return undefined
    throw new Failure(`can't read the stored logins: ${error.message}`)
  })
  if (text === undefined) return []
  const content = tryParseJson(text)
  if (file(content) === undefined) return (content as json.Infer<typeof file>).logins
  throw new Failure(`${path} is damaged, or from a later version; delete it, and run "chronik login" again`)
}

/**
 * Runs `change` under the file's lock. Readers need no lock, because `save` replaces the file atomically. Throws
 * Failure.
 */
export async function changeStoredLogins<T>(
  path: string,
  change: (logins: readonly StoredLogin[], save: (logins: readonly StoredLogin[]) => Promise<void>) => Promise<T>,
): Promise<T> {
  const time = { clock: new NodeClock(), timers: new NodeTimers() }
  const isRetriable = (error: unknown): boolean => error instanceof DiskError && error.code === 'LOCKED'
  try {
    await makePrivateDirectoryFor(path)
    const lock = await retry(time, { delay: LOCK_RETRY_MS, timeoutMs: LOCK_TIMEOUT_MS, isRetriable }, async () =>
      lockFile(`${path}.lock`),
    )
    try {
      return await change(await readStoredLogins(path), (logins) => writePrivateFile(path, encode(logins)))
    } finally {
      lock.release()
    }
  } catch (error) {
    throw error instanceof DiskError ? new Failure(`can't change the stored logins: ${error.message}`) : error
  }
}
