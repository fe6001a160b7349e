// Test support: calls API operations by name over real HTTP, and validates every response against its schema.

import assert from 'node:assert/strict'
import type { NetAddress } from '#foundation/env/network.ts'
import type { ConnectTls } from '#foundation/env/tls.ts'
import { callHttp, type HttpAnswer } from '#foundation/env/node/http/http-client.ts'
import { API_PATH } from '../api-path.ts'
import type { OperationResponse, OperationInput, Operation } from '../api/operation.ts'
import { type OperationName, type Operations, operations } from '../api/operations.ts'

interface Asked {
  readonly params?: Readonly<Record<string, string>>
  readonly query?: Readonly<Record<string, string | number | boolean>>
  readonly body?: unknown
}

export interface ApiErrorReply {
  readonly status: number
  readonly code: string
  readonly message: string
}

export class ApiCaller {
  readonly #address: NetAddress
  readonly #headers: Readonly<Record<string, string>>
  readonly #tls: ConnectTls | undefined

  /** With `tls`, calls the node over HTTPS. */
  constructor(address: NetAddress | undefined, headers: Readonly<Record<string, string>> = {}, tls?: ConnectTls) {
    this.#tls = tls
    assert(address !== undefined, 'HTTP is on')
    this.#address = address
    this.#headers = headers
  }

  /** Fails unless the response has the operation's status and matches its schema. */
  async call<Name extends OperationName>(
    name: Name,
    asked: Asked & { readonly params?: Partial<OperationInput<Operations[Name]>['params']> } = {},
  ): Promise<OperationResponse<Operations[Name]>> {
    const operation: Operation = operations[name]
    const { status, body } = await this.#send(operation, asked)
    assert.equal(status, operation.status ?? 200, `${name}: ${body}`)
    if (operation.answer === undefined) return body as OperationResponse<Operations[Name]>
    const value: unknown = JSON.parse(body)
    const checked = operation.answer.safeParse(value)
    assert.deepEqual(checked.error?.issues, undefined, `${name} answers what it does not promise`)
    return value as OperationResponse<Operations[Name]>
  }

  /** Fails unless the request is rejected with an API error body. */
  async refused(name: OperationName, asked: Asked = {}): Promise<ApiErrorReply> {
    const { status, body } = await this.#send(operations[name], asked)
    assert.ok(status >= 400, `${name} was not refused: ${body}`)
    const { error } = JSON.parse(body) as { error: { code: string; message: string } }
    return { status, ...error }
  }

  /** Fails unless the response has an error status and the operation's result. */
  async partlyFailed<Name extends OperationName>(
    name: Name,
    asked: Asked,
  ): Promise<ApiErrorReply & { readonly result: OperationResponse<Operations[Name]> }> {
    const operation: Operation = operations[name]
    const { status, body } = await this.#send(operation, asked)
    assert.ok(status >= 400, `${name} did not fail: ${body}`)
    const { error, ...result } = JSON.parse(body) as { error: { code: string; message: string } }
    assert.deepEqual(operation.answer!.safeParse(result).error?.issues, undefined, body)
    return { status, ...error, result: result as OperationResponse<Operations[Name]> }
  }

  #send({ method, path }: Operation, { params = {}, query = {}, body }: Asked): Promise<HttpAnswer> {
    const filled = path.replaceAll(/\{(\w+)\}/g, (_, name: string) =>
      encodeURIComponent(params[name] ?? assert.fail(`${path} needs ${name}`)),
    )
    const search = new URLSearchParams(
      Object.entries(query).map(([name, value]): [string, string] => [name, String(value)]),
    )
    return callHttp(this.#address, {
      method,
      path: `${API_PATH}${filled}?${search}`,
      headers: this.#headers,
      tls: this.#tls,
      timeoutMs: 30_000,
      ...(body === undefined ? {} : { body }),
    })
  }
}
