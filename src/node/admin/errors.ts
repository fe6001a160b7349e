// HTTP API errors: `{"error": {"code", "message"}}` with a matching status. A code is API-specific, an admin error code
// or a Kafka error name.

import type { HttpResponse } from '#foundation/env/http.ts'
import type { ErrorName } from '#foundation/protocol/error-codes.ts'
import type { AdminErrorCode } from './cluster-admin.ts'

export type ApiErrorCode = OwnCode | AdminErrorCode | ErrorName

type OwnCode =
  | 'BAD_REQUEST'
  | 'UNAUTHORIZED'
  | 'FORBIDDEN'
  | 'HTTPS_REQUIRED'
  | 'NOT_FOUND'
  | 'KEY_NOT_FOUND'
  | 'JOB_NOT_FOUND'
  | 'METHOD_NOT_ALLOWED'
  | 'UNSUPPORTED_MEDIA_TYPE'
  | 'INCOMPLETE'
  | 'CONSENT_REQUIRED'
  | 'INTERNAL'
  | 'NOT_READY'
  | 'UNREACHABLE'
  | 'TOO_MANY_STREAMS'
  | 'TOO_MANY_CONNECTIONS'
  | 'TOO_MANY_LOGINS'
  | 'TOO_MANY_RECEIVES'
  | 'INVALID_QUERY'
  | 'QUERY_FAILED'
  | 'QUERY_LIMIT_EXCEEDED'
  | 'QUERY_DATA_CHANGED'
  | 'QUERY_UNAVAILABLE'
  | 'TOO_MANY_QUERIES'
  | 'SQL_DISABLED'
  | 'SQL_ENGINE_FAILED'
  | 'SQL_ENGINE_MISSING'

/** Unlisted codes map to 503 if they are retriable, and otherwise to 400. */
const STATUSES: Readonly<Partial<Record<ApiErrorCode, number>>> = {
  BAD_REQUEST: 400,
  UNAUTHORIZED: 401,
  FORBIDDEN: 403,
  HTTPS_REQUIRED: 403,
  SQL_DISABLED: 403,
  TOPIC_AUTHORIZATION_FAILED: 403,
  GROUP_AUTHORIZATION_FAILED: 403,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: 403,
  CLUSTER_AUTHORIZATION_FAILED: 403,
  NOT_FOUND: 404,
  KEY_NOT_FOUND: 404,
  JOB_NOT_FOUND: 404,
  UNKNOWN_TOPIC_OR_PARTITION: 404,
  UNKNOWN_TOPIC_ID: 404,
  UNKNOWN_NODE: 404,
  GROUP_ID_NOT_FOUND: 404,
  TRANSACTIONAL_ID_NOT_FOUND: 404,
  RESOURCE_NOT_FOUND: 404,
  METHOD_NOT_ALLOWED: 405,
  INCOMPLETE: 409,
  CONSENT_REQUIRED: 409,
  NOT_A_REPLICA: 409,
  TARGET_UNFIT: 409,
  UPGRADE_BLOCKED: 409,
  BALANCE_BLOCKED: 409,
  REMOVAL_BLOCKED: 409,
  TOPIC_ALREADY_EXISTS: 409,
  NON_EMPTY_GROUP: 409,
  INVALID_TXN_STATE: 409,
  PRODUCER_FENCED: 409,
  INVALID_RECORD_STATE: 409,
  DUPLICATE_RESOURCE: 409,
  QUERY_DATA_CHANGED: 409,
  MESSAGE_TOO_LARGE: 413,
  RECORD_LIST_TOO_LARGE: 413,
  UNSUPPORTED_MEDIA_TYPE: 415,
  NOT_LEADER: 421,
  THROTTLING_QUOTA_EXCEEDED: 429,
  TOO_MANY_QUERIES: 429,
  INTERNAL: 500,
  UNKNOWN_SERVER_ERROR: 500,
  SQL_ENGINE_FAILED: 500,
  SQL_ENGINE_MISSING: 501,
  QUERY_UNAVAILABLE: 503,
  NOT_READY: 503,
  NO_LEADER: 503,
  UNREACHABLE: 503,
  TOO_MANY_STREAMS: 503,
  TOO_MANY_CONNECTIONS: 503,
  TOO_MANY_LOGINS: 503,
  TOO_MANY_RECEIVES: 503,
  TIMED_OUT: 504,
  REQUEST_TIMED_OUT: 504,
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: 504,
}

/** `mayPass` is true for a transient error. */
export function statusOfError(code: ApiErrorCode, mayPass = false): number {
  return STATUSES[code] ?? (mayPass ? 503 : 400)
}

/** The error that a handler throws to reject a request. The message is human-readable. */
export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly code: ApiErrorCode
  readonly status: number
  /** Additional fields for the response's error object. */
  readonly more: Readonly<Record<string, unknown>>
  /** Additional response headers. */
  readonly headers: Readonly<Record<string, string>>
  constructor(
    code: ApiErrorCode,
    message: string,
    options: {
      readonly more?: Readonly<Record<string, unknown>>
      readonly status?: number
      readonly headers?: Readonly<Record<string, string>>
    } = {},
  ) {
    super(message)
    this.code = code
    this.status = options.status ?? statusOfError(code)
    this.more = options.more ?? {}
    this.headers = options.headers ?? {}
  }
}

export function errorResponse({ status, code, message, more, headers }: ApiError, hint = ''): HttpResponse {
  return { ...jsonErrorResponse(status, code, `${message}${hint}`, more), headers }
}

export function jsonErrorResponse(
  status: number,
  code: ApiErrorCode,
  message: string,
  more: Readonly<Record<string, unknown>> = {},
): HttpResponse {
  return httpJsonResponse(status, { error: { code, message, ...more } })
}

export function httpJsonResponse(status: number, value: unknown): HttpResponse {
  return { status, contentType: 'application/json', body: `${JSON.stringify(value)}\n` }
}
