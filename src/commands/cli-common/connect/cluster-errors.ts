// Turns the client's errors into failures that name the cause and say what to do.

import { allBrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { groupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { Failure } from '#foundation/base/failure.ts'
import { configNameHint } from '#foundation/base/config/name-hint.ts'
import { nearestName } from '#foundation/base/text/nearest.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import {
  ClientError,
  KafkaError,
  KERBEROS_FAILED,
  KERBEROS_UNAVAILABLE,
  RequestError,
} from '#clients/client/client-error.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'

const FLAGS = {
  config: '--command-config',
  noListener: `start a node with "chronik start" or "chronik dev", or give the address of a running node with --bootstrap host:port`,
}

export const ELECTION_QUORUM_HINT = 'electing a leader needs a majority of the replicas; check whether nodes are down'

export const TLS_LISTENER_HINT = 'if the listener uses TLS'

export interface ClientErrorContext {
  /** The bootstrap addresses. */
  readonly where: string
  /** Whether any bootstrap server has responded. */
  readonly isConnected: boolean
  readonly usesTls: boolean
  readonly usesSasl: boolean
  /** Whether the credentials come from `chronik login`. */
  readonly usesStoredLogin?: boolean
  /** The addresses that have a stored login. Absent if this connection can't use one. */
  readonly loggedInTo?: readonly string[]
  /** Formats a suggested command line that targets the same cluster. */
  readonly suggest: (words: string) => string
  /** The command's configs, each as name=value. */
  readonly configs?: readonly string[] | undefined
  /** The option names to use in hints. Set by commands that connect to a second cluster with different options. */
  readonly flags?: typeof FLAGS
}

/** Converts a client error into a `Failure` with a hint. Returns other errors unchanged. */
export function explainClientError(error: unknown, attempt: ClientErrorContext): unknown {
  const failure = (text: string): Failure => new Failure(escapeControlCharacters(text), { cause: error })
  if (error instanceof RequestError) return failure(requestText(error, attempt))
  if (error instanceof KafkaError) {
    const hint = hintFor(error, attempt)
    return failure(hint === undefined ? error.message : `${error.message} (${hint})`)
  }
  if (error instanceof ClientError && attempt.usesStoredLogin === true && /SASL\b|OAuth token/.test(error.message)) {
    return failure(
      `${error.message} (a login is stored for this address; ${attempt.suggest('login')} renews it, and logout removes it)`,
    )
  }
  if (error instanceof ProduceError || error instanceof ClientError) return failure(error.message)
  return error
}

export const truststoreHint = (flag = FLAGS.config): string =>
  ` (set ssl.truststore.location in the ${flag} file to the CA certificates to trust)`

/** Returns a hint at the likely TLS cause of an HTTPS connection error, or an empty string. */
export function tlsErrorHint(
  message: string,
  truststore = truststoreHint(),
  noTls = ' (does that port use TLS? If not, use http://host:port)',
): string {
  if (/wrong version|packet length|EPROTO/i.test(message)) return noTls
  return /certificate|self.signed|issuer/i.test(message) ? truststore : ''
}

function requestText({ fault, message }: RequestError, attempt: ClientErrorContext): string {
  const { where, isConnected, usesTls, usesSasl, flags = FLAGS } = attempt
  if (!isConnected && message.includes('no version of Metadata')) {
    return `${message} (is that a broker's listener, and not its controller port?)`
  }
  if (!isConnected && message.includes('malformed response') && !usesTls) {
    const address = /(\S+): malformed response/.exec(message)?.[1] ?? where
    return (
      `${address} does not speak the Kafka protocol in plaintext; give the address of a Kafka listener, ` +
      `not that of the console, the HTTP API or the controller (${TLS_LISTENER_HINT}, ` +
      `use ${flags.config} FILE with security.protocol=SSL or SASL_SSL)`
    )
  }
  if (fault === 'lost' && !isConnected && !usesSasl) {
    return (
      `${message} (if the listener requires SASL, use ${flags.config} FILE with security.protocol=SASL_SSL or SASL_PLAINTEXT, ` +
      `sasl.username and sasl.password)${loginHint(attempt)}`
    )
  }
  const ofRefresh = /can't refresh the login[^;]*/.exec(message)?.[0]
  if (ofRefresh !== undefined) return ofRefresh
  const namesCause = ['token endpoint', KERBEROS_FAILED, KERBEROS_UNAVAILABLE].some((text) => message.includes(text))
  if (fault !== 'not-sent' || namesCause) return message
  if (/ECONNREFUSED/.test(message)) {
    return isConnected
      ? `connected through ${where}, but a node that this command needs is down or advertises a wrong address: ${message}`
      : `nothing listens at ${where}; ${flags.noListener}`
  }
  if (!usesTls) {
    if (isConnected || !/closed|ECONNRESET/.test(message)) return message
    const protocol = usesSasl ? 'SASL_SSL' : 'SSL, or SASL_SSL if it also requires SASL'
    return `${message} (${TLS_LISTENER_HINT}, use ${flags.config} FILE with security.protocol=${protocol})${loginHint(attempt)}`
  }
  if (/certificate|self.signed|issuer/i.test(message))
    return `${message}${truststoreHint(flags.config)}${loginHint(attempt)}`
  return /wrong version|disconnected before|packet length/i.test(message)
    ? `${message} (does that listener use TLS?)`
    : message
}

function loginHint({ loggedInTo, usesSasl }: ClientErrorContext): string {
  if (loggedInTo === undefined || usesSasl) return ''
  const others = loggedInTo.length === 0 ? '' : ` (you are logged in only to ${loggedInTo.join(', ')})`
  return `; for single sign-on, run "chronik login"${others}`
}

function unknownConfigHint(message: string, pairs: readonly string[] = []): string | undefined {
  const valueOf = (name: string) => pairs.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1)
  const [, kind, name] = /Unknown (topic|group|broker) config name: (\S+)$/.exec(message) ?? []
  if (name === undefined) return undefined
  const known = Object.keys(kind === 'topic' ? topicConfigs : kind === 'group' ? groupConfigs : allBrokerConfigs)
  if (known.includes(name))
    return 'this cluster does not support it; if it runs an earlier Chronik, upgrade all nodes, and run "chronik cluster upgrade"'
  // The broker's default of a topic config, such as log.retention.hours, resembles that config without its prefix.
  const owner = Object.entries(topicConfigs).find(([, { synonyms }]) =>
    synonyms.some((synonym) => synonym.name === name),
  )?.[0]
  if (kind === 'topic') {
    const hint = configNameHint(name.replace(/^log\./, ''), owner === undefined ? known : [owner], valueOf(name))
    if (hint !== undefined && (owner !== undefined || !Object.hasOwn(allBrokerConfigs, name))) return hint
  }
  const near = nearestName(name, known)
  if (Object.hasOwn(allBrokerConfigs, name) && (near === undefined || !name.endsWith(near))) {
    return `that is a broker config: set it on the nodes, as in "chronik start --set ${name}=VALUE"`
  }
  return configNameHint(name, known, valueOf(name)) ?? 'docs/reference/configuration.md lists all'
}

