// The entry point for all HTTP requests. It listens from startup, and serves health checks before the node has joined
// its cluster.

import { OIDC_CALLBACK_PATH } from '#foundation/base/config/security/http-login-configs.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import {
  type AnswerHttp,
  type BodyRules,
  HTTP_CONNECTIONS_MAX,
  type HttpRequest,
  type HttpResponse,
} from '#foundation/env/http.ts'
import type { SeriesFilter } from '#foundation/base/metrics/text-format.ts'
import type { Logger } from '#foundation/env/env.ts'
import type { Staleness } from '#log/health/verdict.ts'
import type { RegistryService } from '#kafka/schema-registry/registry-service.ts'
import {
  ALLOWS_ALL,
  allowsOnCluster,
  type Requester,
  type Authorizer,
  withoutDenialLogging,
} from '#foundation/security/acls/authorizer.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { webhookSchemeOf } from '#foundation/security/webhooks/webhook-signatures.ts'
import { GITHUB_BODY_BYTES_MAX } from '#foundation/security/webhooks/webhook.ts'
import type { Router } from './api/router.ts'
import type { ApiContext } from './api/context.ts'
import { type NodeQuotas, QuotaMeter } from './api/quota-meter.ts'
import { PRODUCE_BODY_BYTES_MAX } from './api/record-limits.ts'
import { seriesFilter } from './api/visible.ts'
import {
  API_PATH,
  CONSOLE_HEADER,
  EVENTS_ROUTE,
  ICEBERG_CATALOG_PATH,
  IDENTITY_PATH,
  OIDC_LOGIN_PATH,
  REGISTRY_PATH,
  SESSION_PATH,
} from './api-path.ts'
import { type HttpAuthenticator, HTTPS_FOR_LOGINS, type IdentifiedCaller } from './callers/callers.ts'
import { HTTP_LISTENER, requestSourceOf } from './callers/credentials.ts'
import { RequestIdentity } from './callers/request-identity.ts'
import type { WebhookCallers } from './callers/webhook-callers.ts'
import type { Readiness } from './cluster-admin.ts'
import { serveConsoleFile, type ConsoleFiles } from './console-files.ts'
import { errorResponse, ApiError, jsonErrorResponse } from './errors.ts'
import { serveHealthCheck, type ReadinessCriteria } from './health.ts'
import { asCatalogResponse } from './iceberg/catalog-entry.ts'
import type { ServeCatalog } from './iceberg/catalog-http.ts'
import { METRICS_PATH } from './metrics-page.ts'
import { serveRegistryRequest, asRegistryResponse, REGISTRY_BODY_RULES } from './registry-http.ts'
import {
  httpsConsoleUrl,
  type RequestGuardOptions,
  checkCallbackGuard,
  checkCallerAddress,
  checkRequestGuard,
} from './request-guard.ts'
import { answerTailRequest, isTailRequest } from './tail/tail-http.ts'

export interface HttpApiOptions {
  readonly readiness: (when?: ReadinessCriteria) => Readiness
  /** Returns undefined until the node has loaded the cluster metadata. */
  readonly context: () => ApiContext | Promise<ApiContext> | undefined
  readonly isServing?: () => boolean
  /** Says why this node's metadata is too old to authorize requests, if it is. */
  readonly staleness?: () => Staleness | undefined
  /** Returns undefined while the node is not serving. */
  readonly registry?: () => Pick<RegistryService, 'answer'> | undefined
  /** Returns undefined while the node is not serving. */
  readonly catalog?: () => ServeCatalog | undefined
  readonly metrics: (request: HttpRequest, shows?: SeriesFilter) => HttpResponse
  /** The web console's files, loaded on first request. Absent if there is no console. */
  readonly files?: () => Promise<ConsoleFiles>
  /** The HTTP `host:port` of every node that this node knows. */
  readonly nodes?: () => readonly string[]
  /** A hash of the cluster id and the data directory's id. Returns undefined until the node serves. */
  readonly fingerprint?: () => string | undefined
  /** The checks of a request's source address, host name and origin, which precede authentication. */
  readonly guard: RequestGuardOptions
  /** The origins of other sites whose pages may open tails. */
  readonly tailOrigins?: readonly string[]
  readonly callers: HttpAuthenticator
  /** Returns undefined until the node serves. */
  readonly webhooks?: () => WebhookCallers | undefined
  /** If true, plain HTTP serves only health checks and directs callers to HTTPS. */
  readonly httpsOnly?: boolean
  /** If true, reading metrics requires Describe on the cluster. */
  readonly guardsMetrics?: boolean
  /** Authorizes the requests that pass the guard. */
  readonly authorizer: Authorizer
  /** Returns undefined until the node has loaded the cluster metadata. */
  readonly quotas?: () => NodeQuotas | undefined
  /** Resolves in the next turn of the event loop. If absent, loading does not yield. */
  readonly nextTurn?: () => Promise<void>
  readonly log: Logger
}

