// The CLI's client for the HTTP API. Any node can serve a request, so it tries the next node if one does not respond.
// It retries idempotent requests during an election or while a node is down. A route is the addresses to try, with
// their TLS settings and credentials (`entry`).

import { type Command, Option } from 'commander'
import type { OperationResponse, BodyOf, QueryOf } from '#node/admin/api/operation.ts'
import type { OperationForRoute, Operations, PathOf } from '#node/admin/api/operations.ts'
import { API_PATH, CLUSTER_PATH, IDENTITY_PATH, SESSION_PATH } from '#node/admin/api-path.ts'
import type { OAuthDescription } from '#node/admin/callers/sso/single-sign-on.ts'
import type { ApiErrorCode } from '#node/admin/errors.ts'
import type { ClusterStatus, PartitionPage, PartitionRow } from '#node/admin/cluster-status.ts'
import type { AcceptDataLossResult, DataLossReport, AcceptDataLossRequest } from '#node/admin/loss-admin.ts'
import { hostPort, isLoopback } from '#foundation/base/hosts.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import { NetError } from '#foundation/env/network.ts'
import type { HttpAnswer, HttpCall } from '#foundation/env/node/http/http-client.ts'
import {
  BOOTSTRAP_ENV_VAR,
  COMMAND_CONFIG_ENV_VAR,
  CLUSTER_HTTP_ENV_VAR,
  TOKEN_FILE_ENV_VAR,
} from './access-variables.ts'
import { anonymousRefusalText, oauthRefusalText } from './admin-credentials.ts'
import type { KafkaConnectionOptions } from './cluster-access.ts'
import { tlsErrorHint } from './cluster-errors.ts'
import { type CallLimits, hedgedCalls } from './hedged-calls.ts'
import {
  HttpNotFound,
  type HttpRequestCredentials,
  type HttpRoute,
  type HttpTarget,
  NoCredential,
} from './http-route.ts'
import { resolveHttpTarget, TIMEOUT_DEFAULT_S, TIMEOUTS_TO_RETRY } from './http-target.ts'
import { bootstrapServerAlias, brokersAlias } from '../kafka-option-aliases.ts'
import { type Address, parseAddress } from '#foundation/base/parse-options.ts'
import type { CliContext } from '../cli-context.ts'
import { Failure } from '#foundation/base/failure.ts'
import type { SecretReader } from '../secret.ts'
import { Deadline, retry, type RetryLoop } from '#foundation/env/retry.ts'

/** The short timeout for a node that the command can do without. It suffices because nodes serve status from memory. */
const QUICK_TIMEOUT_MS = 2000

const RETRY_MS = 250
/**
 * The maximum number of attempts while no node has responded yet. It is low because the address or protocol is probably
 * wrong.
 */
const UNANSWERED_ATTEMPTS_MAX = 3

/** No node served the request. A later attempt may succeed. */
export class NoNodeAvailable extends Failure {}

/** A node was reached, but a transient condition kept it from responding. */
class TransientFailure extends NoNodeAvailable {
  readonly mayBeDone: boolean

  constructor(message: string, mayBeDone: boolean) {
    super(message)
    this.mayBeDone = mayBeDone
  }
}

export interface AdminRequestOptions {
  /** Disables retries, for callers that retry themselves. */
  readonly once?: boolean
}

interface ChangeOptions extends AdminRequestOptions {
  /**
   * False if the request is not idempotent. Such a request is retried only if the previous attempt certainly had no
   * effect.
   */
  readonly isRepeatable?: boolean
}

export type HttpRequestSender = (address: Address, call: HttpCall) => Promise<HttpAnswer>

export interface AdminCliContext
  extends
    Pick<CliContext, 'environment' | 'env' | 'output' | 'readFile' | 'say'>,
    Partial<Pick<CliContext, 'ask' | 'progress'>> {
  readonly workingDirectory: string
  readonly readSecret: SecretReader
  readonly callHttp: HttpRequestSender
}

