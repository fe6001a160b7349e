// The HTTP API client for the node that served this page. It prompts for a login when the node requires one.

import { createParser, type EventSourceMessage } from 'eventsource-parser'
import { API_PATH, CONSOLE_HEADER, NAME_IN_QUERY_PLACEHOLDER } from '#node/admin/api-path.ts'
import type { OperationResponse, BodyOf, Method, ParamsOf, QueryOf } from '#node/admin/api/operation.ts'
import type { OperationForRoute, PathOf } from '#node/admin/api/operations.ts'
import { Observable } from '../live/observable.ts'
import { REGISTRY_PATH } from './registry.ts'

const TOKEN_KEY = 'chronik.token'
const NO_ANSWER = 'NO_ANSWER'

/** An error response from the node, with the node's message, or a failure to get any response. */
export class ApiError extends Error {
  readonly status: number
  readonly code: string
  /** The operation's result, if part of its work may have been done. */
  readonly result: object | undefined

  constructor(status: number, code: string, message: string, result?: object) {
    super(message)
    this.status = status
    this.code = code
    this.result = result
  }

  /** The node, or a proxy before it, could not serve the request now. */
  get isOutage(): boolean {
    return this.code === NO_ANSWER || [502, 503, 504].includes(this.status)
  }

  /** A change may have been made despite this error. With 503, the node or proxy has not begun it. */
  get isOutcomeUnknown(): boolean {
    return this.code === NO_ANSWER || [500, 502, 504].includes(this.status)
  }

  /** What was fetched before no longer exists, or the user may no longer see it. */
  get isGoneOrDenied(): boolean {
    return this.status === 403 || this.status === 404
  }
}

/** The result of a request, also if it reports a partial failure. The caller must show that failure. */
export function partialResultOf<Result>(request: Promise<Result>): Promise<Result> {
  return request.catch((error: unknown) => {
    if (error instanceof ApiError && error.result !== undefined) return error.result as Result
    throw error
  })
}

/** A form validation error, displayed like an error from the node. */
export function invalidInputError(message: string): ApiError {
  return new ApiError(400, 'BAD_REQUEST', message)
}

/** The arguments of a GET request: path parameters and query parameters. Empty values are omitted. */
export type GetRequestParams<Path extends PathOf<'GET'>> = ParamsOf<Path> & QueryOf<OperationForRoute<'GET', Path>>
type Values = Readonly<Record<string, unknown>>

export class Api {
  /** True while the node rejects all requests until the user logs in. */
  readonly locked = new Observable(false)
  #token = sessionStorage.getItem(TOKEN_KEY)

  get hasToken(): boolean {
    return this.#token !== null
  }

  useToken(token: string): void {
    this.#token = token
    sessionStorage.setItem(TOKEN_KEY, token)
  }

  forgetToken(): void {
    this.#token = null
    sessionStorage.removeItem(TOKEN_KEY)
  }

  async get<Path extends PathOf<'GET'>>(
    path: Path,
    asked: GetRequestParams<Path>,
    signal?: AbortSignal,
  ): Promise<OperationResponse<OperationForRoute<'GET', Path>>> {
    const { target, others } = expandPath(path, asked as Values)
    const answer = await this.request('GET', withQuery(target, others), undefined, signal)
    return (await jsonOf(answer, signal)) as OperationResponse<OperationForRoute<'GET', Path>>
  }

  /** Yields the server-sent events of each chunk, which may be none. Throws TypeError if the connection breaks. */
  async *stream<Path extends PathOf<'GET'>>(
    path: Path,
    asked: GetRequestParams<Path>,
    signal: AbortSignal,
  ): AsyncGenerator<EventSourceMessage[]> {
    const { target, others } = expandPath(path, asked as Values)
    const answer = await this.request('GET', withQuery(target, others), undefined, signal)
    const reader = answer.body!.pipeThrough(new TextDecoderStream()).getReader()
    const events: EventSourceMessage[] = []
    // The browser's EventSource can't send a token.
    const parser = createParser({ onEvent: (event) => events.push(event) })
    for (let piece; !(piece = await reader.read()).done;) {
      parser.feed(piece.value)
      yield events.splice(0)
    }
  }

