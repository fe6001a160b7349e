// A client of a schema registry's REST API: this cluster's, or another one that is being imported. A route is the
// addresses to try, with their TLS settings and credentials (`entry`).

import { Failure, usageError } from '#foundation/base/failure.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import type { ClientEnv } from '#clients/client/client-env.ts'
import { NetError } from '#foundation/env/network.ts'
import type { HttpAnswer, HttpCall } from '#foundation/env/node/http/http-client.ts'
import type { ConnectTls } from '#foundation/env/tls.ts'
import type { SchemaType } from '#foundation/schemas/schema.ts'
import type { AdminConnectionOptions, AdminCliContext } from '../connect/admin-client.ts'
import { LOGIN_HINT, oauthRefusalText } from '../connect/admin-credentials.ts'
import { timeoutMsOf } from '../connect/cluster-access.ts'
import { tlsErrorHint } from '../connect/cluster-errors.ts'
import { type CallLimits, hedgedCalls } from '../connect/hedged-calls.ts'
import type { HttpRequestCredentials, HttpRoute, HttpTarget } from '../connect/http-route.ts'
import { type HttpTargetOptions, resolveHttpTarget, TIMEOUTS_TO_RETRY } from '../connect/http-target.ts'
import { absolutePath } from '../paths.ts'
import { readSecret, USER_PASSWORD_SECRET_KIND } from '../secret.ts'
import { Deadline, narrowJitter, RetryLoop } from '#foundation/env/retry.ts'

export interface ReferenceJson {
  readonly name: string
  readonly subject: string
  readonly version: number
}

export interface SchemaJson {
  /** Defaults to Avro. */
  readonly schemaType?: SchemaType
  readonly schema: string
  readonly references?: readonly ReferenceJson[]
  readonly guid?: string
  readonly metadata?: unknown
  readonly ruleSet?: unknown
}

export interface VersionJson extends SchemaJson {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly deleted?: boolean
}

interface ClusterIdJson {
  readonly scope?: { readonly clusters?: { readonly 'kafka-cluster'?: string } }
}

export class RegistryResponseError extends Failure {
  readonly status: number
  /** Confluent's `error_code`. */
  readonly errorCode: number

  constructor(status: number, errorCode: number, message: string) {
    super(message)
    this.status = status
    this.errorCode = errorCode
  }
}

/** Thrown for a response that does not follow Confluent's schema registry API. */
export class NotARegistry extends Failure {}

/** Thrown if no address of the registry has served the request. */
export class RegistryUnavailable extends Failure {}

/** Thrown if the registry requires credentials, and the command has none for it. */
export class RegistryLoginRequired extends Failure {}

/** Thrown if the addresses lead to the registry of another cluster, whose schema ids mean other schemas. */
export class RegistryOfOtherCluster extends Failure {}

/** Returns the id of the cluster that the registry must belong to, or undefined if any registry will do. */
export type ExpectedClusterId = () => Promise<string | undefined>

/** How to reach a registry of another cluster or vendor. */
export interface SourceRegistryOptions {
  readonly timeout?: string
  readonly from: string
  readonly fromUser?: string
  readonly fromPasswordFile?: string
  readonly fromCa?: string
}

interface Endpoint extends HttpTarget {
  readonly basePath: string
  /** The value of --timeout. It replaces the defaults, which are generous. */
  readonly givenTimeoutMs: number | undefined
  readonly expectedClusterId?: ExpectedClusterId | undefined
  /** Advice for error messages about a wrong address, missing credentials or an untrusted certificate. */
  readonly hints: { readonly address: string; readonly login: string; readonly truststore?: string }
}

const FOREIGN_TIMEOUT_MS = 60_000
/** Longer than the registry may take to check a schema. */
const CHANGE_TIMEOUT_MS_MIN = 30_000
/** How long a request is retried while the registry has no leader or has stopped responding. */
const RETRY_TIMEOUT_MS = 60_000
/** Confluent's codes for a store that failed or timed out, and for an unreachable or unknown leader. */
const RETRIABLE_CODES: readonly number[] = [50001, 50002, 50003, 50004]
/** HTTP statuses of transient failures, which may also come from a proxy in front of the registry. */
const RETRIABLE_STATUSES: readonly number[] = [429, 502, 503, 504]
/** Error codes that guarantee that nothing changed: the registry has no leader, is busy, or is starting. */
const UNCHANGED_CODES: readonly number[] = [50004, 50301, 503, 429]

