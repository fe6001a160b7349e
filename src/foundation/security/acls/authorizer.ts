// The authorizer interface. Every request is authorized through it, whichever interface it arrived on.
//
// A *group* here is a group of users, such as one that an OAuth token names. ACLs refer to it as a `Group:` principal.

import type { Principal } from '../identity/principal.ts'
import { type AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from './acl-operations.ts'

/** The identity and origin of a request, on which authorization may depend. */
export interface Requester {
  readonly principal: Principal
  /** The client's IP address. */
  readonly clientHost: string
  /**
   * The name of the listener that received the request. Responses advertise each broker's address for this listener.
   */
  readonly listener: string
  /** The interface used, for the audit log. Defaults to the Kafka protocol. */
  readonly via?: RequestEntryPoint | undefined
  /** Written by the authorizer, for the audit log: the `Group:` principals whose ACLs have allowed this request. */
  allowedThrough?: readonly string[] | undefined
  /**
   * Written by the authorizer, for the error message: why the Deny of a group that the credential does not name has
   * applied.
   */
  denialReason?: string
  /** Written by the authorizer, for the error messages: the request's first denials, at most one for each resource. */
  denials?: ExplainedDenial[]
}

export interface ExplainedDenial {
  readonly resource: AclResource
  readonly name: string
  /** Names the ACL that caused it. Undefined if the request only lacks an Allow. */
  readonly text: string | undefined
  /** True if the requester may not describe this topic, and so may see `text` only after naming the topic itself. */
  readonly isHiddenTopic: boolean
}

/**
 * The interface that a request came through. `node` means that a node made the change itself, based on its
 * configuration.
 */
export type RequestEntryPoint = 'kafka' | 'http' | 'console' | 'node'

/** In a broker: whether a node makes the request for the HTTP API, which itself audits it and counts its traffic. */
export const isRelayed = ({ via }: Pick<Requester, 'via'>): boolean => via === 'http' || via === 'console'

/** Makes synchronous authorization decisions, cheap enough to run for each of a request's thousands of partitions. */
export interface Authorizer {
  allows(requester: Requester, operation: AclOperation, resource: AclResource, name: string): boolean
  /** Whether the requester may perform the operation on at least one resource of the type. */
  allowsAny(requester: Requester, operation: AclOperation, resource: AclResource): boolean
  /**
   * Whether the topic's own ACLs let the requester read it, but those of a topic that it has copies of don't. Absent:
   * never. For example, a dead-letter topic has copies of its source topic's records.
   */
  isDeniedAsCopy?(requester: Requester, topic: string): boolean
  /** Whether a Deny ACL forbids the operation, as opposed to the lack of an Allow. Absent: never. */
  hasDeny?(requester: Requester, operation: AclOperation, resource: AclResource, name: string): boolean
  /**
   * A variant that makes the same decisions without logging denials (see `withoutDenialLogging`). Absent if this
   * authorizer logs none.
   */
  readonly quiet?: Authorizer
}

/**
 * Returns an authorizer that does not log denials. Use it for checks that do not fail a request: filtering a list,
 * reporting authorized operations, or trying an alternative permission.
 */
export const withoutDenialLogging = (authorizer: Authorizer): Authorizer => authorizer.quiet ?? authorizer

/** The authorizer that is used when authorization is disabled. It allows everything. */
export const ALLOWS_ALL: Authorizer = { allows: () => true, allowsAny: () => true }

export function allowsOnCluster(authorizer: Authorizer, requester: Requester, operation: AclOperation): boolean {
  return authorizer.allows(requester, operation, AclResource.cluster, CLUSTER_RESOURCE_NAME)
}
