// Who calls the HTTP API is held to the same rights as who speaks the Kafka protocol, by the same authorizer.

import { operationName } from '../../security/acl-binding.ts'
import { type Requester, type Authorizer, quietly } from '../../security/authorizer.ts'
import { type AclOperation, AclResource, CLUSTER_NAME } from '../../security/rights.ts'
import type { CallerVisit } from '../callers/visit.ts'
import { ApiError } from '../errors.ts'
import type { May, Operation } from './operation.ts'
import type { NodeQuotas } from './quota-meter.ts'

/** A request as the authorizer sees it. */
export interface Caller {
  readonly requester: Requester
  readonly authorizer: Authorizer
  readonly visit: CallerVisit
  readonly quotas: NodeQuotas | undefined
}

/** What one request's handler asks the authorizer. Most denials only leave an item out of a list, so none is logged by itself. */
export class HandlerQuestions {
  readonly #caller: Pick<Caller, 'requester' | 'authorizer'>
  #lastDenied: Parameters<May> | undefined

  constructor(caller: Pick<Caller, 'requester' | 'authorizer'>) {
    this.#caller = caller
  }

  readonly may: May = (operation, resource, name) => {
    const { requester, authorizer } = this.#caller
    if (quietly(authorizer).allows(requester, operation, resource, name)) return true
    this.#lastDenied = [operation, resource, name]
    return false
  }

  /** The handler refused the request: asked again, aloud, the authorizer logs the denial as it does any other. */
  logDenial(): void {
    const { requester, authorizer } = this.#caller
    if (this.#lastDenied !== undefined) authorizer.allows(requester, ...this.#lastDenied)
  }
}

/** Throws ApiError where the whole request takes a right that the caller lacks. */
export function checkNeeds(
  { needs }: Operation,
  params: Readonly<Record<string, string>>,
  { requester, authorizer }: Pick<Caller, 'requester' | 'authorizer'>,
): void {
  if (needs === 'nothing') return
  const check = (operation: AclOperation, resource: AclResource, name: string): void => {
    if (!authorizer.allows(requester, operation, resource, name)) {
      throw notAllowed(operation, resource, name)
    }
  }
  if ('request' in needs) return check(needs.request, AclResource.cluster, CLUSTER_NAME)
  if (!('named' in needs)) return
  const [name = ''] = Object.values(params)
  if ('topic' in needs.named) check(needs.named.topic, AclResource.topic, name)
  else if ('group' in needs.named) check(needs.named.group, AclResource.group, name)
  else check(needs.named.transactionalId, AclResource.transactionalId, name)
}

/** Says the same whether there is such a resource or not. */
export function notAllowed(operation: AclOperation, resource: AclResource, name: string): ApiError {
  const message = (what: string): string =>
    `not authorized to access ${what}: the ACL operation ${operationName(operation)} is required`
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

/** Pieces of an answer that takes long come as long as the caller is who it was, and may still ask for them. */
export async function* whileAllowed(
  pieces: AsyncIterable<string>,
  operation: Operation,
  params: Readonly<Record<string, string>>,
  { requester, authorizer, visit }: Caller,
): AsyncIterable<string> {
  const quiet = quietly(authorizer)
  for await (const piece of pieces) {
    if (!visit.holds) return
    try {
      checkNeeds(operation, params, { requester, authorizer: quiet })
    } catch (error) {
      if (error instanceof ApiError) return
      throw error
    }
    yield piece
  }
}
