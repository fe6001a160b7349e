// Serves the web console's static files. They contain no cluster data, so they need no authentication. The console's
// API requests are checked like those of any other caller.

import type { HttpRequest, HttpResponse } from '#foundation/env/http.ts'

/** File contents by name. `x.js.gz`, if present, is the compressed form of `x.js`. */
export type ConsoleFiles = ReadonlyMap<string, Uint8Array>

const PAGE = 'index.html'
/** Keeps the page's headers within the 4 KB that nginx accepts. A few dozen nodes are enough to fail over to. */
const CONNECT_SOURCES_CHARACTERS_MAX = 3_000

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
  txt: 'text/plain; charset=utf-8',
}

/**
 * Security headers that allow only same-origin scripts, styles and connections, and forbid inline code and framing.
 * `nodes` lists the `host:port` of other nodes that the page may contact if this node stops responding.
 */
function securityOf(scheme: string, nodes: readonly string[]): Readonly<Record<string, string>> {
  let connect = "'self'"
  for (const address of nodes) {
    const longer = `${connect} ${scheme}://${address}`
    if (longer.length <= CONNECT_SOURCES_CHARACTERS_MAX) connect = longer
  }
  return {
    'content-security-policy':
      `default-src 'self'; connect-src ${connect}; base-uri 'none'; form-action 'none'; ` +
      "frame-ancestors 'none'; object-src 'none'",
    'x-content-type-options': 'nosniff',
    'referrer-policy': 'no-referrer',
  }
}

export function serveConsoleFile(
  { method, path, headers, encrypted }: HttpRequest,
  files: ConsoleFiles,
  nodes: readonly string[] = [],
): HttpResponse | undefined {
  if (method !== 'GET' && method !== 'HEAD') return undefined
  const name = path === '/' ? PAGE : path.slice(1)
  const plain = files.get(name)
  const contentType = CONTENT_TYPES[name.slice(name.lastIndexOf('.') + 1)]
  if (plain === undefined || contentType === undefined) {
    return path === '/' ? NOT_BUILT : undefined
  }
  const zipped = /\bgzip\b/.test(headers['accept-encoding'] ?? '') ? files.get(`${name}.gz`) : undefined
  return {
    status: 200,
    contentType,
    body: zipped ?? plain,
    headers: {
      ...securityOf(encrypted === true ? 'https' : 'http', name === PAGE ? nodes : []),
      vary: 'accept-encoding',
      ...(zipped === undefined ? {} : { 'content-encoding': 'gzip' }),
      // Only the HTML page must be revalidated. The other files can be cached forever, because their names contain a
      // content hash.
      'cache-control': name === PAGE ? 'no-cache' : 'public, max-age=31536000, immutable',
    },
  }
}

const NOT_BUILT: HttpResponse = {
  status: 404,
  contentType: 'text/plain; charset=utf-8',
  body: 'the console is not built: run `npm run build`, then start this node again\n',
}