function hintFor({ error, message }: KafkaError, { suggest, configs }: ClientErrorContext): string | undefined {
  switch (error) {
    case 'INVALID_CONFIG':
      return unknownConfigHint(message, configs)
    case 'INCONSISTENT_GROUP_PROTOCOL':
      return `the id belongs to a share group, or to members with other assignors; ${suggest('group list')} shows the type of each group`
    case 'UNKNOWN_TOPIC_OR_PARTITION':
      return `${suggest('topic list')} lists the topics`
    case 'GROUP_ID_NOT_FOUND':
      return `${suggest('group list')} lists the groups`
    case 'RESOURCE_NOT_FOUND':
      return message.includes(' is not revoked')
        ? `${suggest('user revocations')} lists the revoked users`
        : `${suggest('user list')} lists the users`
    case 'TOPIC_ALREADY_EXISTS':
      return 'add --if-not-exists to ignore this'
    case 'TOPIC_AUTHORIZATION_FAILED':
    case 'GROUP_AUTHORIZATION_FAILED':
    case 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED':
    case 'CLUSTER_AUTHORIZATION_FAILED':
      return message.includes('denied by ') || message.includes('no ACL allows it')
        ? undefined
        : 'no ACL allows this operation for your principal, or one denies it'
    case 'LEADER_NOT_AVAILABLE':
    case 'COORDINATOR_NOT_AVAILABLE':
    case 'NOT_CONTROLLER':
      return ELECTION_QUORUM_HINT
    default:
      return undefined
  }
}