export interface AdminConnectionOptions extends KafkaConnectionOptions {
  readonly http?: string
  readonly tokenFile?: string
  /**
   * Set by --bootstrap in a command that uses only HTTP. The flag then overrides an HTTP address from the environment
   * or the properties file, which may belong to another cluster.
   */
  readonly prefersBootstrap?: boolean
}

/** Adds only the HTTP options, for commands that also use the Kafka protocol and already have its options. */
export function addHttpOptions(command: Command): Command {
  return command
    .option(
      '--http <host:port>',
      `HTTP addresses of the nodes, comma-separated (default: $${CLUSTER_HTTP_ENV_VAR}, or found through the bootstrap servers)`,
    )
    .option('--token-file <path>', `file with the bearer token of the HTTP API (default: $${TOKEN_FILE_ENV_VAR})`)
}

export function addAdminConnectionOptions(command: Command): Command {
  const bootstrap = new Option(
    '-b, --bootstrap <host:port>',
    `bootstrap servers, which report the HTTP addresses; also --bootstrap-server and --brokers ` +
      `(default: $${BOOTSTRAP_ENV_VAR}, or the local cluster)`,
  )
  // The alias sets the same attribute, so it implies the same.
  command
    .addOption(bootstrap.implies({ prefersBootstrap: true }))
    .addOption(bootstrapServerAlias())
    .addOption(brokersAlias())
  return addHttpOptions(command)
    .option(
      '--command-config <file>',
      `client properties with the CAs to trust and the user to authenticate as (default: $${COMMAND_CONFIG_ENV_VAR})`,
    )
    .option('--profile <name>', 'use this named cluster (see chronik profile)')
    .option('--timeout <seconds>', `time to wait for a response from any node (default: ${TIMEOUT_DEFAULT_S})`)
}

interface ErrorBody {
  readonly code: ApiErrorCode
  readonly message: string
  /** The node to send the request to instead. */
  readonly node?: number
}

/** Extracts the operation name from a path: `/cluster/drain` gives `drain`. */
type NameIn<Path> = Path extends `/cluster/${infer Name}` ? Name : never
type Get<Name extends string> = OperationForRoute<'GET', `/cluster/${Name}`>
type Post<Name extends string> = OperationForRoute<'POST', `/cluster/${Name}`>

export type MetadataBackupResponse = OperationResponse<Get<'metadata'>>
export type IcebergStatus = OperationResponse<Operations['icebergStatus']>
export type TopicDetail = OperationResponse<Operations['topic']>
type DroppedIcebergTable = OperationResponse<Operations['dropIcebergTable']>

/** The result of a request to one address: a response, an API error or a network error. */
type Outcome =
  | { readonly kind: 'answer'; readonly value: unknown }
  | { readonly kind: 'error'; readonly error: ErrorBody }
  | { readonly kind: 'silent'; readonly error: NetError }

export class AdminClient {
  readonly #context: AdminCliContext
  readonly #target: HttpTarget
  /** Undefined before the first request. Its addresses begin with the one that responded last. */
  #route: HttpRoute | undefined
  /** True after every discovered address has failed. */
  #isRouteOutdated = false
  /**
   * True once any node has responded. Until then, a refused connection is treated as a wrong address and not retried.
   */
  #hasResponded = false

  private constructor(context: AdminCliContext, target: HttpTarget) {
    this.#context = context
    this.#target = target
  }

  /** Checks the options and reads the credentials. Sends no request. */
  static async open(context: AdminCliContext, access: AdminConnectionOptions): Promise<AdminClient> {
    return new AdminClient(context, await resolveHttpTarget(context, access))
  }

