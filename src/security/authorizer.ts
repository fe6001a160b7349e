// The one place where it is decided who may do what. Every request is asked for here, whichever way it came in.

import type { Principal } from './principal.ts'
import { type AclOperation, AclResource, CLUSTER_NAME } from './rights.ts'

/** What a decision may depend on, beside what is to be done. */
export interface Requester {
  readonly principal: Principal
  /** Its address. */
  readonly clientHost: string
  /** Name of the listener that it came to; answers name other nodes by their listeners of that name. */
  readonly listener: string
  /** For the audit log; absent: the Kafka protocol. */
  readonly via?: Via
}

/** The interface that a request came through. `node`: a node acts on its own configuration. */
export type Via = 'kafka' | 'http' | 'console' | 'node'

/** Decides at once, in a time that a request with thousands of partitions can afford for each. */
export interface Authorizer {
  allows(requester: Requester, operation: AclOperation, resource: AclResource, name: string): boolean
  /** Whether there can be any resource of the type with which the requester may do it. */
  allowsAny(requester: Requester, operation: AclOperation, resource: AclResource): boolean
  /** Decides the same and tells nobody of refusals (`quietly`); absent: nobody is told of any. */
  readonly quiet?: Authorizer
}

/**
 * For questions that refuse nobody anything: what is left out of a list, what is told of the requester's rights, and whether there is
 * another right that is enough.
 */
export const quietly = (authorizer: Authorizer): Authorizer => authorizer.quiet ?? authorizer

/** There is no access control: whoever reaches the node may do everything. */
export const ALLOWS_ALL: Authorizer = { allows: () => true, allowsAny: () => true }

export function allowsOnCluster(authorizer: Authorizer, requester: Requester, operation: AclOperation): boolean {
  return authorizer.allows(requester, operation, AclResource.cluster, CLUSTER_NAME)
}
