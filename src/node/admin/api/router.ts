// Routes a request to its operation, authorizes and validates it, and turns the handler's result into a response.

import * as z from 'zod/mini'
import type { Logger } from '#foundation/env/env.ts'
import type { HttpRequest, HttpResponse } from '#foundation/env/http.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import type { AuditOutcome } from '#foundation/security/audit.ts'
import { API_PATH } from '../api-path.ts'
import { Turns } from '#foundation/env/turns.ts'
import { errorResponse, ApiError, jsonErrorResponse } from '../errors.ts'
import {
  type Caller,
  authorizeOperation,
  denialCauseOf,
  HandlerAuthorizer,
  requireLogin,
  streamWhileAuthorized,
} from './access.ts'
import { auditHttpRequest } from './audit.ts'
import { apiErrorOfClientError } from './client-errors.ts'
import { handlers } from './handlers.ts'
import type { ApiContext } from './context.ts'
import { chunkedJsonResponse, jsonResponseInOneStep } from './json.ts'
import { parseRequestBody, parseRequestQuery, rawRequestBody } from './input.ts'
import type { FieldsSchema, IsAuthorized, Method, Operation, CallerIdentity } from './operation.ts'
import { type OperationName, operations } from './operations.ts'
import { partialFailures } from './partial-failures.ts'
import { type PathParams, pathParams } from './path-params.ts'
import { QuotaMeter } from './quota-meter.ts'

interface Route {
  readonly segments: readonly string[]
  readonly byMethod: ReadonlyMap<Method, Served>
}

/** What a method and a URL ask for. Senders of records repeat their URLs, so the router keeps their targets. */
interface Target {
  readonly served: Served
  readonly sentQuery: string
  readonly params: PathParams['params']
  /** Throws ApiError. */
  readonly parseQuery: () => unknown
}

const KNOWN_PATHS_MAX = 256
const KNOWN_URL_LENGTH_MAX = 1_000

interface Served {
  readonly operation: Operation
  /** `may` checks the caller's ACLs, `visit` is the caller's login, and `meter` charges the caller's quotas. */
  readonly handle: (
    input: never,
    context: ApiContext,
    may: IsAuthorized,
    visit: CallerIdentity,
    meter: QuotaMeter,
    requester: Caller['requester'],
  ) => unknown
  /** Throws ApiError. */
  readonly parseBody: (request: HttpRequest) => unknown
  readonly failureOf: ((result: never, input: never) => ApiError | undefined) | undefined
}

export type Router = (request: HttpRequest, context: ApiContext, caller: Caller) => Promise<HttpResponse>

/** `log` receives the audit records. */
export function apiRouter(log: Logger): Router {
  const routes = routesOf()
  const known = new Map<string, Target>()
  const targetOf = (request: HttpRequest): Target | HttpResponse => {
    const { method, path, query } = request
    const kept = known.get(path)
    if (kept?.served.operation.method === method && kept.sentQuery === query) return kept
    const target = findTarget(routes, request)
    const isKept =
      'served' in target &&
      target.served.operation.quota === 'produce' &&
      path.length + query.length <= KNOWN_URL_LENGTH_MAX
    if (isKept && known.set(path, target).size > KNOWN_PATHS_MAX) known.delete(known.keys().next().value!)
    return target
  }
  return async (request, context, caller) => {
    try {
      const target = targetOf(request)
      if (!('served' in target)) return target
      const answered = await answer(request, context, { target, caller, log })
      const { cookies } = caller.visit
      return cookies === undefined ? answered : { ...answered, cookies }
    } catch (error) {
      const refusal = refusalOf(error)
      if (refusal === undefined) throw error
      return errorResponse(refusal, hint(refusal, caller))
    }
  }
}

function refusalOf(error: unknown): ApiError | undefined {
  return error instanceof ApiError ? error : apiErrorOfClientError(error)
}

/** Names the ACL behind a denial and why it applies, and suggests authenticating to an anonymous caller. */
function hint({ status, code, message }: ApiError, { visit, requester }: Caller): string {
  const { by, ways } = visit.who
  if (status !== 403 || code === 'SQL_DISABLED') return ''
  const advice = by === 'nothing' && ways.length > 0 ? 'authenticate as a user who is authorized' : undefined
  return [denialCauseOf({ code, message }, requester), requester.denialReason ?? advice]
    .map((text) => (text === undefined ? '' : `; ${text}`))
    .join('')
}

/** The schemas of the frequent operations are compiled at their first use. */
function bodyParserOf({ body: schema, rawBody, quota }: Operation): Served['parseBody'] {
  if (rawBody) return rawRequestBody
  if (quota !== 'produce' || schema === undefined) return (request) => parseRequestBody(schema, request)
  let compiled: FieldsSchema | undefined
  return (request) => parseRequestBody((compiled ??= z.compile(schema)), request)
}

function routesOf(): readonly Route[] {
  const paths = new Map<string, Map<Method, Served>>()
  for (const name of Object.keys(operations) as OperationName[]) {
    const operation: Operation = operations[name]
    const byMethod = paths.getOrInsertComputed(operation.path, () => new Map<Method, Served>())
    byMethod.set(operation.method, {
      operation,
      handle: handlers[name],
      parseBody: bodyParserOf(operation),
      failureOf: partialFailures[name],
    })
  }
  return [...paths].map(([path, byMethod]) => ({ segments: path.split('/'), byMethod }))
}