  /**
   * Fetches the cluster status. By default, the first request of a command is not retried, so a wrong address fails at
   * once.
   */
  status({ once = !this.#hasResponded }: AdminRequestOptions = {}): Promise<ClusterStatus> {
    return this.#retrying(() => this.#request<ClusterStatus>('GET', ''), { once })
  }

  /** Returns each responding node's own view of the cluster status. */
  async everyStatus(): Promise<readonly ClusterStatus[]> {
    const own = await this.status()
    const asked = own.nodes.map(async ({ nodeId, http }) => {
      if (nodeId === own.nodeId) return [own]
      if (http === null) return []
      const address = parseAddress(http, `node ${nodeId}`)
      const outcome = await this.#requestFrom(address, { method: 'GET', path: '', timeoutMs: QUICK_TIMEOUT_MS })
      return outcome.kind === 'answer' ? [outcome.value as ClusterStatus] : []
    })
    return (await Promise.all(asked)).flat()
  }

  async *partitions(topic: string | undefined): AsyncGenerator<PartitionRow> {
    const filter = topic === undefined ? '' : `&topic=${encodeURIComponent(topic)}`
    let after = ''
    for (;;) {
      const path = `?partitions=true${filter}${after}`
      const { page } = await this.#retrying(() => this.#request<{ readonly page: PartitionPage }>('GET', path))
      yield* page.partitions
      if (page.next === null) return
      after = `&after=${encodeURIComponent(page.next)}`
    }
  }

  /** Fetches all metadata for a backup. The response omits the metadata if it has not changed since offset `after`. */
  metadataCopy(options: {
    readonly after: number | undefined
    readonly secrets: boolean
  }): Promise<MetadataBackupResponse> {
    const { after, secrets } = options
    const known = after === undefined ? '' : `&after=${after}`
    return this.#request<MetadataBackupResponse>('GET', `${METADATA_PATH}?secrets=${secrets}${known}`, undefined, {
      isLarge: true,
    })
  }

  session(): Promise<OperationResponse<Operations['session']>> {
    return this.#retrying(() => this.#request('GET', '', undefined, { base: SESSION_PATH }))
  }

  identity(): Promise<{ readonly oauth?: OAuthDescription }> {
    return this.#retrying(() => this.#request('GET', '', undefined, { base: IDENTITY_PATH }))
  }

  // Lists the partitions that have no leader, with the data that their replicas still have.
  losses(): Promise<DataLossReport> {
    return this.#retrying(() => this.#request<DataLossReport>('GET', '/losses'))
  }

  /**
   * Accepts the given data loss, without retries. Call `losses` first, so that a responsive node is already selected.
   */
  acceptLoss(request: AcceptDataLossRequest): Promise<AcceptDataLossResult> {
    return this.#request<AcceptDataLossResult>('POST', '/accept-loss', request)
  }

  /** Sends a GET under `/cluster`. */
  query<Name extends NameIn<PathOf<'GET'>>>(
    name: Name,
    fields: QueryOf<Get<Name>>,
    options: AdminRequestOptions = {},
  ): Promise<OperationResponse<Get<Name>>> {
    const pairs = Object.entries(fields as Record<string, string | undefined>).flatMap(([key, value]) =>
      value === undefined ? [] : `${key}=${encodeURIComponent(value)}`,
    )
    const path = `/${name}?${pairs.join('&')}`
    return this.#retrying(() => this.#request<OperationResponse<Get<Name>>>('GET', path), options)
  }

  /** Sets a dynamic broker config for all nodes; null resets it. */
  async setConfig(name: string, value: string | null): Promise<void> {
    const body = value === null ? { unset: [name] } : { set: { [name]: value } }
    await this.#retrying(async () => {
      await this.#findNode(SESSION_PATH)
      await this.#request('PATCH', '/configs', body, { base: API_PATH })
    })
  }

  topic(name: string): Promise<TopicDetail> {
    const path = `/topics/${encodeURIComponent(name)}`
    return this.#retrying(() => this.#request<TopicDetail>('GET', path, undefined, { base: API_PATH }))
  }

  /** Fetches the status of all Iceberg tables, or with `topic` that of one topic's tables in more detail. */
  icebergStatus(topic?: string): Promise<IcebergStatus> {
    const path = topic === undefined ? ICEBERG_PATH : `${ICEBERG_PATH}?topic=${encodeURIComponent(topic)}`
    return this.#retrying(() => this.#request<IcebergStatus>('GET', path, undefined, { base: API_PATH }))
  }

  /** Call `icebergStatus` first, so that a responsive node is already selected. */
  dropIcebergTable(tableId: string): Promise<DroppedIcebergTable> {
    const path = `${ICEBERG_PATH}/tables/${encodeURIComponent(tableId)}`
    const options = { base: API_PATH, isRepeatable: false }
    return this.#retrying(() => this.#request<DroppedIcebergTable>('DELETE', path, undefined, options), options)
  }

  /** Adds the cluster's other nodes as addresses to try when no given address responds. */
  addFallbacks({ nodes, nodeId: asked }: ClusterStatus): void {
    if (this.#route === undefined) return
    const { addresses, entry } = this.#route
    const isLocal = isLoopback(addresses[0]!.host)
    const others = nodes
      .flatMap(({ nodeId, http }) => (nodeId === asked || http === null ? [] : parseAddress(http, `node ${nodeId}`)))
      // Skip the loopback addresses of remote nodes, because from here they would reach a different process.
      .filter(({ host }) => isLocal || !isLoopback(host))
    const known = new Set(addresses.map(hostPort))
    this.#route = { entry, addresses: [...addresses, ...others.filter((other) => !known.has(hostPort(other)))] }
  }

  /** Sends a POST under `/cluster`, following redirects to other nodes. */
  change<Name extends NameIn<PathOf<'POST'>>>(
    name: Name,
    body: BodyOf<Post<Name>>,
    options: ChangeOptions = {},
  ): Promise<OperationResponse<Post<Name>>> {
    return this.#retrying(async () => {
      await this.#findNode(name.startsWith('webhooks/') ? SESSION_PATH : CLUSTER_PATH)
      return this.#request<OperationResponse<Post<Name>>>('POST', `/${name}`, body, options)
    }, options)
  }

  /** Keeps a change from a hung node, which might apply it later. `base` must need no ACL that the change does not. */
  async #findNode(base: string): Promise<void> {
    if ((await this.#locate()).addresses.length > 1) await this.#request('GET', '', undefined, { base })
  }

  async #locate(): Promise<HttpRoute> {
    if (this.#route !== undefined && !this.#isRouteOutdated) return this.#route
    this.#route = await this.#target.locate().catch((error: unknown) => {
      throw error instanceof HttpNotFound && error.mayPass ? new NoNodeAvailable(error.message) : error
    })
    this.#isRouteOutdated = false
    return this.#route
  }

  /**
   * Retries transient failures, then throws the last one. A non-idempotent change is retried only if it certainly had
   * no effect.
   */
  #retrying<T>(attempt: () => Promise<T>, { once = false, isRepeatable = true }: ChangeOptions = {}): Promise<T> {
    const { env, say } = this.#context
    const firstResponse = new Deadline(env.clock, this.#target.timeoutMs)
    const isRetriable = (error: unknown, loop: RetryLoop): boolean => {
      if (once || !(error instanceof TransientFailure)) return false
      if (error.mayBeDone && !isRepeatable) return false
      if (!this.#hasResponded && (loop.attempt >= UNANSWERED_ATTEMPTS_MAX || firstResponse.leftMs === 0)) return false
      if (loop.attempt === 1) say(`retrying: ${error.message}`)
      return true
    }
    const timeoutMs = TIMEOUTS_TO_RETRY * this.#target.timeoutMs
    return retry(env, { delay: RETRY_MS, timeoutMs, timeoutFrom: 'first-failure', isRetriable }, attempt)
  }

  /** Tries each address in turn, and remembers the one that responds as the first to try. Throws `Failure`. */
  async #request<T>(
    method: HttpCall['method'],
    path: string,
    body?: unknown,
    { base = CLUSTER_PATH, isLarge = false, isRepeatable = true } = {},
  ): Promise<T> {
    const { env } = this.#context
    const { timeoutMs } = this.#target
    // A large response that is still arriving must not be fetched again from another node.
    const deadline = method === 'GET' && !isLarge ? new Deadline(env.clock, timeoutMs) : undefined
    const { addresses, entry } = await this.#locate()
    const queue = [...addresses]
    const asked = new Set<string>()
    const call = async (address: Address, limits: CallLimits): Promise<Outcome | undefined> => {
      if (asked.has(hostPort(address))) return undefined
      asked.add(hostPort(address))
      const hurry = isLarge && queue.length > 0 && { timeoutMs: QUICK_TIMEOUT_MS }
      return this.#requestFrom(address, { method, base, path, body, ...limits, ...hurry })
    }
    const errors = new Map<string, Error | ErrorBody>()
    for await (const { address, result } of hedgedCalls(env, { queue, timeoutMs, deadline, call })) {
      const outcome = await result
      if (outcome === undefined) continue
      this.#hasResponded ||= outcome.kind !== 'silent'
      if (outcome.kind === 'answer') {
        this.#route = { entry, addresses: [address, ...addresses.filter((other) => other !== address)] }
        return outcome.value as T
      }
      const isOlder = outcome.kind === 'error' && isUnknownRoute(outcome.error)
      if (outcome.kind === 'error' && isUndecided(outcome.error)) {
        throw new TransientFailure(outcome.error.message, true)
      }
      if (outcome.kind === 'silent' && !isRepeatable && wasConnected(outcome.error)) {
        const text = `${hostPort(address)}: ${outcome.error.message}; the change may still take effect`
        throw new TransientFailure(text, true)
      }
      if (outcome.kind === 'error' && !isOlder && !shouldTryAnotherNode(outcome.error)) {
        throw new Failure(explained(outcome.error, entry), { cause: outcome.error })
      }
      errors.set(hostPort(address), isOlder ? new Error(OLDER_NODE) : outcome.error)
      const node = outcome.kind === 'error' ? outcome.error.node : undefined
      const other = node === undefined ? undefined : await this.#addressOf(address, node)
      if (other !== undefined) queue.unshift(other)
    }
    this.#isRouteOutdated = entry.verify !== undefined
    const isTransient = [...errors.values()].some((error) =>
      error instanceof NetError
        ? this.#hasResponded || wasConnected(error)
        : 'code' in error && ['NO_LEADER', 'NOT_READY'].includes(error.code),
    )
    const text = allFailedText(errors)
    throw isTransient ? new TransientFailure(text, false) : new NoNodeAvailable(text)
  }

  async #requestFrom(
    address: Address,
    asked: Partial<CallLimits> & {
      readonly method: HttpCall['method']
      readonly base?: string
      readonly path: string
      readonly body?: unknown
    },
  ): Promise<Outcome> {
    const { method, base = CLUSTER_PATH, path, body, signal } = asked
    // `check` throws if a password would cross the network unencrypted, and `checkSecrets` if secrets in the exchange
    // would. `verify` throws unless an address that the cluster reported belongs to that cluster.
    const { check, checkSecrets, verify, oauthHeaders, kerberosHeaders, ...entry } = (await this.#locate()).entry
    const headerSource = oauthHeaders ?? kerberosHeaders
    const timeoutMs = Math.min(asked.timeoutMs ?? Infinity, this.#target.timeoutMs)
    check(address)
    if (/^\/(metadata\?secrets=true|webhooks\/(set|rotate))/.test(path)) checkSecrets(address)
    try {
      await verify?.(address)
      const answer = await this.#context.callHttp(address, {
        method,
        path: `${base}${path}`,
        ...entry,
        ...(headerSource && { headers: await headerSource(address, { tls: entry.tls, timeoutMs }) }),
        timeoutMs,
        signal,
        ...(body === undefined ? {} : { body }),
      })
      return outcomeOf(answer, address)
    } catch (error) {
      if (!(error instanceof NetError)) throw error
      if (error instanceof NoCredential) return { kind: 'silent', error }
      const hint = entry.tls === undefined ? '' : tlsErrorHint(error.message)
      return { kind: 'silent', error: new NetError(error.code, `${error.message}${hint}`) }
    }
  }

  /**
   * Asks the node at `through` for the HTTP address of node `nodeId`. Returns undefined if the address is not known.
   */
  async #addressOf(through: Address, nodeId: number): Promise<Address | undefined> {
    const outcome = await this.#requestFrom(through, { method: 'GET', path: '' })
    if (outcome.kind !== 'answer') return undefined
    const { nodes } = outcome.value as ClusterStatus
    const http = nodes.find((node) => node.nodeId === nodeId)?.http ?? null
    return http === null ? undefined : parseAddress(http, `node ${nodeId}`)
  }
}

