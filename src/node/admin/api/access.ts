// Checks the ACLs that an HTTP operation declares, with the same authorizer as Kafka protocol requests. Further rules
// belong in the broker, which authorizes the handler's requests as the caller's (law R19 in docs/laws.md).

import { aclOperationName } from '#foundation/security/acls/acl-binding.ts'
import { type Requester, type Authorizer, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import type { RequestIdentity } from '../callers/request-identity.ts'
import { ApiError } from '../errors.ts'
import type { CallerIdentity, IsAuthorized, Operation } from './operation.ts'
import type { NodeQuotas } from './quota-meter.ts'

/** The identity of an HTTP caller, with the authorizer and quotas that apply to its request. */
export interface Caller {
  /** True once this node's metadata has become too stale to authorize the request. */
  readonly isStale?: () => boolean
  readonly requester: Requester
  readonly authorizer: Authorizer
  /** The caller's login during this request. Its `holds` turns false when that login ends. */
  readonly visit: RequestIdentity
  readonly quotas: NodeQuotas | undefined
}

/**
 * The authorization checks of one request's handler. Denials are not logged, because most only filter an item from a
 * list.
 */
export class HandlerAuthorizer {
  readonly #caller: Pick<Caller, 'requester' | 'authorizer'>
  #lastDenied: Parameters<IsAuthorized> | undefined

  constructor(caller: Pick<Caller, 'requester' | 'authorizer'>) {
    this.#caller = caller
  }

  readonly may: IsAuthorized = (operation, resource, name) => {
    const { requester, authorizer } = this.#caller
    if (withoutDenialLogging(authorizer).allows(requester, operation, resource, name)) return true
    this.#lastDenied = [operation, resource, name]
    return false
  }

  /** Call when the handler rejects the request. Repeats the last denied check so that the authorizer logs it. */
  logDenial(): void {
    const { requester, authorizer } = this.#caller
    if (this.#lastDenied !== undefined) authorizer.allows(requester, ...this.#lastDenied)
  }
}

/** Throws ApiError if the caller lacks a permission that the operation as a whole requires. */
export function authorizeOperation(
  { needs }: Operation,
  params: Readonly<Record<string, string>>,
  { requester, authorizer }: Pick<Caller, 'requester' | 'authorizer'>,
): void {
  if (needs === 'nothing') return
  const check = (operation: AclOperation, resource: AclResource, name: string): void => {
    if (!authorizer.allows(requester, operation, resource, name)) {
      throw authorizationError(operation, resource, name)
    }
  }
  if ('request' in needs) return check(needs.request, AclResource.cluster, CLUSTER_RESOURCE_NAME)
  if (!('named' in needs)) return
  const [name = ''] = Object.values(params)
  if ('topic' in needs.named) check(needs.named.topic, AclResource.topic, name)
  else if ('group' in needs.named) check(needs.named.group, AclResource.group, name)
  else check(needs.named.transactionalId, AclResource.transactionalId, name)
}

/** Builds the error for a denied ACL check. The error does not reveal whether the resource exists. */
export function authorizationError(operation: AclOperation, resource: AclResource, name: string): ApiError {
  const message = (what: string): string =>
    `not authorized to access ${what}: the ACL operation ${aclOperationName(operation)} is required`
  switch (resource) {
    case AclResource.topic:
      return new ApiError('TOPIC_AUTHORIZATION_FAILED', message(`topic ${name}`))
    case AclResource.group:
      return new ApiError('GROUP_AUTHORIZATION_FAILED', message(`group ${name}`))
    case AclResource.transactionalId:
      return new ApiError('TRANSACTIONAL_ID_AUTHORIZATION_FAILED', message(`transactional id ${name}`))
    default:
      return new ApiError('CLUSTER_AUTHORIZATION_FAILED', message('the cluster'))
  }
}

/**
 * Names the ACL behind a 403. It skips a denial that the message does not mention, which may have hidden a resource.
 */
export function denialCauseOf(
  { code, message }: Pick<ApiError, 'code' | 'message'>,
  { denials }: Requester,
): string | undefined {
  return denials?.findLast(({ resource, name }) =>
    resource === AclResource.cluster
      ? code === 'CLUSTER_AUTHORIZATION_FAILED'
      : [': ', '. '].some((end) => message.includes(` ${name}${end}`)),
  )?.text
}

/** Throws ApiError unless the caller has the permission. */
export function requirePermission(may: IsAuthorized, ...permission: Parameters<IsAuthorized>): void {
  if (!may(...permission)) throw authorizationError(...permission)
}

/** As in Kafka, Create on the cluster is enough. Throws ApiError. */
export function requireCreateOnTopic(may: IsAuthorized, topic: string): void {
  if (may(AclOperation.create, AclResource.cluster, CLUSTER_RESOURCE_NAME)) return
  requirePermission(may, AclOperation.create, AclResource.topic, topic)
}

/** Throws ApiError if the caller's authentication has ended since the request began. */
export function requireLogin({ holds }: Pick<CallerIdentity, 'holds'>): void {
  if (!holds) throw new ApiError('UNAUTHORIZED', 'the login has ended')
}

/**
 * Passes on the chunks of a streamed response for as long as the caller stays authenticated and authorized. It is no
 * generator, which would double the garbage of each write to a tail.
 */
export function streamWhileAuthorized<Piece>(
  pieces: AsyncIterable<Piece>,
  operation: Operation,
  params: Readonly<Record<string, string>>,
  { requester, authorizer, visit, isStale }: Caller,
): AsyncIterable<Piece> {
  const quiet = { requester, authorizer: withoutDenialLogging(authorizer) }
  const isAuthorized = (): boolean => {
    try {
      authorizeOperation(operation, params, quiet)
      return visit.holds && isStale?.() !== true
    } catch (error) {
      if (error instanceof ApiError) return false
      throw error
    }
  }
  return {
    [Symbol.asyncIterator]() {
      const source = pieces[Symbol.asyncIterator]()
      const end = async (): Promise<IteratorResult<Piece>> => {
        await source.return?.()
        return { done: true, value: undefined }
      }
      const check = (piece: IteratorResult<Piece>) => (piece.done === true || isAuthorized() ? piece : end())
      return { next: () => source.next().then(check), return: end }
    },
  }
}