  /**
   * Sends a mutating request. Values that are not path parameters form the body, or the query of a DELETE. Returns
   * undefined for an empty response.
   */
  async send<M extends Exclude<Method, 'GET'>, Path extends PathOf<M>>(
    method: M,
    path: Path,
    asked: ParamsOf<Path> & BodyOf<OperationForRoute<M, Path>> & QueryOf<OperationForRoute<M, Path>>,
    signal?: AbortSignal,
  ): Promise<OperationResponse<OperationForRoute<M, Path>>> {
    const { target, others } = expandPath(path, asked as Values)
    const body = method === 'DELETE' || Object.keys(others).length === 0 ? undefined : others
    const answer = await this.request(method, body === undefined ? withQuery(target, others) : target, body, signal)
    return (await jsonOf(answer, signal)) as OperationResponse<OperationForRoute<M, Path>>
  }

  /** Reads from the schema registry. */
  async registry<T>(path: string, query: Values, signal?: AbortSignal): Promise<T> {
    const answer = await this.#fetch('GET', withQuery(REGISTRY_PATH + path, query), undefined, signal)
    return (await jsonOf(answer, signal)) as T
  }

  /** Sends a check or a change to the schema registry. The `code` of its errors is the registry's number. */
  async sendToRegistry<T>(method: 'POST' | 'DELETE', path: string, body?: unknown): Promise<T> {
    return (await jsonOf(await this.#fetch(method, REGISTRY_PATH + path, body, undefined))) as T
  }

  /** Sends a request and throws `ApiError` on failure. `target` is the expanded path with its query string. */
  request(method: Method, target: string, body?: unknown, signal?: AbortSignal): Promise<Response> {
    return this.#fetch(method, API_PATH + target, body, signal)
  }

  async #fetch(method: Method, url: string, body: unknown, signal: AbortSignal | undefined): Promise<Response> {
    const headers: Record<string, string> = { [CONSOLE_HEADER]: '1' }
    if (this.#token !== null) headers['authorization'] = `Bearer ${this.#token}`
    if (method !== 'GET') headers['content-type'] = 'application/json'
    const answer = await fetch(url, {
      method,
      headers,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      ...(signal === undefined ? {} : { signal }),
    }).catch(throwNoAnswer(signal))
    if (answer.ok) return answer
    if (answer.status === 401) this.locked.set(true)
    throw refusalOf(answer, await answer.text().catch(throwNoAnswer(signal)))
  }
}

const throwNoAnswer =
  (signal: AbortSignal | undefined) =>
  (error: unknown): never => {
    if (signal?.aborted === true) throw error
    throw new ApiError(0, NO_ANSWER, 'This node is not responding. Check that it is running.')
  }

/** The connection can also break in the middle of the body. */
async function jsonOf(answer: Response, signal?: AbortSignal): Promise<unknown> {
  return answer.status === 204 ? undefined : answer.json().catch(throwNoAnswer(signal))
}

function refusalOf(answer: Response, text: string): ApiError {
  try {
    const body = JSON.parse(text) as
      | { error: { code: string; message: string } }
      | { error_code: number; message: string }
    if ('error_code' in body) return new ApiError(answer.status, String(body.error_code), body.message)
    const { error, ...result } = body
    return new ApiError(answer.status, error.code, error.message, Object.keys(result).length > 0 ? result : undefined)
  } catch {
    // A proxy's error page is HTML, which says no more than its status.
    const isPage = answer.headers.get('content-type')?.startsWith('text/html') === true
    const status = `The response has the status ${answer.status} ${answer.statusText}`.trim()
    return new ApiError(answer.status, 'OTHER', isPage || text === '' ? `${status}.` : text.slice(0, 300))
  }
}

/**
 * Values that cannot be URL path segments: browsers drop `.` and `..` from a path even when they are percent-encoded.
 */
const NO_SEGMENTS: readonly string[] = ['', '.', '..']

/** Substitutes the path parameters, and returns the resulting path and the remaining values. */
export function expandPath(path: PathOf<Method>, values: Values): { readonly target: string; readonly others: Values } {
  let target: string = path
  const others: Record<string, unknown> = {}
  const query = new URLSearchParams()
  for (const [name, value] of Object.entries(values)) {
    const place = `{${name}}`
    if (!path.includes(place)) others[name] = value
    else if (NO_SEGMENTS.includes(String(value))) {
      target = target.replace(place, NAME_IN_QUERY_PLACEHOLDER)
      query.set(name, String(value))
    } else target = target.replace(place, () => encodeURIComponent(String(value)))
  }
  return { target: query.size === 0 ? target : `${target}?${query.toString()}`, others }
}

function withQuery(target: string, query: Values): string {
  const params = Object.entries(query).filter(([, value]) => value !== undefined && value !== '')
  if (params.length === 0) return target
  const text = Object.fromEntries(params.map(([name, value]) => [name, String(value)]))
  return `${target}${target.includes('?') ? '&' : '?'}${new URLSearchParams(text).toString()}`
}
