// Users, ACLs and quotas go through the Kafka protocol's own APIs, so that their validation and limits hold here too.

import { assert } from '#foundation/base/assert.ts'
import { addAcls, findAcls, removeAcls, aclAsJson } from '#clients/client/admin/acls.ts'
import { openCopyWarnings } from '#clients/client/admin/open-copies.ts'
import {
  alterQuotas,
  listQuotas,
  newQuotaProblem,
  quotaEntityAsJson,
  quotaEntityFromJson,
} from '#clients/client/admin/quotas.ts'
import { listUsers, removeUser, setPassword, findUser } from '#clients/client/admin/users.ts'
import { knownPrincipalsAt, principalWarningsAt } from '#kafka/controller/metadata/principal-warnings.ts'
import { userNameProblem } from '#foundation/security/user-names.ts'
import { riskyAclProblem } from '#foundation/security/acls/risky-acl.ts'
import {
  type AclBinding,
  PatternType,
  Permission,
  ACL_OPERATIONS,
  ACL_WILDCARD,
} from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { storedAclHost } from '#foundation/security/acls/acl-host.ts'
import { unmatchableAclProblem } from '#foundation/security/acls/unmatchable-acl.ts'
import { ApiError } from '../../errors.ts'
import type { Handlers, ApiContext } from '../context.ts'
import type { OperationResponse } from '../operation.ts'
import type { securityOperations } from '../operations/security.ts'

type Operations = typeof securityOperations
type AclJson = OperationResponse<Operations['acls']>['acls'][number]

export const securityHandlers: Handlers<Operations> = {
  users: async (_input, { kafka }) => ({ users: await listUsers(kafka.cluster) }),

  createUser: async ({ body }, context) => {
    checkUnicode(body)
    const { name, password } = body
    if (name === ACL_WILDCARD) {
      throw new ApiError('BAD_REQUEST', 'in ACLs, * means every user; choose another name')
    }
    const problem = userNameProblem(name)
    if (problem !== undefined) throw new ApiError('BAD_REQUEST', problem)
    if (await hasUser(context, name)) {
      throw new ApiError('DUPLICATE_RESOURCE', `user ${name} already exists`, { status: 409 })
    }
    await setPassword(context.kafka.cluster, name, password)
  },

  changePassword: async ({ params: { name }, body }, context) => {
    checkUnicode(body)
    if (!(await hasUser(context, name))) throw notFound(`user ${name}`)
    await setPassword(context.kafka.cluster, name, body.password)
  },

  deleteUser: async ({ params: { name } }, context) => {
    if (!(await hasUser(context, name))) throw notFound(`user ${name}`)
    await removeUser(context.kafka.cluster, name)
  },

  acls: async (_input, { kafka }) => ({ acls: (await findAcls(kafka.cluster, MATCH_ALL_ACL_FILTER)).map(aclJson) }),

  createAcl: async ({ body }, { kafka, controller }) => {
    const binding = bindingOf(body.acl)
    const unmatchable = unmatchableAclProblem(binding)
    if (unmatchable !== undefined) throw new ApiError('INVALID_REQUEST', unmatchable)
    const risk = body.force === true ? undefined : riskyAclProblem(binding, knownPrincipalsAt(controller))
    if (risk !== undefined) throw new ApiError('INVALID_REQUEST', `${risk}; if you mean it so, set force`)
    // Warns if a Deny leaves the topic's records readable in a copy, such as its dead-letter topic.
    const warnings = await openCopyWarnings(kafka.readOnly, [binding])
    await addAcls(kafka.cluster, [binding])
    const unmatched = principalWarningsAt(controller)(binding.principal)
    if (unmatched !== undefined) warnings.unshift(unmatched)
    return { acl: aclJson(binding), ...(warnings.length > 0 && { warnings }) }
  },

  deleteAcl: async ({ body }, { kafka }) => {
    const found = await findAcls(kafka.cluster, bindingOf(body.acl))
    if (found.length === 0) throw notFound('this ACL')
    await removeAcls(kafka.cluster, found)
  },

  quotas: async (_input, { kafka }) => ({
    quotas: (await listQuotas(kafka.cluster)).map(({ entity, values }) => ({
      entity: quotaEntityAsJson(entity),
      values,
    })),
  }),

  changeQuotas: async ({ body: { entity, values } }, { kafka }) => {
    if (Object.keys(values).length === 0) {
      throw new ApiError('BAD_REQUEST', '"values" is empty; name at least one quota')
    }
    checkUnicode(entity)
    const problem = await newQuotaProblem(kafka.cluster, quotaEntityFromJson(entity), values)
    if (problem !== undefined) throw new ApiError('BAD_REQUEST', problem)
    await alterQuotas(kafka.cluster, quotaEntityFromJson(entity), values)
  },
}

async function hasUser({ kafka }: ApiContext, name: string): Promise<boolean> {
  return (await findUser(kafka.cluster, name)) !== undefined
}

function notFound(what: string): ApiError {
  return new ApiError('RESOURCE_NOT_FOUND', `${what} does not exist`, { status: 404 })
}

/** JSON can hold a lone surrogate, which UTF-8 encoding would silently turn into a different name or password. */
export function checkUnicode(fields: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(fields)) {
    if (typeof value === 'string' && !value.isWellFormed()) {
      throw new ApiError('BAD_REQUEST', `${name} is not well-formed Unicode`)
    }
  }
}

/** The controller stores only operations and resource types that have a name. */
const aclJson = (binding: AclBinding): AclJson => aclAsJson(binding) as AclJson

function bindingOf(acl: AclJson): AclBinding {
  checkUnicode(acl)
  const operation = ACL_OPERATIONS[acl.operation]
  assert(operation !== undefined, 'the schema admits only known operations')
  return {
    principal: acl.principal,
    host: storedAclHost(acl.host),
    permission: Permission[acl.permission],
    operation,
    resourceType: AclResource[acl.resource],
    resourceName: acl.name,
    patternType: acl.prefix ? PatternType.prefixed : PatternType.literal,
  }
}
