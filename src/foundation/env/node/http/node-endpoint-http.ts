// Implements `EndpointHttp` with node:http. A connection goes only to addresses that were checked after its own lookup,
// so a name that changes its addresses gains nothing.

import { type LookupAddress, promises as dns } from 'node:dns'
import { isIP } from 'node:net'
import { callbackify } from 'node:util'
import type { EndpointHttp, EndpointHttpOptions } from '../../endpoint-http.ts'
import { NetError } from '../../network.ts'
import { HostNames } from '../network/host-names.ts'
import { exchange } from './http-exchange.ts'
import { hostOf, portOf } from './proxy-choice.ts'

/** Shorter than Node's own servers keep a connection, so that a request does not race with the close. */
const IDLE_MS = 4_000
/** A longer response is not read, and its connection is closed. */
const RESPONSE_BYTES_MAX = 64 * 1024

/** Resolves with at least one address, or rejects. */
export type AddressResolver = (host: string) => Promise<readonly string[]>

/** Asks the DNS servers directly. getaddrinfo would take one of a few threads, which one slow name could fill. */
async function resolveInDns(host: string): Promise<readonly string[]> {
  if (host === 'localhost') return ['127.0.0.1', '::1']
  const answers = await Promise.allSettled([dns.resolve4(host), dns.resolve6(host)])
  const addresses = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []))
  if (addresses.length > 0) return addresses
  const [{ reason: cause }] = answers as [PromiseRejectedResult, unknown]
  const isUnknown = [dns.NOTFOUND, dns.NODATA].includes((cause as NodeJS.ErrnoException).code as never)
  throw Object.assign(new Error(`${host} does not resolve`, { cause }), { code: isUnknown ? 'ENOTFOUND' : 'EAI_AGAIN' })
}

export function openNodeEndpointHttp(
  options: EndpointHttpOptions,
  resolve: AddressResolver = resolveInDns,
): EndpointHttp {
  const { timeoutMs, authorities, refusalOf } = options
  const url = new URL(options.url)
  const host = hostOf(url)
  const check = (address: string): LookupAddress => {
    const refusal = refusalOf(address)
    if (refusal !== undefined) throw new NetError('EACCES', refusal)
    return { address, family: isIP(address) }
  }
  const lookUp = callbackify(async (name: string, _options: object) => (await resolve(name)).map(check))
  const names = new HostNames(lookUp)
  const isTls = url.protocol === 'https:'
  const agent = new (process.getBuiltinModule(isTls ? 'node:https' : 'node:http').Agent)({
    keepAlive: true,
    timeout: IDLE_MS,
  })
  const tls = isTls ? { ...(authorities && { authorities }) } : undefined
  const route = {
    tls,
    host,
    port: portOf(url),
    path: `${url.pathname}${url.search}`,
    method: 'POST',
    agent,
    names,
    timeoutMs,
  }
  // Node looks up no IP literal.
  const literalRefusal = isIP(host) > 0 ? refusalOf(host) : undefined
  let isClosed = false
  return {
    async post(headers, body) {
      if (isClosed) throw new NetError('ECONNRESET', 'the client is closed')
      if (literalRefusal !== undefined) throw new NetError('EACCES', literalRefusal)
      const sent = { ...headers, host: url.host, 'content-length': body.length }
      return exchange({ ...route, headers: sent, body, bytesMax: RESPONSE_BYTES_MAX, truncatesBody: true })
    },
    close() {
      isClosed = true
      agent.destroy()
    },
  }
}
