// How commands authenticate to the HTTP API: with the nodes' bearer token, with the token of `chronik login`, or with
// the truststore, certificate and SASL credentials that `--command-config` also sets for the Kafka protocol.

import { type Address, parseAddresses } from '#foundation/base/parse-options.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { hostPort, isLoopback } from '#foundation/base/hosts.ts'
import { isPasswordLogin, type PasswordLogin } from '#clients/client/login.ts'
import { COMMAND_CONFIG_ENV_VAR, TOKEN_FILE_ENV_VAR } from './access-variables.ts'
import type { AdminConnectionOptions, AdminCliContext } from './admin-client.ts'
import type { CommandConfig } from './command-config.ts'
import type { HttpRequestCredentials } from './http-route.ts'
import { kerberosHeaderSource } from './kerberos-headers.ts'
import { oauthHeaderSource } from './oauth-headers.ts'
import { type ClusterLogin, loginTlsOf } from '../login/stored-logins.ts'
import { absolutePath } from '../paths.ts'
import { HTTP_TOKEN_SECRET_KIND, readSecret } from '../secret.ts'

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

interface CredentialSources extends Pick<HttpAddresses, 'scheme'> {
  readonly config: CommandConfig | undefined
  /** The login that is valid for the addresses in question. */
  readonly storedLogin?: ClusterLogin | undefined
}

export async function resolveHttpCredentials(
  context: AdminCliContext,
  access: AdminConnectionOptions,
  { scheme, config, storedLogin }: CredentialSources,
): Promise<HttpRequestCredentials> {
  const { tls: trust, login: sasl } = config?.connection ?? {}
  const login = isPasswordLogin(sasl) ? sasl : undefined
  const encrypts = scheme === undefined ? trust !== undefined : scheme === 'https'
  const tls = encrypts
    ? { tls: { ...trust, ...(storedLogin && !config?.authorities && loginTlsOf(storedLogin.target)) } }
    : {}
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
  const open = { ...tls, check: () => undefined, checkSecrets: guard('credentials') }
  // Credentials from an explicit --command-config take precedence over a token file named in the environment.
  const isToldLogin = login !== undefined && access.commandConfig !== undefined
  const path = access.tokenFile ?? (isToldLogin ? '' : context.environment[TOKEN_FILE_ENV_VAR])
  if (path !== undefined && path !== '') {
    const absolute = (file: string): string => absolutePath(file, context)
    const token = await readSecret(path, HTTP_TOKEN_SECRET_KIND, { ...context, absolute })
    return { ...open, headers: { authorization: `Bearer ${token}` }, check: guard('the token') }
  }
  if (login !== undefined) return { ...open, headers: { authorization: basic(login) }, check: guard('the password') }
  if (sasl?.mechanism === 'GSSAPI') {
    return { ...open, headers: {}, kerberosHeaders: kerberosHeaderSource(context, sasl, guard('the Kerberos ticket')) }
  }
  const token = sasl?.mechanism === 'OAUTHBEARER' && config?.storedLogin === undefined ? sasl.token : storedLogin?.token
  if (token !== undefined) {
    const source = {
      token,
      cluster: storedLogin?.target.cluster,
      isFromFile: storedLogin === undefined,
      checkPlaintext: guard('the token'),
    }
    return { ...open, headers: {}, oauthHeaders: oauthHeaderSource(context, source) }
  }
  if (config?.missingLogin !== undefined) throw config.missingLogin
  return { ...open, headers: {} }
}

const basic = ({ user, password }: PasswordLogin): string =>
  `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`

const HOW_TO_LOG_IN =
  'give a token with --token-file, or sasl.username and ' +
  `sasl.password with --command-config ($${COMMAND_CONFIG_ENV_VAR}), or run "chronik login" with the same addresses`

export const LOGIN_HINT = `the HTTP API requires authentication; ${HOW_TO_LOG_IN}`

/** Explains a 401 to a command without credentials. Even an open cluster refuses an anonymous backup its secrets. */
export const anonymousRefusalText = (message: string): string =>
  message.startsWith('secrets require authentication')
    ? `only a backup that logs in gets the users' credentials; ${HOW_TO_LOG_IN}. ` +
      'To leave them out, give --without-credentials instead of --key-file'
    : LOGIN_HINT

/**
 * Explains a 401 to a command that has an OAuth token. The node asks for credentials only if it did not get the token.
 */
export const oauthRefusalText = (message: string): string =>
  message.startsWith('authentication is required')
    ? `${message}; your OAuth token is sent only if the nodes' http.oauth.listener has its issuer and audience`
    : message
