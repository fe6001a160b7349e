// What an operation of the HTTP API is, as data: from it come the routes, the validation, the types of the handlers, the reference
// page and the OpenAPI description, and the types that the console reads.

import type * as z from 'zod/mini'
import type { AuditAction } from '../../security/audit.ts'
import type { AclOperation, AclResource, Needs, NeedsOfEach } from '../../security/rights.ts'
import type { WayIn } from '../callers/ways.ts'
import type { ApiErrorCode } from '../errors.ts'

export type Method = 'GET' | 'POST' | 'PATCH' | 'DELETE'
export type Fields = z.ZodMiniObject

/** Whatever is not a GET must say what the audit log records of it; `none` is for requests such as producing a record. */
export type Operation = OperationFacts &
  (
    | { readonly method: 'GET'; readonly audit?: undefined }
    | { readonly method: Exclude<Method, 'GET'>; readonly audit: Audited | 'none' }
  )

/**
 * The client quotas that apply. All but `none` include `request_percentage`. The router charges that one and `produce`; the handler of
 * `fetch` or `mutation` reports its bytes or partitions to its QuotaMeter. `none` is only for logging in and out.
 */
export type QuotaKind = 'request' | 'produce' | 'fetch' | 'mutation' | 'none'

/** The audit record holds the path's parameters and what is listed here. A request with `dryRun` leaves none. */
export interface Audited {
  readonly action: AuditAction
  /** Fields of the body or the query. Never one that holds a secret. */
  readonly input?: readonly string[]
  /** A list in the answer that names what was changed. */
  readonly list?: string
  /** A boolean field of the request, without which it changes nothing. */
  readonly onlyIf?: string
}

interface OperationFacts {
  /** Below API_PATH; `{name}` stands for one segment, as text. */
  readonly path: string
  /** What the caller must be allowed to do. */
  readonly needs: Needs | NeedsOfNamed
  readonly quota: QuotaKind
  /** The heading that it stands under. */
  readonly subject: Subject
  readonly summary: string
  /** What the fields don't tell. */
  readonly details?: string
  readonly query?: Fields
  readonly body?: Fields
  /** JSON of this shape; absent: see `text`, or nothing (204). */
  readonly answer?: z.ZodMiniType
  /** Answers text of this content type instead. */
  readonly text?: string
  readonly headers?: Readonly<Record<string, string>>
  /** 200 where absent. */
  readonly status?: 201 | 204
  /** Beside those that every operation may answer. */
  readonly errors?: readonly ApiErrorCode[]
}

/** This on the topic, group or transactional id that the path names, or the request is refused before anybody looks for it. */
export interface NeedsOfNamed {
  readonly named:
    | { readonly topic: AclOperation }
    | { readonly group: AclOperation }
    | { readonly transactionalId: AclOperation }
  readonly each?: NeedsOfEach
}

/** Whether the caller may do it: the door that handlers ask for what the path does not name. */
export type May = (operation: AclOperation, resource: AclResource, name: string) => boolean

/** Who the caller is to this node, and how it changes that. */
export interface Visit {
  readonly who: { readonly principal: string | null; readonly by: WayIn; readonly ways: ('password' | 'token')[] }
  /** Fails with ApiError. */
  logIn(as: { readonly user: string; readonly password: string }): Promise<void>
  logOut(): void
}

export type Subject =
  | 'Logins'
  | 'Cluster'
  | 'Topics'
  | 'Records'
  | 'Consumer groups'
  | 'Transactions'
  | 'Configuration'
  | 'Users, ACLs and quotas'
  | 'Watching'
  | 'Chaos reports'
  | 'The API itself'

/** The names in braces of a path. */
export type ParamsOf<Path extends string> = Path extends `${string}{${infer Name}}${infer Rest}`
  ? { readonly [K in Name]: string } & ParamsOf<Rest>
  : unknown

export interface OperationInput<O extends Operation> {
  readonly params: ParamsOf<O['path']>
  readonly query: ValueOf<O['query']>
  readonly body: ValueOf<O['body']>
}

/** The query as a caller writes it; on its way all of it is text. */
export type QueryOf<O extends Operation> = O extends { query: infer Schema extends z.ZodMiniType }
  ? { readonly [K in keyof z.input<Schema>]?: string | number | boolean | undefined }
  : unknown

/** The body as a caller writes it: what has a default may be left out. */
export type BodyOf<O extends Operation> = O extends { body: infer Schema extends z.ZodMiniType }
  ? Frozen<{
      [K in keyof z.input<Schema>]:
        | z.output<Schema>[K & keyof z.output<Schema>]
        | Extract<z.input<Schema>[K], undefined>
    }>
  : unknown

type ValueOf<Schema> = Schema extends z.ZodMiniType ? z.output<Schema> : undefined

export type AnswerOf<O extends Operation> = O extends { answer: infer Schema extends z.ZodMiniType }
  ? Frozen<z.output<Schema>>
  : O extends { text: string }
    ? string | AsyncIterable<string>
    : void

/** As read by others: what a handler gives is not theirs to change. */
export type Frozen<T> = T extends readonly (infer Item)[]
  ? readonly Frozen<Item>[]
  : T extends object
    ? { readonly [K in keyof T]: Frozen<T[K]> }
    : T
