// Health endpoints: `/livez` (the process runs and its event loop is responsive), `/readyz` (the node can serve
// clients), `/readyz?in-sync` (all its replicas have also been in sync once since startup) and `/readyz?voter` (the
// same, for orchestrators that count ready nodes). Probes come from any machine and under any host name, so the
// responses reveal nothing else.

import type { HttpRequest, TextResponse } from '#foundation/env/http.ts'
import type { Readiness } from './cluster-admin.ts'

export interface ReadinessCriteria {
  /** If true, the node is not ready until all its replicas have been in sync once. */
  readonly inSync: boolean
  /**
   * If true, the question is whether a majority can count on the node. A demoted node that keeps up is then ready, and
   * one with a full disk is not. A node that was removed from the cluster says so (decision 0122).
   */
  readonly asVoter?: boolean
}

export function serveHealthCheck(
  { method, path, query }: Pick<HttpRequest, 'method' | 'path' | 'query'>,
  readiness: (when: ReadinessCriteria) => Readiness,
): TextResponse | undefined {
  if (path !== '/livez' && path !== '/readyz') return undefined
  if (method !== 'GET' && method !== 'HEAD') {
    return { ...text(405, 'only GET and HEAD'), headers: { allow: 'GET, HEAD' } }
  }
  const parameters = new URLSearchParams(query)
  const asVoter = parameters.has('voter')
  const inSync = asVoter || parameters.has('in-sync')
  const state: Readiness = path === '/readyz' ? readiness({ inSync, asVoter }) : { ready: true }
  return state.ready ? text(200, 'ok') : text(state.isRemoved === true ? 410 : 503, `not ready: ${state.reason}`)
}

function text(status: number, body: string): TextResponse {
  return { status, contentType: 'text/plain; charset=utf-8', body: `${body}\n` }
}
