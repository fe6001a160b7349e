// How the commands let themselves in over HTTP: with the token of the nodes, or as `--command-config` says it for Kafka's protocol, too:
// whom to trust, a certificate, a user and a password.

import { type Address, parseAddresses, positive } from '../../base/given-values.ts'
import { Failure, usage } from '../../base/failure.ts'
import { hostPort, isLoopback } from '../../base/hosts.ts'
import type { PasswordLogin } from '../../client/login.ts'
import type { HttpCall } from '../../env/node/http-client.ts'
import { COMMAND_CONFIG_ENVIRONMENT, HTTP_ENVIRONMENT, TOKEN_ENVIRONMENT } from './access-variables.ts'
import type { AdminAccess, AdminWorld } from './admin-client.ts'
import { commandConfigOf } from './cluster-access.ts'
import { truststoreHint } from './cluster-errors.ts'
import { type CommandConfig, HTTP_PROPERTY } from './command-config.ts'
import { absolutePath } from '../paths.ts'
import { HTTP_TOKEN, readSecret } from '../options/secret.ts'

/** Where a development cluster of three answers. */
export const DEFAULT_HTTP = '127.0.0.1:6092,127.0.0.1:6093,127.0.0.1:6094'
export const TIMEOUT_DEFAULT_S = 10

export interface HttpTarget {
  readonly addresses: readonly Address[]
  readonly entry: Entry
  readonly timeoutMs: number
}

/** The nodes and credentials that the options, the environment and the command config name. */
export async function httpTarget(world: AdminWorld, access: AdminAccess): Promise<HttpTarget> {
  const timeoutMs = positive(access.timeout ?? `${TIMEOUT_DEFAULT_S}`, '--timeout') * 1000
  const config = await commandConfigOf(world, access)
  const fromEnvironment = world.environment[HTTP_ENVIRONMENT]
  const elsewhere = fromEnvironment === undefined ? HTTP_PROPERTY : HTTP_ENVIRONMENT
  const { addresses, scheme } = httpAddresses(
    access.http ?? fromEnvironment ?? config?.http ?? DEFAULT_HTTP,
    access.http === undefined ? elsewhere : '--http',
  )
  const entry = await entryOf(world, access, { scheme, config })
  return { timeoutMs, addresses, entry }
}

type Scheme = 'http' | 'https'

interface HttpAddresses {
  readonly addresses: readonly Address[]
  /** Undefined where they do not say it. */
  readonly scheme: Scheme | undefined
}

/** `host:port,…`, or as browsers show them. */
export function httpAddresses(text: string, place: string): HttpAddresses {
  const schemes = new Set<Scheme | undefined>()
  const bare = text.split(',').map((part) => {
    const [, scheme, address = ''] = /^\s*(?:(https?):\/\/)?(.*?)\/?\s*$/i.exec(part) ?? []
    schemes.add(scheme?.toLowerCase() as Scheme | undefined)
    return address
  })
  if (schemes.size > 1) throw usage(`${place}: all addresses must have the same scheme`)
  return { addresses: parseAddresses(bare.join(), place), scheme: [...schemes][0] }
}

/** What every call to the nodes has. */
export interface Entry extends Pick<HttpCall, 'tls' | 'headers'> {
  /** Fails where it would tell others on the way a password. */
  check(address: Address): void
  /** Fails where others on the way could read secrets in the answer. */
  checkSecrets(address: Address): void
}

export async function entryOf(
  world: AdminWorld,
  access: AdminAccess,
  { scheme, config }: Pick<HttpAddresses, 'scheme'> & { readonly config: CommandConfig | undefined },
): Promise<Entry> {
  const { tls: trust, login: sasl } = config?.connection ?? {}
  // An OAuth token is meant for the Kafka listener.
  const login = sasl?.mechanism === 'OAUTHBEARER' ? undefined : sasl
  const encrypts = scheme === undefined ? trust !== undefined : scheme === 'https'
  const tls = encrypts ? { tls: trust ?? {} } : {}
  const guard =
    (what: string) =>
    ({ host, port }: Address): void => {
      // Who writes http:// wants it so.
      if (encrypts || scheme === 'http' || isLoopback(host)) return
      const at = hostPort({ host, port })
      throw new Failure(
        `${what} would be sent unencrypted to ${at}; ` +
          `enable TLS on that port (docs/operations/security.md), or use http://${at} to allow it`,
      )
    }
  const open = { ...tls, check: () => undefined, checkSecrets: guard('user credentials') }
  // A login that is given with the command counts before a token that the environment names.
  const isToldLogin = login !== undefined && access.commandConfig !== undefined
  const path = access.tokenFile ?? (isToldLogin ? '' : world.environment[TOKEN_ENVIRONMENT])
  if (path !== undefined && path !== '') {
    const absolute = (one: string): string => absolutePath(one, world)
    const token = await readSecret(path, HTTP_TOKEN, { ...world, absolute })
    return { ...open, headers: { authorization: `Bearer ${token}` } }
  }
  if (login === undefined) return { ...open, headers: {} }
  return { ...open, headers: { authorization: basic(login) }, check: guard('the password') }
}

const basic = ({ user, password }: PasswordLogin): string =>
  `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`

export const LOGIN_HINT =
  'the HTTP API requires authentication; give a token with --token-file, or sasl.username and ' +
  `sasl.password with --command-config ($${COMMAND_CONFIG_ENVIRONMENT})`

/** What it may be where a connection came to nothing. */
export function encryptionHint(message: string, truststore = truststoreHint()): string {
  if (/wrong version|packet length|EPROTO/i.test(message)) {
    return ' (does that port use TLS? If not, use http://host:port)'
  }
  return /certificate|self.signed|issuer/i.test(message) ? truststore : ''
}
