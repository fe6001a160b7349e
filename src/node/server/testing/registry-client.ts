// Test support: the schema registry's REST API of a simulated cluster, without HTTP.

import assert from 'node:assert/strict'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { SimCluster } from './sim-cluster.ts'

export interface RegistryClientResponse {
  readonly status: number
  readonly json: Readonly<Record<string, unknown>>
}

export class RegistryClient {
  readonly #cluster: SimCluster
  readonly #nodeId: number
  readonly #requester: Requester

  constructor(cluster: SimCluster, nodeId = 1, user = 'ANONYMOUS') {
    this.#cluster = cluster
    this.#nodeId = nodeId
    const principal = { type: 'User', name: user } as const
    this.#requester = { principal, clientHost: '127.0.0.1', listener: 'HTTP', via: 'http' }
  }

  /** `line` is a method and a path with its query. The caller must advance the simulated time. */
  async begin(line: string, body?: unknown): Promise<RegistryClientResponse> {
    const [method = '', path = '', query = ''] = line.split(/[ ?]/)
    const request = { method, path, query, body: body === undefined ? '' : JSON.stringify(body) }
    const response = await this.#cluster.node(this.#nodeId).registry.answer(request, this.#requester)
    let text = ''
    if (typeof response.body === 'string') text = response.body
    else for await (const piece of response.body as AsyncIterable<string>) text += piece
    return { status: response.status, json: JSON.parse(text || '{}') as RegistryClientResponse['json'] }
  }

  async ok(line: string, body?: unknown): Promise<RegistryClientResponse['json']> {
    const { status, json } = await this.#cluster.settle(this.begin(line, body), 20_000)
    assert.ok(status < 300, `${line}: ${JSON.stringify(json)}`)
    return json
  }

  /** The response's error code; undefined on success. */
  async error(line: string, body?: unknown): Promise<unknown> {
    return (await this.#cluster.settle(this.begin(line, body), 20_000)).json['error_code']
  }

  async register(subject: string, body: unknown): Promise<number> {
    return (await this.ok(`POST /subjects/${subject}/versions`, body))['id'] as number
  }

  async purge(subject: string): Promise<void> {
    await this.ok(`DELETE /subjects/${subject}`)
    await this.ok(`DELETE /subjects/${subject}?permanent=true`)
  }
}

/**
 * The request body that registers an Avro record. Each field is a full definition, or a name for an `int` with a
 * default.
 */
export function avroRecordSchemaRequestBody(name: string, ...fields: readonly (string | object)[]) {
  const defined = fields.map((field) => (typeof field === 'string' ? { name: field, type: 'int', default: 0 } : field))
  return { schema: JSON.stringify({ type: 'record', name, fields: defined }) }
}
