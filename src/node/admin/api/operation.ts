// The declarative definition of an HTTP API operation. Routes, validation, handler types, the reference page, the
// OpenAPI description and the console's types are all derived from it.

import type * as z from 'zod/mini'
import type { HttpRequest } from '#foundation/env/http.ts'
import type { AuditAction } from '#foundation/security/audit.ts'
import type {
  AclOperation,
  AclResource,
  RequiredPermissions,
  PerResourcePermissions,
} from '#foundation/security/acls/acl-operations.ts'
import type { HttpAuthMethod, HttpLoginWay } from '../callers/auth-methods.ts'
import type { ApiErrorCode } from '../errors.ts'

export type Method = 'GET' | 'POST' | 'PATCH' | 'DELETE'
export type FieldsSchema = z.ZodMiniObject

/**
 * Every operation except a GET must declare its audit record. `none` is for requests such as producing a record. With
 * `handler`, the handler writes the record, because its contents are not fields of the request.
 */
export type Operation = OperationFacts &
  (
    | { readonly method: 'GET'; readonly audit?: undefined }
    | { readonly method: Exclude<Method, 'GET'>; readonly audit: OperationAudit | 'none' | 'handler' }
  )

/**
 * Which client quotas apply to an operation. Every kind except `none` (login and logout) is subject to
 * `request_percentage`. The router charges request time and produced bytes; handlers report fetched bytes and partition
 * mutations to their QuotaMeter. `copy` is for an operation that produces what it fetches, whose handler reports both.
 */
export type QuotaKind = 'request' | 'produce' | 'fetch' | 'copy' | 'mutation' | 'none'

/** The audit record contains the path parameters and the fields listed here. A `dryRun` request is not audited. */
export interface OperationAudit {
  readonly action: AuditAction
  /** Fields of the body or the query. Never one that holds a secret. */
  readonly input?: readonly string[]
  /** The name of an array in the response that lists what was changed. */
  readonly list?: string
  /** The name of a boolean request field. The request changes something, and is audited, only if it is true. */
  readonly onlyIf?: string
}

interface OperationFacts {
  /** Relative to API_PATH. `{name}` matches one path segment, as a string. */
  readonly path: string
  /**
   * The permissions that the caller needs. `request` is an ACL operation on the cluster, and `named` one on the
   * resource in the path. The handler itself checks those in `each`, for each resource.
   */
  readonly needs: RequiredPermissions | PathResourcePermission
  readonly quota: QuotaKind
  /** For an operation that moves records: true if it may first create a topic or change configs. */
  readonly setsUpMetadata?: true
  /** The heading under which the reference page lists the operation. */
  readonly subject: ApiDocsSection
  readonly summary: string
  /** Additional documentation that the field descriptions do not cover. */
  readonly details?: string
  readonly query?: FieldsSchema
  readonly body?: FieldsSchema
  /** Instead of `body`: the handler gets a PostedBody. The path's `BodyRules` must say `isBinary`. */
  readonly rawBody?: true
  /** The schema of the JSON response. If absent, the response is `text` or empty (204). */
  readonly answer?: z.ZodMiniType
  /** The response of a success is at most a few hundred kilobytes, so it is serialized in one step. */
  readonly hasBoundedAnswer?: true
  /** The content type of a response that is text instead of JSON. */
  readonly text?: string
  /** With `text`: the handler returns a stream of bytes, which several responses may share, and charges them itself. */
  readonly streamsBytes?: true
  readonly headers?: Readonly<Record<string, string>>
  /** Defaults to 200. */
  readonly status?: 201 | 204
  /** Error codes in addition to those that any operation can return. */
  readonly errors?: readonly ApiErrorCode[]
}

/**
 * The ACL operation required on the topic, group or transactional id in the path. It is checked before the resource is
 * looked up.
 */
export interface PathResourcePermission {
  readonly named:
    | { readonly topic: AclOperation }
    | { readonly group: AclOperation }
    | { readonly transactionalId: AclOperation }
  readonly each?: PerResourcePermissions
}

/** Returns whether the caller is authorized. Handlers use it for resources that the path does not name. */
export type IsAuthorized = (operation: AclOperation, resource: AclResource, name: string) => boolean

export interface OidcLoginOptions {
  readonly returnTo?: string | undefined
  readonly reauthenticate?: boolean | undefined
}

/** The caller's identity on this node, with methods to log in and out. */
export interface CallerIdentity {
  readonly who: {
    readonly principal: string | null
    readonly by: HttpAuthMethod
    readonly ways: HttpLoginWay[]
    readonly groups?: string[]
    readonly expiresMs?: number
  }
  /** False once the caller's session has ended, or their credential has expired or was changed or revoked. */
  readonly holds: boolean
  /**
   * Returns a signal that is aborted when the caller disconnects, its login ends, or the response is sent. Returns
   * undefined if the request has no connection.
   */
  watchExchange(): AbortSignal | undefined
  /** Fails with ApiError. */
  logIn(as: { readonly user: string; readonly password: string }): Promise<void>
  /** Returns the URL at which the browser continues. Fails with ApiError. */
  beginOidcLogin(options: OidcLoginOptions): Promise<string>
  logOut(): Promise<void>
}

export type ApiDocsSection =
  | 'Logins'
  | 'Cluster'
  | 'Topics'
  | 'Records'
  | 'SQL'
  | 'Consumer groups'
  | 'Queues'
  | 'Transactions'
  | 'Configuration'
  | 'Users, ACLs and quotas'
  | 'Watching'
  | 'Chaos reports'
  | 'The API itself'

export type ParamsOf<Path extends string> = Path extends `${string}{${infer Name}}${infer Rest}`
  ? { readonly [K in Name]: string } & ParamsOf<Rest>
  : unknown

export interface OperationInput<O extends Operation> {
  /** Absent only in tests. */
  readonly request?: Pick<HttpRequest, 'query' | 'headers' | 'detach'>
  readonly params: ParamsOf<O['path']>
  readonly query: ValueOf<O['query']>
  readonly body: O extends { rawBody: true } ? PostedBody : ValueOf<O['body']>
}

/** A request body of any content type, as it was sent. */
export interface PostedBody extends Required<Pick<HttpRequest, 'headers' | 'hold'>> {
  readonly bytes: Uint8Array
}

/** The query parameters as a caller supplies them. On the wire they are all strings. */
export type QueryOf<O extends Operation> = O extends { query: infer Schema extends z.ZodMiniType }
  ? { readonly [K in keyof z.input<Schema>]?: string | number | boolean | undefined }
  : unknown

/** The request body as a caller supplies it. Fields with a default are optional. */
export type BodyOf<O extends Operation> = O extends { body: infer Schema extends z.ZodMiniType }
  ? DeepReadonly<{
      [K in keyof z.input<Schema>]:
        | z.output<Schema>[K & keyof z.output<Schema>]
        | Extract<z.input<Schema>[K], undefined>
    }>
  : unknown

type ValueOf<Schema> = Schema extends z.ZodMiniType ? z.output<Schema> : undefined

export type OperationResponse<O extends Operation> = O extends { answer: infer Schema extends z.ZodMiniType }
  ? DeepReadonly<z.output<Schema>>
  : O extends { text: string }
    ? O extends { streamsBytes: true }
      ? AsyncIterable<Uint8Array>
      : string | AsyncIterable<string>
    : void

/** Deeply readonly, so that callers cannot modify what a handler returns. */
export type DeepReadonly<T> = T extends readonly (infer Item)[]
  ? readonly DeepReadonly<Item>[]
  : T extends object
    ? { readonly [K in keyof T]: DeepReadonly<T[K]> }
    : T
