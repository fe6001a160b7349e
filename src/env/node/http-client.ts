// One small HTTP request, for the command line's talk with a node.

import { hostPort } from '../../base/hosts.ts'
import type { NetAddress } from '../network.ts'
import type { ConnectTls } from '../tls.ts'
import { exchange } from './http-exchange.ts'

export interface HttpCall {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** With the query. */
  readonly path: string
  /** Sent as JSON. */
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>>
  /** How long the node may be silent: a large response takes as long as it needs. */
  readonly timeoutMs: number
  /** Absent: it is sent as it is. */
  readonly tls?: ConnectTls | undefined
}

export interface HttpAnswer {
  readonly status: number
  readonly body: string
}

/** A page of partitions is a few MB at most. */
const ANSWER_BYTES_MAX = 64 * 1024 * 1024

/** Fails with NetError: `ECONNREFUSED` when nothing was sent, `ETIMEDOUT` and others when nobody knows what was done. */
export async function callHttp(address: NetAddress, call: HttpCall): Promise<HttpAnswer> {
  const body = call.body === undefined ? undefined : JSON.stringify(call.body)
  const { status, body: answered } = await exchange({
    ...address,
    tls: call.tls,
    method: call.method,
    path: call.path,
    headers: {
      ...call.headers,
      host: hostPort(address),
      ...(body === undefined ? {} : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }),
    },
    body,
    timeoutMs: call.timeoutMs,
    timesPauses: true,
    bytesMax: ANSWER_BYTES_MAX,
  })
  return { status, body: new TextDecoder('utf-8', { ignoreBOM: true }).decode(answered) }
}
