// The options that the `chronik link` commands share, and their connections. A cluster link copies topics from a source
// cluster (--from) to a destination cluster (--bootstrap). It never copies the state topics.

import type { Command } from 'commander'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { isLinkOrRestoreStateTopic } from '#foundation/base/features/link-status.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import { RequestError } from '#clients/client/client-error.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { LinkError, type TransactionsMode } from '#side-processes/link/link-types.ts'
import type { LinkScope } from '#side-processes/link/metadata/scope.ts'
import { type TopicPatterns, LinkTopicSelection } from '#side-processes/link/topic-selection.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { describeCluster } from '#foundation/protocol/messages/describe-cluster.ts'
import { describeLinksApi } from '#foundation/protocol/messages/link.ts'
import { sha256Base64Url } from '#foundation/security/crypto/sha256.ts'
import { type AdminConnectionOptions, addHttpOptions } from '#commands/cli-common/connect/admin-client.ts'
import type { BackupCliContext } from '../backup/backup-options.ts'
import {
  type KafkaConnectionOptions,
  collectRepeatedOption,
  timeoutMsOf,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { explainClientError } from '#commands/cli-common/connect/cluster-errors.ts'
import { type CommandConfig, readCommandConfig } from '#commands/cli-common/connect/command-config.ts'

export type LinkCliContext = BackupCliContext

export interface LinkCommandOptions extends KafkaConnectionOptions, AdminConnectionOptions {
  readonly from?: string
  readonly fromConfig?: string
  readonly fromRack?: string
  readonly fromRegistry?: string
  readonly topic?: readonly string[]
  readonly exclude?: readonly string[]
  readonly skip?: readonly LinkDataKind[]
  readonly transactions?: TransactionsMode
  /** For a fail-back, which is a link back into a former source. */
  readonly keepUsers?: boolean
  readonly json?: boolean
}

const PARTS = ['groups', 'group-configs', 'queue-configs', 'acls', 'revocations', 'quotas', 'schemas'] as const
export type LinkDataKind = (typeof PARTS)[number]

export const isDataKindCopied = ({ skip = [] }: LinkCommandOptions, part: LinkDataKind): boolean =>
  !skip.includes(part) && !(part === 'group-configs' && skip.includes('groups'))

export type SelectedLinkScope = LinkScope & { readonly topicSelection: LinkTopicSelection }

export function addLinkSourceOptions(command: Command): Command {
  return command
    .option(
      '--from <host:port>',
      'bootstrap servers of the source, comma-separated (default: bootstrap.servers of --from-config)',
    )
    .option('--from-config <file>', "client properties for the source's TLS and SASL")
}

export function addLinkTopicOptions(command: Command): Command {
  return addKafkaConnectionOptions(command)
    .option(
      '--topic <pattern>',
      'only these topics and their companions; * matches any text; repeatable (default: all)',
      collectRepeatedOption,
    )
    .option('--exclude <pattern>', 'leave out these topics; repeatable', collectRepeatedOption)
    .option('--json', 'print JSON')
}

export function addLinkMetadataOptions(command: Command): Command {
  return addHttpOptions(command)
    .option(
      '--from-registry <url>',
      "the source's schema registry, whose schemas are copied with their ids",
      checkedRegistryUrl,
    )
    .option('--skip <parts>', `do not copy these, comma-separated: ${PARTS.join(', ')}`, addParts)
    .option('--keep-users', 'in a fail-back, accept SCRAM users that exist only in this cluster')
}

export const REGISTRY_LOGIN_HINT = 'set basic.auth.user.info=USER:PASSWORD in the --from-config file'

/**
 * Validates the URL during option parsing, because a later message may echo the command line, including any
 * credentials.
 */
function checkedRegistryUrl(text: string): string {
  const url = URL.parse(text)
  if (url === null || !['http:', 'https:'].includes(url.protocol) || url.search + url.hash !== '') {
    throw usageError('--from-registry: give the URL of the registry, such as http://schemas:8081')
  }
  if (url.username + url.password !== '')
    throw usageError(`--from-registry: remove the credentials, and ${REGISTRY_LOGIN_HINT}`)
  return text
}

function addParts(text: string, before: readonly LinkDataKind[] = []): LinkDataKind[] {
  const parts = text.split(',').map((name) => {
    const part = PARTS.find((part) => part === name.trim().toLowerCase())
    if (part === undefined) throw usageError(`--skip: "${name}" is not one of ${PARTS.join(', ')}`)
    return part
  })
  return [...before, ...parts]
}

export function topicPatternsOf({ topic = ['*'], exclude = [] }: LinkCommandOptions): TopicPatterns {
  const [included, excluded] = [patternOf(topic, '--topic'), patternOf(exclude, '--exclude')]
  return {
    isMatched: (name) => included.test(name),
    isExcluded: (name) => isLinkOrRestoreStateTopic(name) || excluded.test(name),
  }
}

/** Hashes the topic selection. The hash does not depend on the order of the patterns. */
function selectionOf({ topic = ['*'], exclude = [] }: LinkCommandOptions): string {
  const sorted = (texts: readonly string[]): string[] =>
    texts
      .flatMap((text) => text.split(','))
      .map((text) => text.trim())
      .toSorted()
  return sha256Base64Url(JSON.stringify([sorted(topic), sorted(exclude)]))
}

/** Returns a warning for each --topic or --exclude pattern that matches no topic in the source cluster. */
export async function unmatchedTopicPatternWarnings(
  options: LinkCommandOptions,
  option: 'topic' | 'exclude',
  source: Cluster,
): Promise<string[]> {
  const topics = options[option] === undefined ? [] : await listTopics(source)
  return unmatchedPatternWarnings(options, option, topics, 'topic of the source')
}

/** Returns a warning for each --topic or --exclude pattern that matches none of `topics`, which `noun` describes. */
export function unmatchedPatternWarnings(
  options: LinkCommandOptions,
  option: 'topic' | 'exclude',
  topics: readonly { readonly name: string }[],
  noun: string,
): string[] {
  return (options[option] ?? [])
    .flatMap((texts) => texts.split(','))
    .flatMap((text) => {
      const pattern = patternOf([text], `--${option}`)
      if (topics.some(({ name }) => pattern.test(name))) return []
      const hint = text.includes('.*') ? `; it is not a regular expression, so try '${text.replaceAll('.*', '*')}'` : ''
      return `--${option} '${text}' matches no ${noun}${hint}`
    })
}

export async function warnOfUnmatchedPatterns(
  context: LinkCliContext,
  options: LinkCommandOptions,
  source: Cluster,
): Promise<void> {
  for (const option of ['topic', 'exclude'] as const) {
    for (const message of await unmatchedTopicPatternWarnings(options, option, source))
      context.say(`warning: ${message}`)
  }
}

function patternOf(texts: readonly string[], flag: string): RegExp {
  const patterns = texts.flatMap((text) => text.split(',')).map((text) => text.trim())
  const wrong = patterns.find((text) => !/^[\w.*-]+$/.test(text) || text.startsWith('.*'))
  if (wrong !== undefined) {
    throw usageError(
      `${flag}: "${wrong}" is not a topic name or a pattern such as 'orders*'; regular expressions are not supported`,
    )
  }
  return new RegExp(`^(?:${patterns.join('|').replaceAll('.', '\\.').replaceAll(/\*+/g, '.*')})$`)
}

export async function readSourceClientConfig(
  context: LinkCliContext,
  { fromConfig }: LinkCommandOptions,
): Promise<CommandConfig | undefined> {
  if (fromConfig === undefined) return undefined
  const config = await readCommandConfig(fromConfig, context.readFile)
  const unused = config.names.find((name) => /^(ssl|sasl)\./.test(name))
  if (unused !== undefined && config.text('security.protocol') === '') {
    throw usageError(
      `${fromConfig}: ${unused} has no effect without security.protocol; set it, for example to SASL_SSL`,
    )
  }
  return config
}

export function withDestinationCluster<T>(
  context: LinkCliContext,
  options: LinkCommandOptions,
  action: (destination: Cluster) => Promise<T>,
): Promise<T> {
  return withCluster(context, options, (destination) =>
    action(destination).catch((error: unknown) => {
      // Report these errors without connection hints, because the failed request may have gone to either cluster.
      const isFinal = error instanceof LinkError || error instanceof RequestError
      throw isFinal ? new Failure(error.message, { cause: error }) : error
    }),
  )
}

/**
 * Connects to the source and destination clusters and runs `action`. The source's address must be given explicitly, and
 * the destination's credentials are never sent to the source.
 */
export async function withBothClusters<T>(
  context: LinkCliContext,
  options: LinkCommandOptions,
  action: (scope: SelectedLinkScope) => Promise<T>,
): Promise<T> {
  const patterns = topicPatternsOf(options)
  const config = await readSourceClientConfig(context, options)
  const from = options.from ?? config?.bootstrap
  if (from === undefined) throw usageError('name the source cluster with --from host:port')
  const bootstrap = parseAddresses(
    from,
    options.from === undefined ? `${options.fromConfig}: bootstrap.servers` : '--from',
  )
  const source = new Cluster(context.env, {
    ...config?.connection,
    bootstrap,
    clientId: 'chronik-link',
    rack: options.fromRack,
    requestTimeoutMs: timeoutMsOf(options),
  })
  try {
    const sourceClusterId = await identify(source).catch((error: unknown) => {
      throw sourceFailure(error, bootstrap.map(hostPort).join(', '), config)
    })
    return await withDestinationCluster(context, options, async (destination) => {
      if ((await clusterIdOf(destination)) === sourceClusterId) {
        throw usageError(
          '--from and --bootstrap lead to the same cluster; --bootstrap names the Chronik cluster that receives the copy',
        )
      }
      const connection = await destination.anyConnection()
      if (connection.versionOf(describeLinksApi) === undefined) {
        throw new Failure(
          `${hostPort(connection.address)} is not a Chronik node that supports links; are --from and --bootstrap swapped? ` +
            'Otherwise upgrade it',
        )
      }
      const includesGroup = (): boolean => isDataKindCopied(options, 'groups')
      const topicSelection = new LinkTopicSelection(source, patterns)
      await topicSelection.refresh()
      return action({
        source,
        destination,
        sourceClusterId,
        topicSelection,
        includesTopic: topicSelection.includes,
        includesGroup,
        selection: selectionOf(options),
      })
    })
  } finally {
    source.close()
  }
}

/**
 * Fetches the cluster id. Fails at once if no connection can be made; later failures are retried, to survive a node
 * restart.
 */
async function clusterIdOf(cluster: Cluster): Promise<string | null> {
  await cluster.anyConnection()
  const limits = { timeoutMs: cluster.requestTimeoutMs }
  return (await retryKafkaRequest(cluster, limits, () => cluster.refresh([]))).clusterId
}

const FETCH_VERSION_MIN = 12

async function identify(source: Cluster): Promise<string> {
  const connection = await source.anyConnection()
  const clusterId = await clusterIdOf(source)
  const isRecent =
    (connection.versionOf(fetch) ?? 0) >= FETCH_VERSION_MIN && connection.versionOf(describeCluster) !== undefined
  if (clusterId !== null && isRecent) return clusterId
  throw new Failure('it lacks APIs of Kafka 2.8, which a link needs; upgrade it, or use MirrorMaker 2')
}

function sourceFailure(error: unknown, where: string, config: CommandConfig | undefined): unknown {
  const failure = explainClientError(error, {
    where,
    isConnected: false,
    suggest: (words) => `"chronik ${words}"`,
    usesTls: config?.connection.tls !== undefined,
    usesSasl: config?.connection.login !== undefined,
    flags: { config: '--from-config', noListener: 'check --from' },
  })
  return failure instanceof Failure ? new Failure(`the source: ${failure.message}`, { cause: error }) : failure
}
