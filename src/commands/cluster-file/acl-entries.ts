// Converts between ACLs and the entries in the `acls` section of a cluster file. An entry has lists, such as of
// principals and operations, and stands for every combination of their values.

import {
  ACL_OPERATIONS,
  ACL_WILDCARD,
  type AclBinding,
  aclBindingProblem,
  aclLengthProblem,
  aclOperationName,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import {
  AclResource,
  CLUSTER_RESOURCE_NAME,
  SUBJECT_RESOURCE_PREFIX,
} from '#foundation/security/acls/acl-operations.ts'
import { aclIdentity } from '#clients/client/admin/acls.ts'
import type { YamlValue } from './yaml-value.ts'

/** Kafka's resource type User is `tokenOwner` here, because a key `user` would be taken for the principal. */
const RESOURCE_TYPES = {
  topic: AclResource.topic,
  group: AclResource.group,
  transactionalId: AclResource.transactionalId,
  cluster: AclResource.cluster,
  subject: AclResource.topic,
  delegationToken: AclResource.delegationToken,
  tokenOwner: AclResource.user,
} as const
type ResourceKey = keyof typeof RESOURCE_TYPES

export const ACL_RESOURCE_KEYS = Object.keys(RESOURCE_TYPES) as readonly ResourceKey[]
export const ACL_ENTRY_KEYS = ['principal', 'allow', 'deny', ...ACL_RESOURCE_KEYS, 'prefix', 'host'] as const
export const DECLARED_ACLS_MAX = 1_000_000

/** `countMax` is how many more ACLs the files may declare. */
export function readAclEntry(entry: YamlValue, countMax: number): AclBinding[] {
  const fields = entry.fields(ACL_ENTRY_KEYS)
  const texts = (value: YamlValue): string[] => value.atLeastOne().map((element) => element.text())
  if (fields.principal === undefined) throw entry.error('an ACL needs a principal, such as User:alice')
  const [key, other] = ACL_RESOURCE_KEYS.filter((key) => fields[key] !== undefined)
  if (key === undefined || other !== undefined) {
    throw entry.error(`an ACL needs exactly one of ${ACL_RESOURCE_KEYS.join(', ')}; write an entry for each`)
  }
  const permissions = (['allow', 'deny'] as const).flatMap((permission) =>
    (fields[permission]?.atLeastOne() ?? []).map((operation) => ({
      permission: Permission[permission],
      operation: ACL_OPERATIONS[operation.choice(Object.keys(ACL_OPERATIONS))]!,
    })),
  )
  if (permissions.length === 0) throw entry.error('an ACL needs operations, such as "allow: [read, write]"')
  if (key === 'cluster' && !fields.cluster!.boolean()) throw fields.cluster!.expected('true')
  const isPrefix = fields.prefix?.boolean() === true
  const names = key === 'cluster' ? [CLUSTER_RESOURCE_NAME] : texts(fields[key]!)
  if (names.includes('')) throw fields[key]!.expected("a name, or '*' for all")
  const patterns = names.map((name) => patternOf(key, name, isPrefix))
  const principals = texts(fields.principal)
  const hosts = fields.host === undefined ? [ACL_WILDCARD] : texts(fields.host)
  if (principals.length * hosts.length * patterns.length * permissions.length > countMax) {
    throw entry.error(`the files declare more than ${DECLARED_ACLS_MAX} ACLs; use prefixes or groups`)
  }
  const clients = principals.flatMap((principal) => hosts.map((host) => ({ principal, host })))
  const rules = patterns.flatMap((pattern) => permissions.map((permission) => ({ ...pattern, ...permission })))
  const acls = clients.flatMap((client) => rules.map((rule) => ({ ...client, ...rule })))
  for (const acl of acls) {
    const problem = aclBindingProblem(acl) ?? aclLengthProblem(acl)
    if (problem !== undefined) throw entry.error(problem)
  }
  return acls
}

/** ACLs name a subject of the schema registry as a topic with a reserved prefix. */
function patternOf(key: ResourceKey, name: string, isPrefix: boolean) {
  const isEverySubject = key === 'subject' && name === ACL_WILDCARD
  return {
    resourceType: RESOURCE_TYPES[key],
    resourceName: key === 'subject' ? SUBJECT_RESOURCE_PREFIX + (isEverySubject ? '' : name) : name,
    patternType: isPrefix || isEverySubject ? PatternType.prefixed : PatternType.literal,
  }
}

export function aclResourceOf({ resourceType, resourceName }: AclBinding): readonly [ResourceKey, string] {
  const subject = resourceName.slice(SUBJECT_RESOURCE_PREFIX.length)
  const isSubject = resourceType === AclResource.topic && resourceName.startsWith(SUBJECT_RESOURCE_PREFIX)
  if (isSubject && subject !== '' && subject !== ACL_WILDCARD) return ['subject', subject]
  return [ACL_RESOURCE_KEYS.find((key) => RESOURCE_TYPES[key] === resourceType)!, resourceName]
}

/** One entry for each principal, host, resource and permission, in a stable order. */
export function aclEntriesOf(acls: readonly AclBinding[]): object[] {
  const groups = Map.groupBy(acls, (acl) => aclIdentity({ ...acl, operation: 0 }))
  return [...groups.keys()].toSorted().map((identity) => {
    const group = groups.get(identity)!.toSorted((a, b) => a.operation - b.operation)
    const { principal, permission, patternType, host } = group[0]!
    const [key, name] = aclResourceOf(group[0]!)
    return {
      principal,
      [permission === Permission.allow ? 'allow' : 'deny']: group.map(({ operation }) => aclOperationName(operation)),
      [key]: key === 'cluster' ? true : name,
      prefix: patternType === PatternType.prefixed ? true : undefined,
      host: host === ACL_WILDCARD ? undefined : host,
    }
  })
}
