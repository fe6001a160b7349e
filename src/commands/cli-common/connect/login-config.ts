// Parses the SASL credentials of a client properties file, in the Java client's form (`sasl.jaas.config`) or
// librdkafka's (`sasl.username`).

import { type PasswordLogin, LOGIN_MECHANISMS } from '#clients/client/login.ts'
import { parseJaas } from '#foundation/base/config/security/jaas.ts'
import { isKerberosJaas, KERBEROS_CONFIGS } from '#foundation/base/config/security/kerberos-configs.ts'
import { usageError } from '#foundation/base/failure.ts'

/** The property names accepted for each OAUTHBEARER setting. */
export const OAUTH_PROPERTIES = {
  url: ['sasl.oauthbearer.token.endpoint.url'],
  clientId: ['sasl.oauthbearer.client.credentials.client.id', 'sasl.oauthbearer.client.id'],
  clientSecret: ['sasl.oauthbearer.client.credentials.client.secret', 'sasl.oauthbearer.client.secret'],
  scope: ['sasl.oauthbearer.scope'],
  audience: ['sasl.oauthbearer.audience'],
  extensions: ['sasl.oauthbearer.extensions'],
  urlEncode: ['sasl.oauthbearer.header.urlencode'],
  authorities: ['https.ca.location'],
  classes: ['sasl.login.callback.handler.class', 'sasl.oauthbearer.jwt.retriever.class'],
  /**
   * Properties that are accepted but ignored: the method follows from the URL, and this client does not inspect token
   * claims.
   */
  implied: ['sasl.oauthbearer.method', 'sasl.oauthbearer.scope.claim.name', 'sasl.oauthbearer.sub.claim.name'],
} as const
export type OAuthSetting = keyof typeof OAUTH_PROPERTIES

/** The properties of GSSAPI. librdkafka names the principal and the keytab here, and Java in `sasl.jaas.config`. */
export const KERBEROS_PROPERTIES = {
  serviceName: KERBEROS_CONFIGS.serviceName,
  principal: 'sasl.kerberos.principal',
  keytab: 'sasl.kerberos.keytab',
  configFile: KERBEROS_CONFIGS.configFile,
} as const

/** GSSAPI is Kafka's default, so a file that has Kerberos settings and no password need not name it. */
export function usesKerberos(text: (name: string) => string): boolean {
  if (text('sasl.mechanism') !== '') return text('sasl.mechanism').toUpperCase() === 'GSSAPI'
  if (text('sasl.jaas.config') !== '') return isKerberosJaas(text('sasl.jaas.config'))
  const { serviceName, principal, keytab } = KERBEROS_PROPERTIES
  return text('sasl.username') === '' && [serviceName, principal, keytab].some((name) => text(name) !== '')
}

export function refuseOAuthProperties(path: string, text: (name: string) => string): void {
  const stray = Object.values(OAUTH_PROPERTIES)
    .flat()
    .find((name) => name.startsWith('sasl.') && text(name) !== '')
  if (stray !== undefined) throw usageError(`${path}: ${stray} needs sasl.mechanism=OAUTHBEARER`)
}

/**
 * `text` returns a property's value, or '' if unset. Throws a usage error (exit code 2) if the file at `path` is
 * invalid.
 */
export function passwordLoginFromProperties(path: string, text: (name: string) => string): PasswordLogin {
  const configured = text('sasl.mechanism')
  const mechanism = LOGIN_MECHANISMS.find((known) => known === (configured || 'SCRAM-SHA-512').toUpperCase())
  if (mechanism === undefined) {
    throw usageError(
      `${path}: sasl.mechanism=${configured}: this client supports only ${LOGIN_MECHANISMS.join(', ')}, OAUTHBEARER, GSSAPI`,
    )
  }
  refuseOAuthProperties(path, text)
  const jaas = jaasOptions(path, text('sasl.jaas.config'))
  const user = jaas.get('username') ?? text('sasl.username')
  const password = jaas.get('password') ?? text('sasl.password')
  const isToken = jaas.get('tokenauth')?.toLowerCase() === 'true' ? { isToken: true } : {}
  if (user !== '' && password !== '') return { mechanism, user, password, ...isToken }
  throw usageError(`${path}: no SASL credentials; give sasl.username and sasl.password, or both in sasl.jaas.config`)
}

export function jaasOptions(path: string, config: string): ReadonlyMap<string, string> {
  const options = config.trim() === '' ? new Map<string, string>() : parseJaas(config)?.options
  if (options !== undefined) return options
  throw usageError(`${path}: sasl.jaas.config is not of the form: class required name="value" …;`)
}
