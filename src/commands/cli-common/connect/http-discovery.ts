// Finds the nodes' HTTP addresses through the bootstrap servers (decision 0101). An address gets credentials only after
// it has identified itself as a node of that cluster, and only if the transport exposes them no more than the Kafka
// connection does. A node identifies itself by its fingerprint, a hash that it reports over both protocols. The result
// is a route: the addresses to try, with their TLS settings and credentials (`entry`).

import { IDENTITY_PATH } from '#node/admin/api-path.ts'
import { Failure } from '#foundation/base/failure.ts'
import { hostPort, isLoopback } from '#foundation/base/hosts.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { describeHttpEndpoints, type HttpEndpoint, type HttpEndpoints } from '#clients/client/admin/http-endpoints.ts'
import { RequestError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { NetError } from '#foundation/env/network.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { AdminCliContext, AdminConnectionOptions } from './admin-client.ts'
import { retryOnceIfLost, withUnconnectedCluster } from './cluster-access.ts'
import { tlsErrorHint } from './cluster-errors.ts'
import type { CommandConfig } from './command-config.ts'
import { DEFAULT_HTTP_ADDRESSES, HttpNotFound, type HttpRequestCredentials, type HttpRoute } from './http-route.ts'

export interface HttpDiscoveryOptions {
  readonly access: AdminConnectionOptions
  readonly config: CommandConfig | undefined
  /** Uses TLS exactly if the Kafka connection does. */
  readonly entry: HttpRequestCredentials
  readonly bootstrap: readonly Address[]
  /** Addresses from the environment or the properties file, which may or may not belong to this cluster. */
  readonly configured: readonly Address[]
  /** The route to use if the bootstrap servers cannot be asked, or are too old to tell. */
  readonly fallback: HttpRoute | undefined
  readonly probeTimeoutMs: number
  /** An open client for the bootstrap servers. Without one, each discovery opens its own. */
  readonly cluster: Cluster | undefined
}

/** The head start of the likeliest address, after which all others are probed too. */
const HEDGE_MS = 250
/** How long an address is used without asking for its identity again. Another cluster may come to listen there. */
const VERIFIED_MS = 5000
const PROBLEMS_SHOWN_MAX = 4

/** Why an address cannot be used. */
class Unusable extends Error {
  /**
   * `needs-tls`: a node of the cluster listens there, but plaintext will not do. `unnamed`: the user has not named the
   * host.
   */
  readonly kind: 'unreachable' | 'refused' | 'needs-tls' | 'unnamed'
  readonly address: Address

  constructor(kind: Unusable['kind'], address: Address, message: string) {
    super(escapeControlCharacters(message))
    this.kind = kind
    this.address = address
  }
}

export class HttpDiscovery {
  readonly #context: AdminCliContext
  readonly #options: HttpDiscoveryOptions
  #last: HttpRoute | undefined

  constructor(context: AdminCliContext, options: HttpDiscoveryOptions) {
    this.#context = context
    this.#options = options
  }

  /**
   * Asks the cluster again. Throws HttpNotFound, unless an earlier call found a route, whose nodes may yet come back.
   */
  async locate(): Promise<HttpRoute> {
    try {
      return (this.#last = await this.#discover())
    } catch (error) {
      if (!(error instanceof HttpNotFound) || this.#last === undefined) throw error
      return this.#last
    }
  }

  async #discover(): Promise<HttpRoute> {
    const { configured } = this.#options
    // The fallback is unverified, so it must not replace a route that was found.
    const fallback = this.#last === undefined ? this.#options.fallback : undefined
    let endpoints: HttpEndpoints
    try {
      endpoints = await this.#askBootstrapServers()
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      if (fallback !== undefined) return fallback
      const advice = "a node's HTTP address, given with --http host:port, works without its Kafka listener"
      throw new HttpNotFound(`${error.message}; ${advice}`, { mayPass: error.cause instanceof RequestError })
    }
    const { asked, nodes } = endpoints
    const at = hostPort(asked)
    if (nodes === 'not-chronik') {
      throw new HttpNotFound(
        `${at} is a Kafka broker, but not a Chronik node, so it has no HTTP API or schema registry`,
      )
    }
    if (nodes === 'older-version') {
      throw new HttpNotFound(
        `${at} runs an older version of Chronik, which does not report its HTTP address; give it with --http host:port`,
      )
    }
    if (nodes.length === 0) {
      throw new HttpNotFound(`HTTP is off on every node of the cluster at ${at}; start one with --http host:port`)
    }
    const fingerprints = new Set(nodes.map(({ fingerprint }) => fingerprint))
    return this.#firstUsable(candidatesOf(asked, nodes, configured), fingerprints, at)
  }

  #askBootstrapServers(): Promise<HttpEndpoints> {
    const { access, cluster } = this.#options
    if (cluster !== undefined) return describeHttpEndpoints(cluster)
    // An older cluster's HTTP API must be found too, to show its status and to finalize its upgrade.
    return withUnconnectedCluster(this.#context, { ...access, acceptsOlderCluster: true }, (own) =>
      retryOnceIfLost(() => describeHttpEndpoints(own)),
    )
  }

  async #firstUsable(
    candidates: readonly Address[],
    fingerprints: ReadonlySet<string>,
    at: string,
  ): Promise<HttpRoute> {
    const found = new AbortController()
    const firstFailed = new AbortController()
    const headStart = sleepFor(this.#context.env.timers, HEDGE_MS, AbortSignal.any([found.signal, firstFailed.signal]))
    const attempts = candidates.map(async (address, i) => {
      if (i > 0) await headStart
      found.signal.throwIfAborted()
      try {
        return { address, entry: await this.#entryFor(address, fingerprints, found.signal) }
      } catch (error) {
        firstFailed.abort()
        throw error
      }
    })
    try {
      const { address, entry } = await Promise.any(attempts)
      return {
        addresses: [address, ...candidates.filter((other) => other !== address)],
        entry: { ...entry, check: () => undefined, verify: this.#verifier(address, entry, fingerprints) },
      }
    } catch (error) {
      if (!(error instanceof AggregateError)) throw error
      const errors: readonly unknown[] = error.errors
      const problems = errors.filter((error) => error instanceof Unusable)
      throw errors.find((error) => !(error instanceof Unusable)) ?? noUsableAddress(at, problems)
    } finally {
      found.abort()
    }
  }

  /** The transport may be stronger than that of the Kafka connection, but never weaker. Throws Unusable. */
  async #entryFor(
    address: Address,
    fingerprints: ReadonlySet<string>,
    signal: AbortSignal,
  ): Promise<HttpRequestCredentials> {
    const { entry } = this.#options
    try {
      await this.#probe(address, entry, fingerprints, signal)
      return entry
    } catch (error) {
      if (!(error instanceof Unusable) || error.kind !== 'needs-tls' || entry.tls !== undefined) throw error
      const encrypted = { ...entry, tls: {}, checkSecrets: () => undefined }
      await this.#probe(address, encrypted, fingerprints, signal).catch((other: unknown) => {
        throw other instanceof Unusable && other.kind !== 'unnamed' ? error : other
      })
      return encrypted
    }
  }

  #verifier(
    first: Address,
    entry: HttpRequestCredentials,
    fingerprints: ReadonlySet<string>,
  ): (address: Address) => Promise<void> {
    const { clock } = this.#context.env
    const verifiedAtMs = new Map([[hostPort(first), clock.monotonicMs()]])
    return async (address) => {
      if (clock.monotonicMs() - (verifiedAtMs.get(hostPort(address)) ?? -Infinity) < VERIFIED_MS) return
      await this.#probe(address, entry, fingerprints).catch((error: unknown) => {
        // The code tells the caller that its own request was not sent.
        throw error instanceof Unusable ? new NetError('ECONNREFUSED', error.message) : error
      })
      verifiedAtMs.set(hostPort(address), clock.monotonicMs())
    }
  }

  /** Sends no password or token. Throws Unusable. */
  async #probe(
    address: Address,
    entry: HttpRequestCredentials,
    fingerprints: ReadonlySet<string>,
    signal?: AbortSignal,
  ): Promise<void> {
    const { tls } = entry
    const call = { method: 'GET', path: IDENTITY_PATH, tls, timeoutMs: this.#options.probeTimeoutMs, signal } as const
    const { status, body } = await this.#context.callHttp(address, call).catch((error: unknown) => {
      if (!(error instanceof NetError)) throw error
      const hint = tls === undefined ? '' : tlsErrorHint(error.message, undefined, noTlsHint(address))
      if (hint !== '') throw new Unusable('refused', address, `${error.message.trim()}${hint}`)
      throw new Unusable(
        'unreachable',
        address,
        error.code === 'ECONNREFUSED' ? 'nothing listens there' : error.message,
      )
    })
    const { fingerprint, oauth, kerberosPrincipal, error } = (tryParseJson(body) ?? {}) as IdentityResponse
    if (error?.code === 'HTTPS_REQUIRED') throw new Unusable('needs-tls', address, HTTPS_REQUIRED)
    if (status !== 404 && typeof error?.message === 'string') {
      throw new Unusable(status >= 500 ? 'unreachable' : 'refused', address, error.message)
    }
    if (typeof fingerprint !== 'string' || !fingerprints.has(fingerprint)) {
      const what = fingerprint === undefined ? OTHER_PROGRAM : 'a node of another cluster listens there'
      throw new Unusable('unreachable', address, what)
    }
    const sendsOAuth = entry.oauthHeaders !== undefined && oauth !== undefined
    const sendsTicket = entry.kerberosHeaders !== undefined && kerberosPrincipal !== undefined
    const exposed =
      sendsOAuth || sendsTicket ? exposedToken(address) : exposedCredential(address, entry, this.#options.config)
    if (exposed === undefined || (tls !== undefined && this.#isTrustedName(address))) return
    if (tls !== undefined) {
      const advice = `if it belongs to the cluster, give it with --http https://${hostPort(address)}`
      throw new Unusable(
        'unnamed',
        address,
        `${exposed} is not sent to a host that only an unencrypted response names; ${advice}`,
      )
    }
    const advice = `use TLS (docs/operations/security.md), or allow it with --http http://${hostPort(address)}`
    throw new Unusable('needs-tls', address, `${exposed} would be sent unencrypted; ${advice}`)
  }

  /**
   * A certificate proves only a name. Without TLS on the Kafka connection, anyone on the way could have supplied that
   * name.
   */
  #isTrustedName({ host }: Address): boolean {
    const { entry, bootstrap, configured } = this.#options
    return entry.tls !== undefined || [...bootstrap, ...configured].some((named) => named.host === host)
  }
}

