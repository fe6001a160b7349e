// The resource types and operations of ACLs, under the names that Kafka's documentation uses.

import type { Acl } from '../api/types.ts'
import { escapeInvisibleCharacters } from './visible.ts'

export const CLUSTER_RESOURCE_NAME = 'kafka-cluster'

/** Each resource type with the operations that Kafka checks on it. `all` is valid for every type. */
export const ACL_RESOURCES: Readonly<
  Record<Acl['resource'], { readonly label: string; readonly operations: readonly Acl['operation'][] }>
> = {
  topic: {
    label: 'Topic',
    operations: ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describeConfigs', 'alterConfigs'],
  },
  group: { label: 'Group', operations: ['read', 'delete', 'describe', 'describeConfigs', 'alterConfigs'] },
  cluster: {
    label: 'Cluster',
    operations: ['create', 'alter', 'describe', 'clusterAction', 'describeConfigs', 'alterConfigs', 'idempotentWrite'],
  },
  transactionalId: { label: 'Transactional ID', operations: ['write', 'describe'] },
  delegationToken: { label: 'Delegation token', operations: ['describe'] },
  user: { label: 'User', operations: ['createTokens', 'describeTokens'] },
}

/** Capitalizes the word: `describeConfigs` becomes `DescribeConfigs`. */
export function aclLabel(word: Acl['operation'] | Acl['permission']): string {
  return word.charAt(0).toUpperCase() + word.slice(1)
}

/** A string that uniquely identifies an ACL. */
export function aclKey({ principal, host, permission, operation, resource, name, prefix }: Acl): string {
  return JSON.stringify([principal, host, permission, operation, resource, name, prefix])
}

/** Describes an ACL, for example `Allow Read on Topic orders for User:alice`. */
export function describeAcl(acl: Acl): string {
  const { principal, host, permission, operation, resource, name, prefix } = acl
  const what = `${ACL_RESOURCES[resource].label} ${prefix ? 'prefix ' : ''}${escapeInvisibleCharacters(name)}`
  const from = host === '*' ? '' : ` from ${escapeInvisibleCharacters(host)}`
  return `${aclLabel(permission)} ${aclLabel(operation)} on ${what} for ${escapeInvisibleCharacters(principal)}${from}`
}
