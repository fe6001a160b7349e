// The schema registry over HTTP: the same guard, authentication and quotas as the rest of the API, with Confluent's
// error bodies.

import type { BodyRules, HttpRequest, HttpResponse } from '#foundation/env/http.ts'
import type { RegistryService } from '#kafka/schema-registry/registry-service.ts'
import { registryErrorResponse } from '#kafka/schema-registry/rest/responses.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { type NodeQuotas, QuotaMeter } from './api/quota-meter.ts'
import { ApiError } from './errors.ts'
import { type RequestGuardOptions, checkRequestGuard } from './request-guard.ts'

export interface RegistryHttpOptions {
  /** Undefined while the node is not serving. */
  readonly registry: Pick<RegistryService, 'answer'> | undefined
  /** The checks of a request's source address, host name and origin. */
  readonly guard: RequestGuardOptions
  readonly quotas: NodeQuotas | undefined
  /** Throws ApiError. */
  readonly authenticate: () => Promise<Requester>
}

/** A cross-site page cannot send these types without a CORS preflight, which is never granted. */
const MEDIA_TYPES = /^application\/(vnd\.schemaregistry(\.v1)?\+json|json|octet-stream)(\s*;|$)/i

/** `request.path` is relative to the registry's base URL. Throws ApiError. */
export async function serveRegistryRequest(
  request: HttpRequest,
  { registry, guard, quotas, authenticate }: RegistryHttpOptions,
): Promise<HttpResponse> {
  const refusal = checkRequestGuard(request, { ...guard, mediaTypes: MEDIA_TYPES })
  if (refusal !== undefined) throw new ApiError(refusal.code, refusal.message)
  const requester = await authenticate()
  if (registry === undefined) throw new ApiError('NOT_READY', 'the node is starting or stopping')
  const meter = new QuotaMeter(quotas, requester.principal, 'request')
  await meter.admit(request.body)
  return meter.charged(await registry.answer(request, requester))
}

/** Enough for the largest schema, escaped as a JSON string. */
const BODY_BYTES_MAX = 3 * 1024 * 1024

export const REGISTRY_BODY_RULES: BodyRules = { bytesMax: BODY_BYTES_MAX, refusal: registryErrorResponse }

export function asRegistryResponse({ status, message, headers }: ApiError): HttpResponse {
  return { ...registryErrorResponse(status, message), headers }
}
