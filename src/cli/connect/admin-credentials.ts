// How commands authenticate to the HTTP API: with the nodes' bearer token, or with the truststore, certificate, user and password
// that `--command-config` also sets for the Kafka protocol.

import { type Address, parseAddresses } from '../../base/parse-options.ts'
import { Failure, usageError } from '../../base/failure.ts'
import { hostPort, isLoopback } from '../../base/hosts.ts'
import type { PasswordLogin } from '../../client/login.ts'
import { COMMAND_CONFIG_ENV_VAR, TOKEN_FILE_ENV_VAR } from './access-variables.ts'
import type { AdminConnectionOptions, AdminCliContext } from './admin-client.ts'
import type { CommandConfig } from './command-config.ts'
import type { HttpRequestCredentials } from './http-route.ts'
import { absolutePath } from '../paths.ts'
import { HTTP_TOKEN_SECRET_KIND, readSecret } from '../options/secret.ts'

type Scheme = 'http' | 'https'

interface HttpAddresses {
  readonly addresses: readonly Address[]
  /** Undefined if the addresses have no scheme. */
  readonly scheme: Scheme | undefined
}

/** Parses comma-separated addresses, each either `host:port` or an http(s) URL. `place` names the option in errors. */
export function parseHttpAddresses(text: string, place: string): HttpAddresses {
  const schemes = new Set<Scheme | undefined>()
  const bare = text.split(',').map((part) => {
    const [, scheme, address = ''] = /^\s*(?:(https?):\/\/)?(.*?)\/?\s*$/i.exec(part) ?? []
    schemes.add(scheme?.toLowerCase() as Scheme | undefined)
    return address
  })
  if (schemes.size > 1) throw usageError(`${place}: all addresses must have the same scheme`)
  return { addresses: parseAddresses(bare.join(), place), scheme: [...schemes][0] }
}

export async function resolveHttpCredentials(
  world: AdminCliContext,
  access: AdminConnectionOptions,
  { scheme, config }: Pick<HttpAddresses, 'scheme'> & { readonly config: CommandConfig | undefined },
): Promise<HttpRequestCredentials> {
  const { tls: trust, login: sasl } = config?.connection ?? {}
  // Ignore an OAUTHBEARER login, because its token is meant for the Kafka listener and not for the HTTP API.
  const login = sasl?.mechanism === 'OAUTHBEARER' ? undefined : sasl
  const encrypts = scheme === undefined ? trust !== undefined : scheme === 'https'
  const tls = encrypts ? { tls: trust ?? {} } : {}
  const guard =
    (what: string) =>
    ({ host, port }: Address): void => {
      // An explicit http:// opts in to plaintext.
      if (encrypts || scheme === 'http' || isLoopback(host)) return
      const at = hostPort({ host, port })
      throw new Failure(
        `${what} would be sent unencrypted to ${at}; ` +
          `enable TLS on that port (docs/operations/security.md), or use http://${at} to allow it`,
      )
    }
  const open = { ...tls, check: () => undefined, checkSecrets: guard('user credentials') }
  // Credentials from an explicit --command-config take precedence over a token file named in the environment.
  const isToldLogin = login !== undefined && access.commandConfig !== undefined
  const path = access.tokenFile ?? (isToldLogin ? '' : world.environment[TOKEN_FILE_ENV_VAR])
  if (path !== undefined && path !== '') {
    const absolute = (one: string): string => absolutePath(one, world)
    const token = await readSecret(path, HTTP_TOKEN_SECRET_KIND, { ...world, absolute })
    return { ...open, headers: { authorization: `Bearer ${token}` } }
  }
  if (login === undefined) return { ...open, headers: {} }
  return { ...open, headers: { authorization: basic(login) }, check: guard('the password') }
}

const basic = ({ user, password }: PasswordLogin): string =>
  `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`

export const LOGIN_HINT =
  'the HTTP API requires authentication; give a token with --token-file, or sasl.username and ' +
  `sasl.password with --command-config ($${COMMAND_CONFIG_ENV_VAR})`