type RouteGuards = Readonly<Record<'events' | 'tail', RequestGuardOptions>>

export function createHttpApiHandler(api: HttpApiOptions): AnswerHttp {
  let router: Router | Promise<Router> | undefined
  // Load schemas and handlers lazily, to save memory on nodes whose API is never called.
  const load = () => (router ??= loadRouter(api).then((loaded) => (router = loaded)))
  const guards: RouteGuards = {
    events: { ...api.guard, mediaTypes: ANY_MEDIA_TYPE },
    tail: { ...api.guard, otherSiteAdvice: "add the page's origin to http.tail.origins" },
  }
  const answerApi = (request: HttpRequest): Promise<HttpResponse> =>
    answer(request, api, guards, load).catch((error: unknown) => errorResponse(asApiError(error, request, api)))
  return (request) => {
    if (isTailRequest(request)) return answerTailRequest(request, api.tailOrigins ?? [], answerApi)
    if (isRegistryPath(request.path)) {
      const path = request.path.slice(REGISTRY_PATH.length)
      return answerRegistry({ ...request, path }, api, api.guard)
    }
    if (request.path.startsWith(CATALOG_PREFIX)) {
      return answerCatalog({ ...request, path: request.path.slice(ICEBERG_CATALOG_PATH.length) }, api)
    }
    if (request.method !== 'POST' || webhookSchemeOf(request.headers) === undefined) return answerApi(request)
    return answerApi(request).then((response) => noteIfRefused(request, response, api))
  }
}

function noteIfRefused(request: HttpRequest, response: HttpResponse, api: HttpApiOptions): HttpResponse {
  const { status, body } = response
  if (status < 400 || !EVENTS_PATH.test(request.path)) return response
  api.webhooks?.()?.refused(request, status, typeof body === 'string' ? body : '')
  return response
}

const API_PREFIX = `${API_PATH}/`
const REGISTRY_PREFIX = `${REGISTRY_PATH}/`
const CATALOG_PREFIX = `${ICEBERG_CATALOG_PATH}/v1/`
const isRegistryPath = (path: string): boolean => path === REGISTRY_PATH || path.startsWith(REGISTRY_PREFIX)
const PRODUCE_PATH = new RegExp(`^${API_PATH}/topics/[^/]+/(records|records/batch|schedules)$`)
const EVENTS_PATH = new RegExp(`^${API_PATH}${EVENTS_ROUTE.replace('{name}', '[^/]+')}$`)
/** A browser posts forms and text to another site without asking it, but names its origin, which the guard checks. */
const ANY_MEDIA_TYPE = /^/

/** See `HttpListenOptions.bodyRules`. */
export function bodyRulesOf(path: string, webhooks?: WebhookCallers): BodyRules | undefined {
  if (isRegistryPath(path)) return REGISTRY_BODY_RULES
  if (EVENTS_PATH.test(path)) {
    const bytesMax = webhooks?.schemeAt(path) === 'github' ? GITHUB_BODY_BYTES_MAX : PRODUCE_BODY_BYTES_MAX
    const onRefused = (status: number, message: string): void => webhooks?.refused({ path, query: '' }, status, message)
    return { bytesMax, isBinary: true, onRefused }
  }
  return PRODUCE_PATH.test(path) ? { bytesMax: PRODUCE_BODY_BYTES_MAX, requiresUtf8: true } : undefined
}

