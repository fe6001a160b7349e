// Reads a command's TLS and SASL settings (`security.protocol`, `ssl.truststore.location` and so on) from a client
// properties file in the format of Kafka's tools or of librdkafka (`kcat -F`).

import { describeLookalike, withoutInvisibleCharacters } from '#foundation/base/text/lookalikes.ts'
import type { ClientLogin } from '#clients/client/login.ts'
import {
  protocolUsesSasl,
  protocolUsesTls,
  SECURITY_PROTOCOLS,
  type SecurityProtocol,
  securityProtocolOf,
} from '#foundation/security/security-protocol.ts'
import type { SettingLookup } from '#foundation/security/certificates/store-settings.ts'
import {
  type FileReader,
  JAVA_TLS_PROPERTIES,
  TLS_STORE_PROPERTIES,
  tlsFromProperties,
  redactPropertyName,
} from './client-tls.ts'
import { textOfPropertiesFile } from '../text-encoding.ts'
import type { ClusterLogin } from '../login/stored-logins.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { KERBEROS_PROPERTIES, OAUTH_PROPERTIES, passwordLoginFromProperties, usesKerberos } from './login-config.ts'
import { nearestName } from '#foundation/base/text/nearest.ts'
import { parseProperties } from '../properties.ts'
import type { ConnectionOptions } from '#clients/client/connection-options.ts'

export interface CommandConfig {
  /** The TLS and SASL settings for every connection to the cluster. */
  readonly connection: Pick<ConnectionOptions, 'tls' | 'login'>
  /** Set if `connection.login` comes from `chronik login`. It is then valid only for that login's addresses. */
  readonly storedLogin?: ClusterLogin
  /** Set if the file asks for SASL but has no credentials. Throw it, unless `chronik login` supplies them. */
  readonly missingLogin?: Failure | undefined
  readonly protocol: SecurityProtocol
  /** The path of the truststore. Undefined means that the well-known public CAs are trusted. */
  readonly authorities: string | undefined
  /** `bootstrap.servers`, if the file sets it. */
  readonly bootstrap: string | undefined
  /** `chronik.http`: the nodes' HTTP addresses. Other clients ignore this property. */
  readonly http: string | undefined
  /** Looks up any property by name. */
  readonly text: SettingLookup
  /** The names of all properties in the file. */
  readonly names: readonly string[]
}

export const EMPTY_COMMAND_CONFIG: CommandConfig = {
  connection: {},
  protocol: 'PLAINTEXT',
  authorities: undefined,
  bootstrap: undefined,
  http: undefined,
  text: () => '',
  names: [],
}

export const HTTP_ADDRESSES_PROPERTY = 'chronik.http'

/** Maps librdkafka's property names to those of the Java client. */
const LIBRDKAFKA_ALIASES: Readonly<Record<string, string>> = {
  'metadata.broker.list': 'bootstrap.servers',
  'ssl.ca.location': 'ssl.truststore.location',
  'ssl.ca.pem': 'ssl.truststore.certificates',
  'ssl.certificate.pem': 'ssl.keystore.certificate.chain',
  'ssl.key.pem': 'ssl.keystore.key',
  'sasl.mechanisms': 'sasl.mechanism',
}

/** Properties for login timeouts, and for how other clients refresh tokens and tickets. They are accepted and ignored. */
const LOGIN_TIMING =
  /^sasl\.(login\.(refresh|retry|connect|read)\.|kerberos\.(ticket\.renew\.|kinit\.cmd$|min\.time\.before\.relogin$))/

const KNOWN: readonly string[] = [
  'security.protocol',
  'sasl.jaas.config',
  'sasl.mechanism',
  'sasl.password',
  'sasl.username',
  ...Object.values(OAUTH_PROPERTIES).flat(),
  ...Object.values(KERBEROS_PROPERTIES),
  'ssl.endpoint.identification.algorithm',
  'ssl.enabled.protocols',
  ...TLS_STORE_PROPERTIES,
]

/** Reads the client properties file at `path`. Throws a usage error (exit code 2) if it is invalid. */
export async function readCommandConfig(
  path: string,
  read: FileReader,
  { mayLackLogin = false } = {},
): Promise<CommandConfig> {
  return commandConfigFromProperties(path, propertiesIn(path, await read(path)), read, { mayLackLogin })
}

/**
 * Like `readCommandConfig`, for parsed properties. A later one overrides an earlier one. `path` names them in messages.
 */
