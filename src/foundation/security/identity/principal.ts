// The identity of a requester, as in Kafka's KafkaPrincipal: a type and a name, written `User:alice`.

/** What a credential leaves out of its user's groups. Such groups can only deny (`hidden-groups.ts`). */
export interface HiddenGroups {
  /** The groups that another listener would have read from the same token. */
  readonly otherGroups?: readonly string[]
  /** Set if the user may be in groups that the credential does not name. */
  readonly hasUnknownGroups?: true
  /** If present, the name of each unknown group begins with one of these. */
  readonly unknownGroupPrefixes?: readonly string[]
}

export interface Principal extends HiddenGroups {
  /** `User` for external clients, however they authenticated. */
  readonly type: string
  readonly name: string
  /** Set if the client authenticated with a delegation token, in which case it may not create further tokens. */
  readonly isByToken?: true
  /** Set if a node has given up its permission to change anything (`readOnlyNodePrincipal`). */
  readonly isReadOnly?: true
  /** The user's groups, as its identity provider named them at this authentication. Absent if there are none. */
  readonly groups?: readonly string[]
}

export const userPrincipal = (name: string, groups: readonly string[] = []): Principal =>
  groups.length === 0 ? { type: 'User', name } : { type: 'User', name, groups }

/** How ACLs and `super.users` name a group of users. */
export const USER_GROUP_PREFIX = 'Group:'

/** The principal of a client that did not have to authenticate. */
export const ANONYMOUS: Principal = { type: 'User', name: 'ANONYMOUS' }

/**
 * The principal of a client that presents the HTTP API token. Its distinct type prevents a clash with any user name.
 */
export const HTTP_TOKEN_PRINCIPAL: Principal = { type: 'Token', name: 'http' }

/**
 * The principal of a cluster node that makes internal requests on behalf of clients. Clients cannot impersonate a node,
 * because authentication always gives them the principal type `User`.
 */
export function nodePrincipal(nodeId: number): Principal {
  return { type: NODE, name: String(nodeId) }
}
const NODE = 'Node'

/** A node that may only describe and read, for work of the HTTP API that is no single caller's. */
export const readOnlyNodePrincipal = (nodeId: number): Principal => ({ ...nodePrincipal(nodeId), isReadOnly: true })

export const isNodePrincipal = ({ type }: Principal): boolean => type === NODE

/** The principal of a sender that has signed its request with a webhook secret of the topic. */
export const webhookPrincipal = (topic: string): Principal => ({ type: WEBHOOK, name: topic })
const WEBHOOK = 'Webhook'

export const isWebhookPrincipal = ({ type }: Principal): boolean => type === WEBHOOK

/** Formats a principal as `Type:name`, as in ACLs and log lines. */
export function principalText({ type, name }: Principal): string {
  return `${type}:${name}`
}