/** Returns a response if the path has no such method. Throws ApiError. */
function findTarget(routes: readonly Route[], { method, path, query: sentQuery }: HttpRequest): Target | HttpResponse {
  const segments = path.slice(API_PATH.length).split('/')
  const route = routes.find((route) => matches(route.segments, segments))
  if (route === undefined) {
    throw new ApiError('NOT_FOUND', `there is no ${path}; ${API_PATH}/openapi.json lists all routes`)
  }
  const served = route.byMethod.get((method === 'HEAD' ? 'GET' : method) as Method)
  if (served === undefined) return methodNotAllowed(route)
  const { params, query } = pathParams(route.segments, segments, sentQuery)
  let parsed: unknown
  const parseQuery = (): unknown => (parsed ??= Object.freeze(parseRequestQuery(served.operation.query, { query })))
  return { served, sentQuery, params: Object.freeze(params), parseQuery }
}

async function answer(
  request: HttpRequest,
  context: ApiContext,
  { target, caller, log }: { readonly target: Target; readonly caller: Caller; readonly log: Logger },
): Promise<HttpResponse> {
  const { params } = target
  const { operation, handle, parseBody, failureOf } = target.served
  const meter = new QuotaMeter(caller.quotas, caller.requester.principal, operation.quota)
  // Charge the quota before authorizing, as for Kafka requests, because denied requests also cost time.
  await meter.admit(request.bytes ?? request.body)
  requireLogin(caller.visit)
  authorizeOperation(operation, params, caller)
  const input = { request, params, query: target.parseQuery(), body: parseBody(request) }
  const audit = (outcome: AuditOutcome, answer?: unknown): void =>
    auditHttpRequest(log, caller.requester, {
      operation,
      params,
      query: input.query,
      body: input.body,
      outcome,
      answer,
    })
  const asked = new HandlerAuthorizer(caller)
  const { principal } = caller.requester
  const commandCaller = mayChangeMetadata(operation) ? { principal, holds: () => caller.visit.holds } : undefined
  const own = context.onBehalfOf?.(relayedRequesterOf(operation, caller), commandCaller)
  let value: unknown
  try {
    value = await handle(input as never, own?.context ?? context, asked.may, caller.visit, meter, caller.requester)
  } catch (error) {
    const refusal = refusalOf(error)
    const isRejected = refusal !== undefined && (refusal.status < 500 || refusal.code === 'NOT_READY')
    if (isRejected) meter.refund()
    if (refusal?.status !== 403) audit(isRejected ? 'failed' : 'unknown')
    // A broker logs its own denials.
    else if (refusal === error) asked.logDenial()
    throw error
  } finally {
    own?.close()
  }
  audit('done', value)
  // A scan may have waited for its turn, and then read records that were produced after a revocation.
  if (operation.method === 'GET') requireLogin(caller.visit)
  const failure = failureOf?.(value as never, input as never)
  if (failure !== undefined) {
    const { code, message, headers } = failure
    const result = { error: { code, message }, ...(value as object) }
    return meter.charged({ ...(await chunkedJsonResponse(failure.status, result, new Turns(context.timers))), headers })
  }
  const status = operation.status ?? 200
  if (status === 204) return { status, contentType: 'application/json', body: '' }
  if (operation.hasBoundedAnswer) return meter.charged(jsonResponseInOneStep(status, value))
  if (operation.text === undefined) {
    return meter.charged(await chunkedJsonResponse(status, value, new Turns(context.timers)))
  }
  const { text, headers = {} } = operation
  const body = value as string | AsyncIterable<string | Uint8Array>
  const content = typeof body === 'string' ? body : streamWhileAuthorized(body, operation, params, caller)
  const response = { status, contentType: text, headers, body: content }
  return operation.streamsBytes ? response : meter.charged(response)
}

/** Callers share batches only if a broker can't tell them apart. Without ACLs, it has no use for their addresses. */
const relayedRequesterOf = ({ quota }: Operation, { requester, authorizer }: Caller): Caller['requester'] =>
  quota === 'produce' && authorizer === ALLOWS_ALL ? { ...requester, clientHost: '' } : requester

/** The operations that only move records are too frequent to get a connection for controller commands. */
const mayChangeMetadata = ({ method, quota, setsUpMetadata }: Operation): boolean =>
  setsUpMetadata ?? (method !== 'GET' && quota !== 'produce' && quota !== 'fetch')

function methodNotAllowed({ byMethod }: Route): HttpResponse {
  const allow = [...byMethod.keys()].flatMap((method) => (method === 'GET' ? ['GET', 'HEAD'] : [method])).join(', ')
  return { ...jsonErrorResponse(405, 'METHOD_NOT_ALLOWED', `this path allows only ${allow}`), headers: { allow } }
}

function matches(pattern: readonly string[], segments: readonly string[]): boolean {
  return (
    pattern.length === segments.length &&
    pattern.every((part, i) => (part.startsWith('{') ? segments[i] !== '' : part === segments[i]))
  )
}
