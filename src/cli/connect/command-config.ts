// How a command lets itself into a cluster, from a file that Kafka's tools and those of librdkafka (`kcat -F`) take as well:
// `security.protocol`, `ssl.truststore.location` and so on.

import type { ConnectionOptions } from '../../client/connection.ts'
import type { ClientLogin } from '../../client/login.ts'
import {
  asksForLogin,
  encrypts,
  SECURITY_PROTOCOLS,
  type SecurityProtocol,
  securityProtocolOf,
} from '../../security/security-protocol.ts'
import type { SettingText } from '../../security/store-settings.ts'
import { type FileReader, JAVA_TLS_PROPERTIES, STORE_PROPERTIES, tlsFrom, withoutSecret } from './client-tls.ts'
import { wholeTextOf } from '../text-encoding.ts'
import { usage } from '../../base/failure.ts'
import { loginIn, OAUTH_PROPERTIES } from './login-config.ts'
import { nearest } from '../../base/nearest.ts'
import { parseProperties } from '../options/properties.ts'

export interface CommandConfig {
  /** What each connection to the cluster is opened with. */
  readonly connection: Pick<ConnectionOptions, 'tls' | 'login'>
  readonly protocol: SecurityProtocol
  /** The file with the certificates to trust; undefined: those of the well-known authorities. */
  readonly authorities: string | undefined
  /** `bootstrap.servers`, where the file has it. */
  readonly bootstrap: string | undefined
  /** `chronik.http`, which other clients pass over: where the nodes answer HTTP. */
  readonly http: string | undefined
  /** Any property by its name. */
  readonly text: SettingText
  /** Of all properties in the file. */
  readonly names: readonly string[]
}

export const HTTP_PROPERTY = 'chronik.http'

/** Names of librdkafka, and what they are to Java. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  'metadata.broker.list': 'bootstrap.servers',
  'ssl.ca.location': 'ssl.truststore.location',
  'ssl.ca.pem': 'ssl.truststore.certificates',
  'ssl.certificate.pem': 'ssl.keystore.certificate.chain',
  'ssl.key.pem': 'ssl.keystore.key',
  'sasl.mechanisms': 'sasl.mechanism',
}

/** When Java renews a token, and how long it waits for one. */
const LOGIN_TIMING = /^sasl\.login\.(refresh|retry|connect|read)\./

const KNOWN: readonly string[] = [
  'security.protocol',
  'sasl.jaas.config',
  'sasl.mechanism',
  'sasl.password',
  'sasl.username',
  ...Object.values(OAUTH_PROPERTIES).flat(),
  'ssl.endpoint.identification.algorithm',
  'ssl.enabled.protocols',
  ...STORE_PROPERTIES,
]

/** Fails (exit code 2) with what is wrong in the file at `path`. */
export async function readCommandConfig(path: string, read: FileReader): Promise<CommandConfig> {
  const texts = new Map<string, string>()
  for (const { name, text } of propertiesIn(path, await read(path))) {
    const known = OTHER_NAMES[name] ?? name
    checkName(path, known)
    texts.set(known, text.trim())
  }
  const text: SettingText = (name) => texts.get(name) ?? ''
  const protocol = protocolIn(path, text('security.protocol'))
  const anyName = !checksNames(path, texts.get('ssl.endpoint.identification.algorithm'))
  const tls = encrypts(protocol) ? await tlsFrom(path, text, read) : undefined
  return {
    connection: {
      ...(tls === undefined ? {} : { tls: { ...tls, ...(anyName ? { anyName } : {}) } }),
      ...(asksForLogin(protocol) ? { login: await saslLogin(path, text, read) } : {}),
    },
    protocol,
    authorities: texts.get('ssl.truststore.location'),
    bootstrap: texts.get('bootstrap.servers'),
    http: texts.get(HTTP_PROPERTY),
    text,
    names: [...texts.keys()],
  }
}

/** Java has no such names, and librdkafka takes what stands behind them as it is. */
const AS_IT_IS = /^\s*sasl\.(?:username|password|oauthbearer\.client\.secret)\s*=(.*)$/

function propertiesIn(path: string, bytes: Uint8Array) {
  // Java saves properties files as Latin-1.
  const whole = wholeTextOf(bytes) ?? Buffer.from(bytes).toString('latin1')
  const lines = whole.split(/\r\n|\r|\n/)
  try {
    return parseProperties(whole).map(({ name, text, line }) => ({
      name,
      text: AS_IT_IS.exec(lines[line - 1] ?? '')?.[1] ?? text,
    }))
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw usage(`${path}: ${error.message}`)
  }
}

/** Other settings tune clients that this one is not. One for security must not be left out unawares. */
function checkName(path: string, name: string): void {
  if (KNOWN.includes(name) || !/^(ssl|sasl|security|enable\.ssl)\./.test(name)) return
  if (JAVA_TLS_PROPERTIES.includes(name) || LOGIN_TIMING.test(name)) return
  const near = nearest(name, KNOWN)
  const hint = near === undefined ? 'this client does not support it' : `did you mean ${near}?`
  throw usage(`${path}: ${withoutSecret(name)}: ${hint}`)
}

function protocolIn(path: string, text: string): SecurityProtocol {
  const protocol = text === '' ? 'PLAINTEXT' : securityProtocolOf(text)
  if (protocol === undefined) {
    throw usage(`${path}: security.protocol=${text} is not valid; give one of ${SECURITY_PROTOCOLS.join(', ')}`)
  }
  return protocol
}

async function saslLogin(path: string, text: SettingText, read: FileReader): Promise<ClientLogin> {
  if (text('sasl.mechanism').toUpperCase() !== 'OAUTHBEARER') return loginIn(path, text)
  const { bearerLoginIn } = await import('./oauth-config.ts')
  return bearerLoginIn(path, text, read)
}

/** Java's clients leave the check out where the setting is empty, librdkafka's where it is `none`. */
function checksNames(path: string, algorithm = 'https'): boolean {
  if (algorithm === '' || algorithm === 'none') return false
  if (algorithm.toLowerCase() === 'https') return true
  throw usage(`${path}: ssl.endpoint.identification.algorithm must be https or none, not ${algorithm}`)
}
