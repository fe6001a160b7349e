// The Iceberg catalog over HTTP: the same guard, authentication, ACLs and quotas as the rest of the API, plus OAuth2
// tokens.

import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import type { HttpRequest, HttpResponse } from '#foundation/env/http.ts'
import type { Authorizer, Requester } from '#foundation/security/acls/authorizer.ts'
import type { Principal } from '#foundation/security/identity/principal.ts'
import { denialCauseOf, HandlerAuthorizer } from '../api/access.ts'
import { type NodeQuotas, QuotaMeter } from '../api/quota-meter.ts'
import type { HttpAuthenticator } from '../callers/callers.ts'
import { bearerTokenOf } from '../callers/credentials.ts'
import { ApiError } from '../errors.ts'
import { checkRequestGuard, type RequestGuardOptions } from '../request-guard.ts'
import { ANONYMOUS_CATALOG_TOKEN, exchangePassword } from './catalog-login.ts'
import { isCatalogToken, userOfCatalogToken } from './catalog-tokens.ts'
import { IcebergRestCatalog } from './rest-catalog.ts'

export interface CatalogHttpOptions {
  /** The checks of a request's source address, host name and origin. */
  readonly guard: RequestGuardOptions
  readonly callers: Pick<HttpAuthenticator, 'identify'>
  readonly authorizer: Authorizer
  readonly quotas: NodeQuotas | undefined
  /** Authenticates as the rest of the API does. Throws ApiError. */
  readonly authenticate: (request: HttpRequest) => Promise<Requester>
  readonly requesterOf: (principal: Principal) => Requester
}

const TOKEN_PATH = '/v1/oauth/tokens'
/** No request changes anything, so a form from another site could do no harm. */
const ANY_MEDIA_TYPE = /^/

/** `request.path` is relative to the catalog's base URL. Throws ApiError. */
export type ServeCatalog = (request: HttpRequest, options: CatalogHttpOptions) => Promise<HttpResponse>

export function openIcebergCatalog(env: Env, metadata: MetadataView): ServeCatalog {
  const catalog = new IcebergRestCatalog(env, metadata)
  return (request, options) => serveCatalogRequest(catalog, request, options)
}

async function serveCatalogRequest(
  catalog: IcebergRestCatalog,
  request: HttpRequest,
  options: CatalogHttpOptions,
): Promise<HttpResponse> {
  const { guard, callers, authorizer, quotas } = options
  const refusal = checkRequestGuard(request, { ...guard, mediaTypes: ANY_MEDIA_TYPE })
  if (refusal !== undefined) throw new ApiError(refusal.code, refusal.message)
  if (request.method === 'POST' && request.path === TOKEN_PATH) {
    return exchangePassword(request, { callers, image: catalog.image, nowMs: catalog.nowMs })
  }
  const user = userOfToken(catalog, request)
  const requester =
    user === undefined
      ? await options.authenticate(withoutAnonymousToken(request))
      : options.requesterOf({ type: 'User', name: user })
  const meter = new QuotaMeter(quotas, requester.principal, 'request')
  await meter.admit(request.body)
  const access = new HandlerAuthorizer({ requester, authorizer })
  try {
    return meter.charged(await catalog.answer(request, access.may))
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 403) throw error
    access.logDenial()
    const cause = denialCauseOf(error, requester)
    throw cause === undefined ? error : new ApiError(error.code, `${error.message}; ${cause}`)
  }
}

/** Removes the placeholder token that a cluster without users issues, which would be rejected as a bad OAuth token. */
function withoutAnonymousToken(request: HttpRequest): HttpRequest {
  if (bearerTokenOf(request) !== ANONYMOUS_CATALOG_TOKEN) return request
  return { ...request, headers: { ...request.headers, authorization: undefined } }
}

/** Returns undefined if the request has no token of the catalog. Throws ApiError if it has an invalid one. */
function userOfToken(catalog: IcebergRestCatalog, request: HttpRequest): string | undefined {
  const token = bearerTokenOf(request)
  if (token === undefined || !isCatalogToken(token)) return undefined
  const user = userOfCatalogToken(catalog.image(), token, catalog.nowMs())
  if (user !== undefined) return user
  throw new ApiError('UNAUTHORIZED', `the token has expired or was revoked; get another at /iceberg${TOKEN_PATH}`, {
    headers: { 'www-authenticate': 'Bearer error="invalid_token"' },
  })
}