const METADATA_PATH = '/metadata'
const ICEBERG_PATH = '/iceberg'
const OLDER_NODE = 'that node runs an older version; upgrade it first'

function explained(
  { code, message }: ErrorBody,
  { headers, oauthHeaders, kerberosHeaders }: HttpRequestCredentials,
): string {
  if (code === 'HTTPS_REQUIRED') {
    return `${message}; write https://host:port, or give a --command-config with security.protocol=SSL or SASL_SSL`
  }
  if (code === 'UNAUTHORIZED' && oauthHeaders !== undefined) return oauthRefusalText(message)
  if (kerberosHeaders !== undefined) return message
  return code === 'UNAUTHORIZED' && headers?.['authorization'] === undefined ? anonymousRefusalText(message) : message
}

/** Whether the node lacks the requested API path. All Chronik versions use the same error message for that. */
function isUnknownRoute({ code, message }: ErrorBody): boolean {
  const paths = [`${CLUSTER_PATH}/`, `${API_PATH}${ICEBERG_PATH}`]
  return code === 'NOT_FOUND' && paths.some((path) => message.startsWith(`there is no ${path}`))
}

/** Whether another node might be able to serve the request that failed with this error. */
function shouldTryAnotherNode({ code }: ErrorBody): boolean {
  return ['NOT_LEADER', 'NO_LEADER', 'NOT_READY', 'INTERNAL'].includes(code)
}

