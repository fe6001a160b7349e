// Health endpoints: `/livez` (the process runs and its event loop is responsive), `/readyz` (the node can serve clients) and
// `/readyz?in-sync` (all its replicas have also been in sync once since startup). Probes come from any machine and under any host
// name, so the responses reveal nothing else.

import type { HttpRequest, TextResponse } from '../env/http.ts'
import type { Readiness } from './cluster-admin.ts'

export interface ReadinessCriteria {
  /** If true, the node is not ready until all its replicas have been in sync once. */
  readonly inSync: boolean
}

/** Returns undefined if the path is not a health endpoint. */
export function serveHealthCheck(
  { method, path, query }: Pick<HttpRequest, 'method' | 'path' | 'query'>,
  readiness: (when: ReadinessCriteria) => Readiness,
): TextResponse | undefined {
  if (path !== '/livez' && path !== '/readyz') return undefined
  if (method !== 'GET' && method !== 'HEAD') {
    return { ...text(405, 'only GET and HEAD'), headers: { allow: 'GET, HEAD' } }
  }
  const inSync = new URLSearchParams(query).has('in-sync')
  const state: Readiness = path === '/readyz' ? readiness({ inSync }) : { ready: true }
  return state.ready ? text(200, 'ok') : text(503, `not ready: ${state.reason}`)
}

function text(status: number, body: string): TextResponse {
  return { status, contentType: 'text/plain; charset=utf-8', body: `${body}\n` }
}