/**
 * The handler for the schema registry's dedicated port. It accepts clients from any address and under any host name,
 * such as a load balancer's.
 */
export function createRegistryPortHandler(api: HttpApiOptions): AnswerHttp {
  const guard: RequestGuardOptions = { ...api.guard, access: 'all', anyName: true }
  return (request) => answerRegistry(request, api, guard)
}

async function answerRegistry(
  request: HttpRequest,
  api: HttpApiOptions,
  guard: RequestGuardOptions,
): Promise<HttpResponse> {
  try {
    // A request is crowded if the port is at its connection limit, and has taken it on a reserve for health probes.
    if (request.crowded) throw tooManyConnections()
    if (needsHttps(request, api)) throw httpsRequired(api)
    refuseIfStale(api.staleness?.())
    const authenticate = async () => requesterOf(request, await authenticateCaller(request, api))
    const parts = { registry: api.registry?.(), quotas: api.quotas?.(), guard, authenticate }
    return await serveRegistryRequest(request, parts)
  } catch (error) {
    return asRegistryResponse(asApiError(error, request, api))
  }
}

async function answerCatalog(request: HttpRequest, api: HttpApiOptions): Promise<HttpResponse> {
  try {
    if (request.crowded) throw tooManyConnections()
    if (needsHttps(request, api)) throw httpsRequired(api)
    refuseIfStale(api.staleness?.())
    const serve = api.catalog?.()
    if (serve === undefined) throw new ApiError('NOT_READY', 'the node is starting or stopping')
    const { guard, callers, authorizer } = api
    return await serve(request, {
      guard,
      callers,
      authorizer,
      quotas: api.quotas?.(),
      authenticate: async (shown) => requesterOf(request, await authenticateCaller(shown, api)),
      requesterOf: (principal) => requesterOf(request, { principal }),
    })
  } catch (error) {
    return asCatalogResponse(asApiError(error, request, api))
  }
}

function asApiError(error: unknown, { method, path }: HttpRequest, { log }: HttpApiOptions): ApiError {
  if (error instanceof ApiError) return error
  const cause = stackOfError(error)
  log.error('an HTTP request failed unexpectedly; please report this', { method, path, cause })
  return new ApiError('INTERNAL', "internal error; see the node's log")
}

async function answer(
  request: HttpRequest,
  api: HttpApiOptions,
  guards: RouteGuards,
  router: () => Router | Promise<Router>,
): Promise<HttpResponse> {
  const health = serveHealthCheck(request, api.readiness)
  if (health !== undefined) return health
  if (request.crowded) throw tooManyConnections()
  const { path } = request
  const postsEvents = request.method === 'POST' && EVENTS_PATH.test(path)
  // A signed request is judged by its signature alone, so that a wrong one never falls back to anonymous access.
  const scheme = postsEvents ? webhookSchemeOf(request.headers) : undefined
  const needsNoLogin = scheme !== undefined || (path === METRICS_PATH && api.guardsMetrics !== true)
  if (needsHttps(request, api, needsNoLogin)) return redirectToHttps(request, api)
  if (path === METRICS_PATH) return answerMetrics(request, api)
  if (path === OIDC_CALLBACK_PATH && request.method === 'GET') return answerOidcCallback(request, api)
  if (path !== IDENTITY_PATH && !path.startsWith(API_PREFIX)) {
    return (api.files && serveConsoleFile(request, await api.files(), api.nodes?.())) ?? notFound
  }
  const guard = postsEvents ? guards.events : isTailRequest(request) ? guards.tail : api.guard
  const refusal = scheme === undefined ? checkRequestGuard(request, guard) : checkCallerAddress(request, guard)
  if (refusal !== undefined) return jsonErrorResponse(refusal.status, refusal.code, refusal.message)
  if (path === IDENTITY_PATH) return identityResponse(request, api)
  // A starting or stopping node may not know a user or an ACL, and a tail's client would take that refusal as final.
  if (isTailRequest(request) && api.isServing?.() === false)
    throw new ApiError('NOT_READY', 'the node is starting or stopping')
  const staleness = (): Staleness | undefined => stalenessFor(path, api)
  refuseIfStale(staleness())
  const challenge = postsEvents ? request.headers['webhook-challenge'] : undefined
  if (challenge !== undefined) return webhookCallersOf(api).answerChallenge(request, challenge)
  const caller =
    scheme === undefined
      ? await authenticateCaller(request, api, LOGIN_PATHS.includes(path))
      : webhookCallersOf(api).identify(request, scheme)
  const context = api.context()
  if (context === undefined) {
    const readiness = api.readiness()
    const why = readiness.ready ? '' : `: ${readiness.reason}`
    return jsonErrorResponse(503, 'NOT_READY', `the node does not know its cluster yet${why}`)
  }
  // Await both together. If one rejected while the other was awaited, the unhandled rejection would end the process.
  const loaded = router()
  const isLoading = loaded instanceof Promise || context instanceof Promise
  const [route, where] = isLoading ? await Promise.all([loaded, context]) : [loaded, context]
  const visit = new RequestIdentity(api.callers, request, caller)
  return await route(request, where, {
    requester: requesterOf(request, caller),
    authorizer: api.authorizer,
    visit,
    isStale: () => staleness() !== undefined,
    quotas: api.quotas?.(),
  })
}