/** Whether the outcome is unknown: the node could not learn if the controller or leader applied the request. */
function isUndecided({ code }: ErrorBody): boolean {
  return ['TIMED_OUT', 'REQUEST_TIMED_OUT', 'UNREACHABLE', 'NOT_CONTROLLER'].includes(code)
}

/** Whether the connection was established, so that the request may have arrived. */
function wasConnected({ code }: NetError): boolean {
  return ['ECONNRESET', 'EPIPE', 'ETIMEDOUT'].includes(code)
}

function outcomeOf({ status, body }: HttpAnswer, address: Address): Outcome {
  const value = tryParseJson(body)
  if (typeof value !== 'object' || value === null) throw notChronikFailure(address)
  const { error, ...result } = value as { readonly error?: Partial<ErrorBody> }
  if (status === 200 || error?.code === 'INCOMPLETE') return { kind: 'answer', value: status === 200 ? value : result }
  if (error?.code === undefined || error.message === undefined) throw notChronikFailure(address)
  return { kind: 'error', error: { ...error, code: error.code, message: error.message } }
}

function notChronikFailure(address: Address): Failure {
  return new Failure(`${hostPort(address)} is not a Chronik HTTP API; give a node's HTTP address with --http host:port`)
}

function allFailedText(errors: ReadonlyMap<string, Error | ErrorBody>): string {
  const nothingThere = [...errors.values()].every((error) => error instanceof NetError && error.code === 'ECONNREFUSED')
  const noCredential = [...errors.values()].find((error) => error instanceof NoCredential)
  if (noCredential !== undefined) return noCredential.message
  if (!nothingThere) return [...errors].map(([address, { message }]) => `${address}: ${message}`).join('; ')
  const where = [...errors.keys()].join(', ')
  return (
    `no HTTP server responds at ${where}; give a node's HTTP address with --http host:port, ` +
    `or start a node with "chronik start" or "chronik dev"`
  )
}
