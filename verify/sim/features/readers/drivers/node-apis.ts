// The HTTP API of the simulated nodes. They have no HTTP port, so this gives each node's handlers the context that the port would.

import type { SimHost } from '#foundation/env/sim/sim-host.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { HTTP_LISTENER } from '#node/admin/callers/credentials.ts'
import { apiErrorOfClientError } from '#node/admin/api/client-errors.ts'
import { handlers } from '#node/admin/api/handlers.ts'
import type { OperationResponse } from '#node/admin/api/operation.ts'
import { type Operations, operations } from '#node/admin/api/operations.ts'
import { QuotaMeter } from '#node/admin/api/quota-meter.ts'
import { ApiError } from '#node/admin/errors.ts'
import { parseRequestBody, parseRequestQuery } from '#node/admin/api/input.ts'
import type { Operation } from '#node/admin/api/operation.ts'
import { plainResultOf, smallTailOptions } from '#node/admin/testing/direct-calls.ts'
import { AdminHttp } from '#node/server/admin/admin-http.ts'
import { LazyAdminKafkaClient, type LazyAdminKafkaClientOptions } from '#node/server/client/kafka-access.ts'
import { replaceMethod } from '../../../world/replace.ts'
import type { World } from '../../../world/world.ts'
import { TOPIC } from '../fetch.ts'

/** Longer than any timeout of the handlers. A node that was killed never responds. */
const RESPONSE_MS_MAX = 12_000

interface Asked {
  readonly topic?: string
  readonly query?: Record<string, string>
  readonly headers?: Record<string, string>
  readonly body?: unknown
}

export class NodeApis {
  readonly #world: Pick<World, 'sleep'>
  /** By host, because a seed may have other clusters. */
  readonly #clients = new Map<string, LazyAdminKafkaClient>()

  constructor(world: Pick<World, 'instrument' | 'sleep'>) {
    this.#world = world
    world.instrument(
      replaceMethod(AdminHttp.prototype, 'serve', (_self, original, args) => {
        // The operations on records use none of the parts that are missing.
        const options = { ...args[0], watching: {}, registry: args[0].broker.registry, tails: smallTailOptions() }
        this.#clients.set(
          options.listeners[0]!.host,
          new LazyAdminKafkaClient(options as unknown as LazyAdminKafkaClientOptions),
        )
        return original(...args)
      }),
    )
  }

  /** Opens a tail of the topic. `next` resolves with undefined at its end. */
  async tail(host: SimHost, asked: Asked) {
    const body = await this.call(host, 'tail', asked)
    if (body instanceof ApiError) return body
    const pieces: AsyncIterator<Uint8Array, undefined> = body[Symbol.asyncIterator]()
    return { next: async () => (await pieces.next()).value, close: () => void pieces.return?.() }
  }

  /** Calls an operation on the topic. */
  async call<Name extends 'records' | 'produceBatch' | 'tail'>(
    host: SimHost,
    name: Name,
    { topic = TOPIC, query = {}, body, headers }: Asked,
  ): Promise<OperationResponse<Operations[Name]> | ApiError> {
    const operation: Operation = operations[name]
    const request = {
      ...operation,
      query: String(new URLSearchParams(query)),
      headers: { 'content-type': 'application/json', ...headers },
      remoteHost: '',
      body: JSON.stringify(body) ?? '',
    }
    const input = {
      request,
      params: { name: topic },
      query: parseRequestQuery(operation.query, request),
      body: parseRequestBody(operation.body, request),
    }
    const meter = new QuotaMeter(undefined, ANONYMOUS, operation.quota)
    const handle = handlers[name] as (...args: unknown[]) => Promise<OperationResponse<Operations[Name]>>
    const silence = this.#world.sleep(RESPONSE_MS_MAX).then(() => new ApiError('NOT_READY', 'no response'))
    const requester = { principal: ANONYMOUS, clientHost: '', listener: HTTP_LISTENER }
    const { context } = this.#clients.get(host.name)!.context.onBehalfOf!(requester, undefined)
    try {
      const result = await Promise.race([handle(input, context, () => true, { holds: true }, meter), silence])
      return plainResultOf(result) as typeof result
    } catch (error) {
      const refusal = error instanceof ApiError ? error : apiErrorOfClientError(error)
      if (refusal === undefined) throw error
      return refusal
    }
  }
}
