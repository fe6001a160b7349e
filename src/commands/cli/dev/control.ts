// The control channel between commands and a running supervisor, the `chronik dev` process that runs a local cluster's
// nodes. The supervisor serves HTTP on its own loopback port, and records the port and a token in `dev.json`, which
// only its user can read. (A Unix socket path would be limited to about 100 bytes.)

import { tryParseJson } from '#foundation/base/try-parse.ts'
import type { Http, HttpRequest, HttpResponse } from '#foundation/env/http.ts'
import { NetError, type NetListener } from '#foundation/env/network.ts'
import type { HttpRequestSender } from '#commands/cli-common/connect/admin-client.ts'
import { Failure } from '#foundation/base/failure.ts'
import { DEV_ACTIONS, type DevAction, type DevCluster, type DevNodeReport } from './dev-cluster.ts'
import type { DevNodeStatus } from './dev-node.ts'
import type { DevIcebergWriter, DevWriterStatus } from './iceberg-writer.ts'

const PATH = '/dev'
const HOST = '127.0.0.1'
/** Longer than the supervisor waits for a node to exit. */
const TIMEOUT_MS = 20_000

export interface SupervisorEndpoint {
  readonly pid: number
  readonly port: number
  readonly token: string
}

export interface DevStatus {
  readonly supervisor: { readonly pid: number; readonly directory: string }
  readonly nodes: readonly DevNodeReport[]
  /** The process that copies topics into Iceberg tables. */
  readonly icebergWriter: DevWriterStatus
}

/** A request to the supervisor. `nodes: 'all'` selects every node that the action would change. */
export type SupervisorControlRequest =
  | { readonly action: 'status' }
  | { readonly action: DevAction; readonly nodes: readonly number[] | 'all' }

interface Answer {
  readonly status?: DevStatus
  readonly nodes?: readonly DevNodeStatus[]
  readonly error?: { readonly message: string; readonly exitCode: Failure['exitCode'] }
}

export function startSupervisorControlServer(
  http: Http,
  options: {
    readonly cluster: DevCluster
    readonly writer: Pick<DevIcebergWriter, 'status'>
    readonly token: string
    readonly supervisor: DevStatus['supervisor']
  },
): Promise<NetListener> {
  return http.listen({ host: HOST, port: 0 }, async (request) => {
    const asked = requestOf(request, options.token)
    if (asked === undefined) return json(403, { error: { message: 'invalid control request or token', exitCode: 1 } })
    try {
      return json(200, await perform(asked, options))
    } catch (error) {
      const { message, exitCode } =
        error instanceof Failure
          ? error
          : { message: `internal error in the supervisor: ${String(error)}`, exitCode: 1 as const }
      return json(200, { error: { message, exitCode } })
    }
  })
}

function requestOf(request: HttpRequest, token: string): SupervisorControlRequest | undefined {
  if (request.method !== 'POST' || request.path !== PATH) return undefined
  const body = tryParseJson(request.body)
  if (typeof body !== 'object' || body === null || !('token' in body)) return undefined
  if (body.token !== token || !('action' in body)) return undefined
  if (body.action === 'status') return { action: 'status' }
  const action = DEV_ACTIONS.find((name) => name === body.action)
  if (action === undefined || !('nodes' in body)) return undefined
  if (body.nodes === 'all') return { action, nodes: 'all' }
  if (!Array.isArray(body.nodes)) return undefined
  const nodes = body.nodes.filter((id): id is number => typeof id === 'number')
  return { action, nodes }
}

/** For `all`: the nodes that the action would change. If there are none, it fails for each node. */
function nodeIdsFor(action: DevAction, nodes: readonly { readonly status: DevNodeStatus }[]): number[] {
  const all = nodes.map(({ status }) => status)
  const wanted = all.filter(({ state }) => {
    if (action === 'restart') return true
    if (action === 'resume') return state === 'paused'
    return state !== 'killed' && state !== 'stopped' && (action !== 'pause' || state !== 'paused')
  })
  return (wanted.length > 0 ? wanted : all).map(({ nodeId }) => nodeId)
}

async function perform(
  asked: SupervisorControlRequest,
  { cluster, writer, supervisor }: Parameters<typeof startSupervisorControlServer>[1],
): Promise<Answer> {
  if (asked.action === 'status') {
    return { status: { supervisor, nodes: await cluster.report(), icebergWriter: writer.status } }
  }
  const { action, nodes } = asked
  const ids = nodes === 'all' ? nodeIdsFor(action, cluster.nodes) : nodes
  return { nodes: await cluster.act(action, ids) }
}

function json(status: number, answer: Answer): HttpResponse {
  return { status, contentType: 'application/json', body: JSON.stringify(answer) }
}

/**
 * Returns undefined if no supervisor responds at the recorded port. Throws `Failure` if the supervisor rejects the
 * request.
 */
export async function callSupervisor(
  callHttp: HttpRequestSender,
  { port, token }: SupervisorEndpoint,
  request: SupervisorControlRequest,
): Promise<Answer | undefined> {
  try {
    const { status, body } = await callHttp(
      { host: HOST, port },
      { method: 'POST', path: PATH, body: { ...request, token }, timeoutMs: TIMEOUT_MS },
    )
    const answer = tryParseJson(body)
    // An unexpected response means that the supervisor is gone and another program now uses its port.
    if (status !== 200 || typeof answer !== 'object' || answer === null) return undefined
    const { error } = answer as Answer
    if (error === undefined) return answer
    throw new Failure(error.message, { exitCode: error.exitCode })
  } catch (error) {
    if (error instanceof NetError && error.code !== 'ETIMEDOUT') return undefined
    throw error instanceof NetError
      ? new Failure(`the supervisor does not respond: ${error.message}`, { cause: error })
      : error
  }
}