interface IdentityResponse {
  readonly fingerprint?: unknown
  readonly oauth?: unknown
  readonly kerberosPrincipal?: unknown
  readonly error?: { readonly code?: unknown; readonly message?: unknown } | null
}

const OTHER_PROGRAM = 'another program, or an older version, listens there'
const HTTPS_REQUIRED =
  'it requires HTTPS, with a certificate that this client does not trust; connect to a TLS listener with --command-config, ' +
  'or name its CA in NODE_EXTRA_CA_CERTS'

const noTlsHint = (address: Address): string =>
  ' (the Kafka connection uses TLS, but this port does not; give it a certificate, ' +
  `or allow plaintext with --http http://${hostPort(address)})`

/**
 * The addresses at which the nodes may be reachable from here, the likeliest first. A node knows its HTTP port, but
 * behind a published container port or a NAT only the client knows a host that leads to it: the one that works for the
 * Kafka protocol.
 */
function candidatesOf(asked: Address, nodes: readonly HttpEndpoint[], configured: readonly Address[]): Address[] {
  const askedNode = nodes.filter(({ kafka }) => kafka?.port === asked.port)
  const all = [
    ...[...askedNode, ...nodes].map(({ http }) => ({ host: asked.host, port: http.port })),
    ...nodes.flatMap(({ http, kafka }) => (kafka === undefined ? [] : { host: kafka.host, port: http.port })),
    ...nodes.map(({ http }) => http),
    ...configured,
    // By default, the API accepts only callers on the loopback interface.
    ...DEFAULT_HTTP_ADDRESSES.filter(({ port }) => nodes.some(({ http }) => http.port === port)),
  ]
  return [...new Map(all.map((address) => [hostPort(address), address])).values()]
}