const isRetriableRefusal = (error: NetError | RegistryResponseError): boolean =>
  error instanceof RegistryResponseError &&
  (RETRIABLE_CODES.includes(error.errorCode) || RETRIABLE_STATUSES.includes(error.status))

const changedNothing = (error: NetError | RegistryResponseError): boolean =>
  error instanceof NetError ? error.code === 'ECONNREFUSED' : UNCHANGED_CODES.includes(error.errorCode)

const givenTimeoutMsOf = ({ timeout }: { readonly timeout?: string | undefined }): number | undefined =>
  timeout === undefined ? undefined : timeoutMsOf({ timeout })

export const urlEncodeSubject = (subject: string): string => encodeURIComponent(subject)

export class RegistryClient {
  readonly #callHttp: AdminCliContext['callHttp']
  readonly #env: ClientEnv
  readonly #endpoint: Endpoint
  /**
   * The addresses to try, starting with the one that responded last. Undefined until they are needed, and after all
   * have failed.
   */
  #route: Promise<HttpRoute> | undefined
  /**
   * True once the registry has responded. Until then, a refused connection means a wrong address rather than a restart.
   */
  #hasResponded = false

  private constructor({ callHttp, env }: AdminCliContext, endpoint: Endpoint) {
    this.#env = env
    this.#callHttp = callHttp
    this.#endpoint = endpoint
  }

  /**
   * The registry of the cluster that the command talks to. Sends nothing yet. With `expectedClusterId`, an address is
   * checked before each request, because another cluster may come to listen there.
   */
  static async open(
    context: AdminCliContext,
    access: AdminConnectionOptions,
    expectedClusterId?: ExpectedClusterId,
    options?: HttpTargetOptions,
  ): Promise<RegistryClient> {
    const hints = { address: "give a node's HTTP address with --http host:port", login: LOGIN_HINT }
    const target = await resolveHttpTarget(context, access, options)
    return new RegistryClient(context, {
      ...target,
      givenTimeoutMs: givenTimeoutMsOf(access),
      basePath: '/schema-registry',
      hints,
      expectedClusterId,
    })
  }

  /** A client for another cluster's or vendor's registry. It never sends this cluster's credentials. */
  static async foreign(context: AdminCliContext, options: SourceRegistryOptions): Promise<RegistryClient> {
    const url = URL.parse(options.from)
    if (url === null || !['http:', 'https:'].includes(url.protocol)) {
      throw usageError('--from: give the URL of the registry, such as http://schemas:8081')
    }
    if (url.username !== '' || url.password !== '') {
      throw usageError('--from: give the credentials with --from-user and --from-password-file')
    }
    if ((options.fromUser === undefined) !== (options.fromPasswordFile === undefined)) {
      throw usageError('give both --from-user and --from-password-file')
    }
    const usesTls = url.protocol === 'https:'
    if (options.fromCa !== undefined && !usesTls) throw usageError('--from-ca needs an https:// URL')
    let userInfo: string | undefined
    if (options.fromPasswordFile !== undefined) {
      const absolute = (path: string): string => absolutePath(path, context)
      const password = await readSecret(options.fromPasswordFile, USER_PASSWORD_SECRET_KIND, { ...context, absolute })
      userInfo = `${options.fromUser}:${password}`
    }
    const tls = options.fromCa === undefined ? {} : { authorities: await context.readFile(options.fromCa) }
    return RegistryClient.at(context, [url], {
      userInfo,
      tls,
      timeout: options.timeout,
      hints: {
        address: "check --from; the URL of a Chronik node's HTTP port ends in /schema-registry",
        login: 'the source requires authentication; give --from-user and --from-password-file',
        truststore: ' (give the CA certificates with --from-ca)',
      },
    })
  }

  /**
   * Creates a client for an external registry, whose `urls` differ only in host and port. `userInfo` is
   * `user:password`; `tls` is used only for https.
   */
  static at(
    context: AdminCliContext,
    urls: readonly [URL, ...URL[]],
    {
      userInfo,
      tls,
      hints,
      timeout,
    }: Pick<Endpoint, 'hints'> & {
      readonly timeout?: string | undefined
      readonly userInfo: string | undefined
      readonly tls: ConnectTls
    },
  ): RegistryClient {
    const [url] = urls
    const usesTls = url.protocol === 'https:'
    const headers = userInfo === undefined ? {} : { authorization: `Basic ${Buffer.from(userInfo).toString('base64')}` }
    const allow = (): void => undefined
    const route = {
      addresses: urls.map(({ hostname, port }) => ({
        host: hostname.replace(/^\[(.*)\]$/, '$1'),
        port: port === '' ? (usesTls ? 443 : 80) : Number(port),
      })),
      entry: { ...(usesTls ? { tls } : {}), headers, check: allow, checkSecrets: allow },
    }
    return new RegistryClient(context, {
      locate: () => Promise.resolve(route),
      timeoutMs: FOREIGN_TIMEOUT_MS,
      givenTimeoutMs: givenTimeoutMsOf({ timeout }),
      basePath: url.pathname.replace(/\/+$/, ''),
      hints,
    })
  }

