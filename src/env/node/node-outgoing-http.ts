// The outgoing HTTP port of the real world.

import type { Agent } from 'node:http'
import { NetError } from '../network.ts'
import type { OutgoingAnswer, OutgoingHttp, OutgoingRequest } from '../outgoing-http.ts'
import { HostNames } from './host-names.ts'
import type { Exchange } from './http-exchange.ts'
import { type Environment, hostOf, portOf, proxyFor } from './proxy-choice.ts'
import { serverNameOf, tunnelAgent } from './proxy-tunnel.ts'

/** To one address; further requests wait for a free connection. */
const CONNECTIONS_MAX = 32
/** Servers close idle connections a few seconds later, and a request that is sent at that moment fails. */
const IDLE_MS = 10_000
/** The connections that an agent keeps do not delay the end of the process. */
const KEEPING = { keepAlive: true, maxSockets: CONNECTIONS_MAX, timeout: IDLE_MS }

type Route = Pick<Exchange, 'tls' | 'host' | 'port' | 'path' | 'headers' | 'agent'>

export class NodeOutgoingHttp implements OutgoingHttp {
  readonly #agents = new Map<'http' | 'https' | 'tunnel', Agent>()
  readonly #names: HostNames
  readonly #environment: Environment

  /** `environment` names the proxy, for requests that ask for one. */
  constructor(names = new HostNames(), environment: Environment = process.env) {
    this.#names = names
    this.#environment = environment
  }

  async send(request: OutgoingRequest): Promise<OutgoingAnswer> {
    const { url, method = 'GET', headers = {}, body } = request
    const to = URL.parse(url)
    if (to === null || !['http:', 'https:'].includes(to.protocol) || to.username !== '') {
      // Without the URL, which may contain a password.
      throw new NetError('EINVAL', 'the URL must be http or https, without a user name')
    }
    const bytes = typeof body === 'string' ? Buffer.byteLength(body) : body?.bytes
    const length = bytes === undefined ? {} : { 'content-length': bytes }
    const route = this.#routeOf(to, request)
    // Few nodes ever send a request.
    const { exchange } = await import('./http-exchange.ts')
    return exchange({
      ...route,
      headers: { ...headers, ...route.headers, host: to.host, ...length },
      method,
      body,
      timeoutMs: request.timeoutMs,
      timesPauses: request.timesPauses,
      bytesMax: request.bytesMax,
      rangeOfWhole: request.rangeOfWhole,
      names: this.#names,
    })
  }

  #routeOf(to: URL, { authorities, keepsConnection, usesProxy }: OutgoingRequest): Route {
    const isTls = to.protocol === 'https:'
    const agentOf = (kind: 'http' | 'https'): Agent | undefined =>
      keepsConnection === true
        ? this.#kept(kind, () => new (process.getBuiltinModule(`node:${kind}`).Agent)(KEEPING))
        : undefined
    const direct = {
      tls: isTls ? { ...(authorities && { authorities }) } : undefined,
      host: hostOf(to),
      port: portOf(to),
      path: `${to.pathname}${to.search}`,
      headers: {},
    }
    const proxy = usesProxy === true ? proxyFor(to, this.#environment) : undefined
    if (proxy === undefined) return { ...direct, agent: agentOf(isTls ? 'https' : 'http') }
    if (isTls) {
      const agent =
        keepsConnection === true
          ? this.#kept('tunnel', () => tunnelAgent(proxy, this.#names, KEEPING))
          : tunnelAgent(proxy, this.#names, {})
      return { ...direct, agent }
    }
    // A proxy forwards plain HTTP itself, given the whole URL.
    return {
      tls: proxy.isTls ? { serverName: serverNameOf(proxy) } : undefined,
      host: proxy.host,
      port: proxy.port,
      headers: proxy.headers,
      path: `${to.origin}${direct.path}`,
      agent: agentOf(proxy.isTls ? 'https' : 'http'),
    }
  }

  #kept(kind: 'http' | 'https' | 'tunnel', create: () => Agent): Agent {
    const agent = this.#agents.get(kind) ?? create()
    this.#agents.set(kind, agent)
    return agent
  }
}
