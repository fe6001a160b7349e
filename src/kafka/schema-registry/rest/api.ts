// Routes an authenticated HTTP request to the registry, audits it, and encodes the response.

import type { HttpRequest, HttpResponse } from '#foundation/env/http.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { RegistryOptions } from '../cluster.ts'
import { isRegistryChange, type RegistryCommand } from '../commands/commands.ts'
import { RegistryError } from '../errors.ts'
import { isUnknownOutcome, type SchemaRegistry } from '../registry.ts'
import { DEFAULT_CONTEXT, parseContext } from '../subjects.ts'
import { auditRegistryChange } from './audit.ts'
import { RestRequest } from './request.ts'
import { REGISTRY_MEDIA_TYPE, registryErrorResponse } from './responses.ts'
import { RawBody, REGISTRY_ROUTES, type RunRegistryCommand } from './routes.ts'

/** The path is relative to the registry's base URL. */
export type RegistryHttpRequest = Pick<HttpRequest, 'method' | 'path' | 'query' | 'body'>
export type RegistryHttpResponse = HttpResponse

const ROUTES = Object.entries(REGISTRY_ROUTES).map(([key, route]) => {
  const [method = '', path = ''] = key.split(' ')
  return { method, pattern: path.split('/').filter((part) => part !== ''), route }
})

export class RegistryApi {
  readonly #registry: SchemaRegistry
  readonly #options: RegistryOptions

  constructor(registry: SchemaRegistry, options: RegistryOptions) {
    this.#registry = registry
    this.#options = options
  }

  async answer(request: RegistryHttpRequest, requester: Requester): Promise<RegistryHttpResponse> {
    try {
      const value = await this.#route(request, requester)
      const contentType = REGISTRY_MEDIA_TYPE
      if (value === undefined) return { status: 204, contentType, body: '' }
      const body = value instanceof RawBody ? value.body : JSON.stringify(value)
      return { status: 200, contentType, body }
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      return registryErrorResponse(error.code, error.message)
    }
  }

  #route({ method, path, query, body }: RegistryHttpRequest, requester: Requester): Promise<unknown> {
    const all = segmentsOf(path)
    const hasContext = all[0] === 'contexts' && all.length > 2
    const segments = hasContext ? all.slice(2) : all
    const matching = ROUTES.filter(
      ({ pattern }) =>
        pattern.length === segments.length && pattern.every((part, i) => part.startsWith('{') || part === segments[i]),
    )
    if (matching.length === 0) throw new RegistryError('notFound', 'HTTP 404 Not Found')
    const found = matching.find((route) => route.method === (method === 'HEAD' ? 'GET' : method))
    if (found === undefined) {
      throw new RegistryError('methodNotAllowed', 'HTTP 405 Method Not Allowed')
    }
    const request = new RestRequest({
      context: hasContext ? parseContext(all[1] ?? '') : DEFAULT_CONTEXT,
      params: new Map(
        found.pattern.flatMap((part, i) =>
          part.startsWith('{') ? [[part.slice(1, -1), segments[i] ?? ''] as const] : [],
        ),
      ),
      query: new URLSearchParams(query),
      body,
      clusterId: this.#options.cluster.clusterId(),
      schemaBytesMax: this.#options.configs()['chronik.schema.registry.schema.bytes.max'],
    })
    // This extension lets the local replica answer a query if the leader does not respond in time.
    const allowsStale = request.flag('allowStale')
    const run = (command: RegistryCommand) => this.#run(command, requester, allowsStale)
    return found.route(request, run as RunRegistryCommand)
  }

  async #run(command: RegistryCommand, requester: Requester, allowsStale: boolean): Promise<unknown> {
    const { log, timers } = this.#options.env
    // Yield between pages, so that a long listing served from the local table does not block the event loop.
    if ('after' in command) await new Promise<void>((resolve) => timers.soon(resolve))
    if (!isRegistryChange(command)) return this.#registry[allowsStale ? 'runOrStale' : 'run'](command, requester)
    try {
      const result = await this.#registry.run(command, requester)
      auditRegistryChange(log, requester, { change: command, outcome: 'done', result })
      return result
    } catch (error) {
      const isRefusal = error instanceof RegistryError && !isUnknownOutcome(error)
      // Skip authorization failures, which the authorizer has already logged.
      if (!isRefusal || error.status !== 403) {
        auditRegistryChange(log, requester, { change: command, outcome: isRefusal ? 'failed' : 'unknown' })
      }
      throw error
    }
  }
}

/**
 * Ignores a leading and a trailing slash. An empty segment elsewhere is kept, so that it cannot turn one route into
 * another.
 */
function segmentsOf(path: string): string[] {
  const trimmed = path.replace(/^\/+|\/$/g, '')
  try {
    return trimmed === '' ? [] : trimmed.split('/').map(decodeURIComponent)
  } catch (error) {
    throw new RegistryError('badRequest', `The path is not valid: ${String(error)}`)
  }
}