const exposedToken = ({ host }: Address): string | undefined => (isLoopback(host) ? undefined : 'the token')

/**
 * Names the credential that plain HTTP to this address would expose. SCRAM never sends the password, whereas HTTP Basic
 * does.
 */
function exposedCredential(
  address: Address,
  { headers }: HttpRequestCredentials,
  config: CommandConfig | undefined,
): string | undefined {
  const authorization = headers?.['authorization']
  if (authorization === undefined) return undefined
  if (authorization.startsWith('Bearer ')) return exposedToken(address)
  // A command without any address sends the password to the default addresses too.
  const isAllowed =
    config?.connection.login?.mechanism === 'PLAIN'
      ? isLoopback(address.host)
      : DEFAULT_HTTP_ADDRESSES.some((known) => hostPort(known) === hostPort(address))
  return isAllowed ? undefined : 'the password'
}

function noUsableAddress(at: string, problems: readonly Unusable[]): HttpNotFound {
  const refusal = problems.find(({ kind }) => kind !== 'unreachable')
  const line = ({ address, message }: Unusable): string => `${hostPort(address)}: ${message}`
  if (refusal !== undefined)
    return new HttpNotFound(`cannot use the HTTP API of the cluster at ${at}: ${line(refusal)}`)
  const shown = problems.slice(0, PROBLEMS_SHOWN_MAX).map(line)
  if (problems.length > shown.length) shown.push(`${problems.length - shown.length} more`)
  return new HttpNotFound(
    `the HTTP port of the cluster at ${at} is not reachable (${shown.join('; ')}). If a container publishes it under another ` +
      'number, or a proxy serves it, give that address with --http host:port. Otherwise publish the port, and let the node ' +
      'accept other machines (http=0.0.0.0:6092, http.api=all)',
    { mayPass: true },
  )
}