function answerOidcCallback(request: HttpRequest, { guard, callers }: HttpApiOptions): Promise<HttpResponse> {
  const refusal = checkCallbackGuard(request, guard)
  if (refusal !== undefined) throw new ApiError(refusal.code, refusal.message)
  return callers.consoleLogin().finish(request)
}

function identityResponse(request: HttpRequest, api: HttpApiOptions): HttpResponse {
  const fingerprint = api.fingerprint?.()
  const { sso } = api.callers
  if (fingerprint === undefined)
    throw new ApiError('NOT_READY', 'the node is starting', sso && { more: { oauth: true } })
  const identity = { fingerprint, oauth: sso?.describe(), kerberosPrincipal: api.callers.kerberosPrincipalFor(request) }
  return { status: 200, contentType: 'application/json', body: JSON.stringify(identity) }
}

const LOGIN_PATHS: readonly string[] = [SESSION_PATH, OIDC_LOGIN_PATH]
const STATUS_PATH = `${API_PATH}/cluster`
/** What an operator needs in order to recover a cluster that has lost its majority. */
const RECOVERY_PATHS: ReadonlySet<string> = new Set([
  ...LOGIN_PATHS,
  STATUS_PATH,
  `${STATUS_PATH}/losses`,
  `${STATUS_PATH}/accept-loss`,
])

/** Why this node must not serve the path now, if its metadata is stale (law R8 in docs/laws.md). */
function stalenessFor(path: string, api: HttpApiOptions): Staleness | undefined {
  const staleness = api.staleness?.()
  if (staleness?.isLeaderless === true && RECOVERY_PATHS.has(path)) return undefined
  // The status names the cause, and without ACLs it takes no authorization.
  return api.authorizer === ALLOWS_ALL && (path === STATUS_PATH || LOGIN_PATHS.includes(path)) ? undefined : staleness
}

function refuseIfStale(staleness: Staleness | undefined): void {
  if (staleness === undefined) return
  throw new ApiError('NOT_READY', `this node refuses requests, because ${staleness.reason}; ask another node`)
}

/** Throws ApiError if the credentials are wrong, or missing where they are required. */
async function authenticateCaller(
  request: HttpRequest,
  api: HttpApiOptions,
  isOptional = false,
): Promise<IdentifiedCaller> {
  try {
    const caller = await api.callers.identify(request)
    if (caller.principal !== undefined || isOptional) return caller
    throw new ApiError('UNAUTHORIZED', `authentication is required: ${api.callers.hintFor(request)}`)
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 401 || 'www-authenticate' in error.headers) throw error
    throw unauthorized(request, api, error.message)
  }
}

function webhookCallersOf(api: HttpApiOptions): WebhookCallers {
  const webhooks = api.webhooks?.()
  if (webhooks === undefined) throw new ApiError('NOT_READY', 'the node is starting; try again')
  return webhooks
}

/**
 * A Basic challenge makes browsers show their own password prompt, so it is omitted for the console, which has a login
 * form.
 */