  /** Whether the registry's URL selects a context. */
  get hasContext(): boolean {
    return /\/contexts\/[^/]+$/.test(this.#endpoint.basePath)
  }

  get timers(): ClientEnv['timers'] {
    return this.#env.timers
  }

  /**
   * Like all request methods, throws RegistryResponseError for an error response, or `Failure` if no registry responds.
   */
  get<T>(path: string): Promise<T> {
    return this.send<T>('GET', path)
  }

  /** Like `get`, but returns undefined for HTTP 404. */
  async find<T>(path: string): Promise<T | undefined> {
    try {
      return await this.get<T>(path)
    } catch (error) {
      if (error instanceof RegistryResponseError && error.status === 404) return undefined
      throw error
    }
  }

  version(subject: string, version: number | 'latest', query = ''): Promise<VersionJson> {
    return this.get(`/subjects/${urlEncodeSubject(subject)}/versions/${version}${query}`)
  }

  /**
   * Throws RegistryOfOtherCluster if the addresses that respond now all belong to other clusters. Any other fault is
   * left to the requests, since a command may never need a schema.
   */
  async refuseOtherCluster(): Promise<void> {
    const expected = await this.#endpoint.expectedClusterId?.()
    const route = await this.#locate().catch((error: unknown) => {
      if (!(error instanceof Failure)) throw error
    })
    if (route === undefined) return
    let ofOther: RegistryOfOtherCluster | undefined
    for (const address of route.addresses) {
      try {
        return await this.#checkCluster(address, route.entry, expected)
      } catch (error) {
        if (error instanceof RegistryOfOtherCluster) ofOther ??= error
        else if (!(error instanceof NetError || error instanceof Failure)) throw error
      }
    }
    if (ofOther !== undefined) throw ofOther
  }

  /**
   * Fails over to the next node, and retries during an election. A deletion whose outcome is unknown is not retried.
   */
  async send<T>(method: HttpCall['method'], path: string, body?: unknown): Promise<T> {
    const { hints, givenTimeoutMs } = this.#endpoint
    const timeoutMs = this.#timeoutMsOf(method)
    const retryMs = givenTimeoutMs === undefined ? RETRY_TIMEOUT_MS : TIMEOUTS_TO_RETRY * givenTimeoutMs
    const delay = { firstMs: 100, maxMs: 2000, jitter: narrowJitter(this.#env.random) }
    const loop = new RetryLoop(this.#env, { delay, timeoutMs: retryMs, timeoutFrom: 'first-failure' })
    for (;;) {
      const problems: string[] = []
      const expected = await this.#endpoint.expectedClusterId?.()
      let isTransient = false
      let ofOther: RegistryOfOtherCluster | undefined
      const deadline = method === 'GET' ? new Deadline(this.#env.clock, timeoutMs) : undefined
      const route = await this.#locate()
      const { entry } = route
      const call = async (address: Address, limits: CallLimits): Promise<unknown> => {
        await this.#checkCluster(address, entry, expected, method === 'GET' ? limits : undefined)
        return this.#sendTo(address, route, { method, path, body, ...limits })
      }
      const queue = [...route.addresses]
      for await (const { address, result } of hedgedCalls(this.#env, { queue, timeoutMs, deadline, call })) {
        try {
          return (await result) as T
        } catch (error) {
          if (error instanceof RegistryOfOtherCluster) {
            ofOther ??= error
            continue
          }
          const isUnavailable =
            error instanceof RegistryResponseError && (error.status >= 500 || isRetriableRefusal(error))
          if (!isUnavailable && !(error instanceof NetError)) throw error
          const hint = entry.tls === undefined ? '' : tlsErrorHint(error.message, hints.truststore)
          problems.push(`${hostPort(address)}: ${error.message}${hint}`)
          isTransient ||= isRetriableRefusal(error) || (error instanceof NetError && this.#hasResponded)
          // Do not retry a DELETE that may have succeeded, because repeating it for "latest" would delete another
          // version. Mode deletions are idempotent, so they are retried.
          if (method === 'DELETE' && !path.startsWith('/mode') && !changedNothing(error)) {
            throw new Failure(`${problems.join('; ')}; the deletion may or may not have happened`)
          }
        }
      }
      if (entry.verify !== undefined) this.#route = undefined
      if (!isTransient || !(await loop.again())) {
        throw (
          ofOther ??
          new RegistryUnavailable(`no schema registry is available (${problems.join('; ')}); ${hints.address}`)
        )
      }
    }
  }

  #timeoutMsOf(method: HttpCall['method']): number {
    const { givenTimeoutMs, timeoutMs } = this.#endpoint
    return givenTimeoutMs ?? Math.max(timeoutMs, method === 'GET' ? 0 : CHANGE_TIMEOUT_MS_MIN)
  }

  #locate(): Promise<HttpRoute> {
    return (this.#route ??= this.#endpoint.locate().catch((error: unknown) => {
      this.#route = undefined
      throw error instanceof Failure ? new RegistryUnavailable(error.message, { cause: error }) : error
    }))
  }

  async #checkCluster(
    address: Address,
    entry: HttpRequestCredentials,
    expected: string | undefined,
    limits: CallLimits = { timeoutMs: this.#timeoutMsOf('GET') },
  ): Promise<void> {
    if (expected === undefined) return
    const answer = await this.#call(address, entry, { method: 'GET', path: '/v1/metadata/id', ...limits })
    const found = (this.#valueOf(answer, address, entry) as ClusterIdJson | null)?.scope?.clusters?.['kafka-cluster']
    if (found === expected) return
    throw new RegistryOfOtherCluster(
      `the schema registry at ${hostPort(address)} belongs to the cluster ${found ?? 'without an id'}, but the brokers to ${expected}, ` +
        "so its schema ids mean other schemas; give the HTTP address of one of the brokers' nodes with --http host:port",
    )
  }

  async #sendTo(
    address: Address,
    { addresses, entry }: HttpRoute,
    call: Pick<HttpCall, 'method' | 'path' | 'body'> & CallLimits,
  ): Promise<unknown> {
    const answer = await this.#call(address, entry, call)
    this.#hasResponded = true
    // A refusal such as "subject not found" also shows that this address works.
    if (answer.status < 500 && !RETRIABLE_STATUSES.includes(answer.status)) {
      this.#route = Promise.resolve({ entry, addresses: [address, ...addresses.filter((other) => other !== address)] })
    }
    return this.#valueOf(answer, address, entry)
  }

  async #call(
    address: Address,
    entry: HttpRequestCredentials,
    call: Pick<HttpCall, 'method' | 'path' | 'body'> & CallLimits,
  ): Promise<HttpAnswer> {
    const { basePath } = this.#endpoint
    const { tls } = entry
    const headerSource = entry.oauthHeaders ?? entry.kerberosHeaders
    const { timeoutMs } = call
    entry.check(address)
    await entry.verify?.(address)
    const headers = headerSource === undefined ? (entry.headers ?? {}) : await headerSource(address, { tls, timeoutMs })
    const path = basePath + call.path
    return this.#callHttp(address, { ...call, path, tls, headers })
  }

  #valueOf({ status, body }: HttpAnswer, address: Address, entry: HttpRequestCredentials): unknown {
    const { hints } = this.#endpoint
    if (status === 401 && (entry.oauthHeaders ?? entry.kerberosHeaders) !== undefined) {
      const { message = hints.login } = (tryParseJson(body) ?? {}) as Record<string, unknown>
      throw new RegistryLoginRequired(entry.oauthHeaders ? oauthRefusalText(String(message)) : String(message))
    }
    if (status === 401 && entry.headers?.['authorization'] === undefined) {
      throw new RegistryLoginRequired(hints.login)
    }
    const value = tryParseJson(body)
    if (status === 200 && value !== undefined) return value
    const { error_code: code, message } = (value ?? {}) as Record<string, unknown>
    if (typeof code === 'number' && typeof message === 'string') {
      throw new RegistryResponseError(status, code, message)
    }
    if (RETRIABLE_STATUSES.includes(status)) throw new RegistryResponseError(status, 0, `HTTP status ${status}`)
    const at = hostPort(address)
    if (status === 401 || status === 403) throw new Failure(`${at} refused the credentials`)
    throw new NotARegistry(`${at} is not a schema registry (HTTP status ${status}); ${hints.address}`)
  }
}
