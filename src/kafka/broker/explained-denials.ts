// Adds the ACL that caused an authorization error to the error's message, in every response that has a field for one.

import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { TypeNode } from '#foundation/protocol/schema.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ExplainedDenial } from '#foundation/security/acls/authorizer.ts'

const RESOURCE_OF_ERROR: ReadonlyMap<unknown, AclResource> = new Map([
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED, AclResource.topic],
  [ErrorCode.GROUP_AUTHORIZATION_FAILED, AclResource.group],
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, AclResource.cluster],
  [ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, AclResource.transactionalId],
])

/** The fields in which a response repeats the name of a requested resource. */
const NAME_FIELDS: ReadonlySet<string> = new Set(['name', 'topic', 'topicName', 'resourceName', 'groupId', 'key'])

/** A topic may have thousands of partitions, and the explanations must not make the response too large. */
const MESSAGES_MAX = 100

/** Returns a copy, because handlers share parts of their responses. `schema` is that of the response. */
export function withExplainedDenials<Response>(
  schema: TypeNode,
  response: Response,
  { version, denials }: { readonly version: number; readonly denials: readonly ExplainedDenial[] },
): Response {
  if (denials.every(({ text }) => text === undefined)) return response
  // An ACL's pattern must not reveal the name of a topic that was requested by its id. A topic is hidden if the
  // requester may not describe it.
  const explanationOf = (resource: AclResource, name: string | undefined): string | undefined => {
    const ofType = denials.filter((denial) => denial.resource === resource)
    const named = ofType.find((denial) => denial.name === name)
    if (named !== undefined) return named.text
    return ofType.length === 1 && !ofType[0]!.isHiddenTopic ? ofType[0]!.text : undefined
  }
  let remaining = MESSAGES_MAX
  const visit = (node: TypeNode, value: unknown, outerName: string | undefined): unknown => {
    if (value === null || value === undefined || remaining === 0) return value
    if (node.kind === 'nullable') return visit(node.inner, value, outerName)
    if (node.kind === 'array') return (value as unknown[]).map((element) => visit(node.element, element, outerName))
    if (node.kind !== 'struct') return value
    const fields = node.fields.filter(
      ({ options: { since = 0, until = Infinity } }) => version >= since && version <= until,
    )
    const struct = value as Readonly<Record<string, unknown>>
    const ownName = struct[fields.find((field) => NAME_FIELDS.has(field.name))?.name ?? '']
    const name = typeof ownName === 'string' ? ownName : outerName
    const copy = Object.fromEntries(
      node.fields.map((field) => [field.name, visit(field.type, struct[field.name], name)]),
    )
    if (!fields.some((field) => field.name === 'errorMessage')) return copy
    const resource = RESOURCE_OF_ERROR.get(struct['errorCode'])
    const explanation = resource === undefined ? undefined : explanationOf(resource, name)
    if (explanation === undefined || remaining === 0) return copy
    remaining--
    const message = (struct['errorMessage'] as string | null) ?? errorMessage(struct['errorCode'] as ErrorCode)
    return { ...copy, errorMessage: `${message} (${explanation})` }
  }
  return visit(schema, response, undefined) as Response
}