function unauthorized({ headers }: HttpRequest, { callers }: HttpApiOptions, message: string): ApiError {
  const asksItself = headers[CONSOLE_HEADER] !== undefined || !callers.ways.includes('password')
  const challenge = asksItself ? 'Bearer' : 'Basic realm="Chronik", charset="UTF-8", Bearer'
  return new ApiError('UNAUTHORIZED', message, { headers: { 'www-authenticate': challenge } })
}

function requesterOf(request: HttpRequest, { principal = ANONYMOUS }: Pick<IdentifiedCaller, 'principal'>): Requester {
  return { principal, clientHost: request.remoteHost, listener: HTTP_LISTENER, via: requestSourceOf(request) }
}

async function answerMetrics(request: HttpRequest, api: HttpApiOptions): Promise<HttpResponse> {
  const caller = api.guardsMetrics === true ? await authenticateCaller(request, api) : undefined
  const meter = new QuotaMeter(api.quotas?.(), caller?.principal ?? ANONYMOUS, 'request')
  await meter.admit(request.body)
  if (caller === undefined) return meter.charged(api.metrics(request))
  const requester = requesterOf(request, caller)
  if (!allowsOnCluster(api.authorizer, requester, AclOperation.describe)) {
    const message = 'reading /metrics requires the Describe ACL on the cluster'
    throw new ApiError('CLUSTER_AUTHORIZATION_FAILED', message)
  }
  const quiet = withoutDenialLogging(api.authorizer)
  const shows = seriesFilter((...question) => quiet.allows(requester, ...question))
  return meter.charged(api.metrics(request, shows))
}

function needsHttps(request: HttpRequest, { httpsOnly, callers }: HttpApiOptions, needsNoLogin = false): boolean {
  if (request.encrypted === true) return false
  return httpsOnly === true || (!needsNoLogin && callers.needsHttps(request))
}

/**
 * Redirects browsers to HTTPS. Programs get an error instead, or they would keep sending credentials in plain text
 * first.
 */
function redirectToHttps(request: HttpRequest, api: HttpApiOptions): HttpResponse {
  // Behind a proxy that terminates TLS, the redirect would lead back here.
  if (request.headers['x-forwarded-proto'] === 'https') throw httpsRequired(api)
  const location = request.path === '/' ? httpsConsoleUrl(request) : undefined
  if (location === undefined) throw httpsRequired(api)
  return { status: 307, contentType: 'text/plain', body: '', headers: { location } }
}

/** The router's dependencies, loaded in steps. Loading them all at once would block the event loop for about 40 ms. */
const STEPS: readonly (() => Promise<unknown>)[] = [
  () => import('./api/fields.ts'),
  () => import('./api/operations/topics.ts'),
  () => import('./api/operations/groups.ts'),
  () => import('./api/operations/cluster.ts'),
  () => import('./api/operations/records.ts'),
  () => import('./api/operations/produce.ts'),
  () => import('./api/operations/dead-letters.ts'),
  () => import('./api/operations/schedules.ts'),
  () => import('./api/operations/watch.ts'),
  () => import('./api/operations.ts'),
  () => import('./api/handlers.ts'),
]

async function loadRouter({ nextTurn = () => Promise.resolve(), log }: HttpApiOptions): Promise<Router> {
  for (const load of STEPS) {
    await nextTurn()
    await load()
  }
  await nextTurn()
  const { apiRouter } = await import('./api/router.ts')
  return apiRouter(log)
}

const httpsRequired = ({ httpsOnly }: HttpApiOptions): ApiError =>
  new ApiError(
    'HTTPS_REQUIRED',
    httpsOnly === true ? 'this port requires HTTPS (http.encryption=required)' : HTTPS_FOR_LOGINS,
  )

const tooManyConnections = (): ApiError =>
  new ApiError(
    'TOO_MANY_CONNECTIONS',
    `${HTTP_CONNECTIONS_MAX} connections to this port are open; close some, or ask another node`,
  )

const notFound = jsonErrorResponse(
  404,
  'NOT_FOUND',
  `not found; the valid paths are /livez, /readyz, ${METRICS_PATH}, ${API_PATH}, ${ICEBERG_CATALOG_PATH}/v1 and ${REGISTRY_PATH}`,
)