export async function commandConfigFromProperties(
  path: string,
  properties: readonly { readonly name: string; readonly text: string }[],
  read: FileReader,
  { mayLackLogin = false } = {},
): Promise<CommandConfig> {
  const texts = new Map<string, string>()
  for (const { name, text } of properties) {
    const known = LIBRDKAFKA_ALIASES[name] ?? name
    checkName(path, known)
    texts.set(known, text.trim())
  }
  const text: SettingLookup = (name) => texts.get(name) ?? ''
  const protocol = protocolIn(path, text('security.protocol'))
  const anyName = !verifiesHostNames(path, texts.get('ssl.endpoint.identification.algorithm'))
  const tls = protocolUsesTls(protocol) ? await tlsFromProperties(path, text, read) : undefined
  const lacksLogin = [...texts].every(
    ([name, value]) => !name.startsWith('sasl.') || value.toUpperCase() === 'OAUTHBEARER',
  )
  const sasl = protocolUsesSasl(protocol) ? saslLogin(path, text, read) : undefined
  const login = await sasl?.catch((error: unknown) => {
    if (!mayLackLogin || !lacksLogin || !(error instanceof Failure)) throw error
    return usageError(`${error.message}, or run "chronik login" for this cluster`)
  })
  return {
    connection: {
      ...(tls === undefined ? {} : { tls: { ...tls, ...(anyName ? { anyName } : {}) } }),
      ...(login === undefined || login instanceof Failure ? {} : { login }),
    },
    ...(login instanceof Failure && { missingLogin: login }),
    protocol,
    authorities: texts.get('ssl.truststore.location'),
    bootstrap: texts.get('bootstrap.servers'),
    http: texts.get(HTTP_ADDRESSES_PROPERTY),
    text,
    names: [...texts.keys()],
  }
}

/**
 * Matches librdkafka-only properties. Their values are read verbatim, without Java's backslash escapes, as librdkafka
 * does.
 */
const VERBATIM_PROPERTY = /^\s*sasl\.(?:username|password|oauthbearer\.client\.secret)\s*=(.*)$/

export function propertiesIn(path: string, bytes: Uint8Array) {
  const whole = textOfPropertiesFile(bytes, path)
  const lines = whole.split('\n')
  try {
    return parseProperties(whole).map(({ name, text, line }) => ({
      name,
      text: VERBATIM_PROPERTY.exec(lines[line - 1] ?? '')?.[1] ?? text,
    }))
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw usageError(`${path}: ${error.message}`)
  }
}

/** Rejects unknown security properties, because ignoring them could be unsafe. Other unknown properties are ignored. */
function checkName(path: string, name: string): void {
  const meant = withoutInvisibleCharacters(name)
  const lookalike = KNOWN.includes(meant) ? describeLookalike(name) : undefined
  if (lookalike !== undefined) throw usageError(`${path}: the name ${meant} has ${lookalike}`)
  if (KNOWN.includes(name) || !/^(ssl|sasl|security|enable\.ssl)\./.test(name)) return
  if (JAVA_TLS_PROPERTIES.includes(name) || LOGIN_TIMING.test(name)) return
  const near = nearestName(name, KNOWN)
  const hint = near === undefined ? 'this client does not support it' : `did you mean ${near}?`
  throw usageError(`${path}: ${redactPropertyName(name)}: ${hint}`)
}

function protocolIn(path: string, text: string): SecurityProtocol {
  const protocol = text === '' ? 'PLAINTEXT' : securityProtocolOf(text)
  if (protocol === undefined) {
    throw usageError(`${path}: security.protocol=${text} is not valid; give one of ${SECURITY_PROTOCOLS.join(', ')}`)
  }
  return protocol
}

async function saslLogin(path: string, text: SettingLookup, read: FileReader): Promise<ClientLogin> {
  if (usesKerberos(text)) return (await import('./kerberos-config.ts')).kerberosLoginFromProperties(path, text, read)
  if (text('sasl.mechanism').toUpperCase() !== 'OAUTHBEARER') return passwordLoginFromProperties(path, text)
  const { oauthLoginFromProperties } = await import('./oauth-config.ts')
  return oauthLoginFromProperties(path, text, read)
}

/** Whether to verify host names. The Java client disables the check with an empty value, librdkafka with `none`. */
function verifiesHostNames(path: string, algorithm = 'https'): boolean {
  if (algorithm === '' || algorithm === 'none') return false
  if (algorithm.toLowerCase() === 'https') return true
  throw usageError(`${path}: ssl.endpoint.identification.algorithm must be https or none, not ${algorithm}`)
}
