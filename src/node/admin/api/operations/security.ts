// SCRAM users, ACLs and client quotas. Each operation needs the same ACL as the Kafka API that does its work.

import * as z from 'zod/mini'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { withDescription, namedSchema, textField } from '../fields.ts'
import type { Operation } from '../operation.ts'

const subject = 'Users, ACLs and quotas'

/** The same limit that the controller applies to user names. */
const NAME_CHARACTERS_MAX = 1000

const password = withDescription('It is stored only as SCRAM credentials.', textField(1000))

const keysOf = <T extends object>(table: T): (keyof T & string)[] => Object.keys(table) as (keyof T & string)[]

const acl = namedSchema(
  'Acl',
  z.strictObject({
    principal: withDescription('The principal, such as `User:alice`; `User:*` is every user.', z.string()),
    host: withDescription(
      "The client's IP address, or a subnet such as `10.0.0.0/8`; `*` is every address.",
      z.string(),
    ),
    permission: z.enum(['allow', 'deny']),
    operation: z.enum(['all', ...keysOf(AclOperation), 'twoPhaseCommit']),
    resource: withDescription('The resource type.', z.enum(keysOf(AclResource))),
    name: withDescription(
      'The resource name; `*` is every resource of the type. The cluster is named `kafka-cluster`.',
      z.string(),
    ),
    prefix: withDescription('If true, the ACL covers every resource whose name starts with `name`.', z.boolean()),
  }),
)

const entityName = (what: string): z.ZodMiniOptional<z.ZodMiniNullable<z.ZodMiniString>> =>
  withDescription(`${what}; null means the default quota.`, z.optional(z.nullable(z.string())))

const entity = namedSchema(
  'QuotaEntity',
  withDescription(
    'The quota entity: a user, a client id, a user together with a client id, or an IP address.',
    z.strictObject({
      user: entityName('A user name'),
      clientId: entityName('A client id'),
      ip: entityName('An IP address'),
    }),
  ),
)

const quotaValues = (): z.ZodMiniRecord<z.ZodMiniString, z.ZodMiniNumber> => z.record(z.string(), z.number())

export const securityOperations = {
  users: {
    method: 'GET',
    path: '/users',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject,
    summary: 'Lists all SCRAM users, sorted by name',
    answer: z.strictObject({ users: z.array(z.strictObject({ name: z.string(), mechanisms: z.array(z.string()) })) }),
  },
  createUser: {
    method: 'POST',
    path: '/users',
    quota: 'request',
    audit: { action: 'user.upsert', input: ['name'] },
    needs: { request: AclOperation.alter },
    subject,
    summary: 'Creates a user',
    details: 'The user can authenticate with SCRAM-SHA-256, SCRAM-SHA-512 and PLAIN.',
    body: z.strictObject({ name: textField(NAME_CHARACTERS_MAX), password }),
    status: 204,
    errors: ['DUPLICATE_RESOURCE', 'POLICY_VIOLATION'],
  },
  changePassword: {
    method: 'PATCH',
    path: '/users/{name}',
    quota: 'request',
    audit: { action: 'user.upsert' },
    needs: { request: AclOperation.alter },
    subject,
    summary: "Changes a user's password",
    body: z.strictObject({ password }),
    status: 204,
    errors: ['RESOURCE_NOT_FOUND'],
  },
  deleteUser: {
    method: 'DELETE',
    path: '/users/{name}',
    quota: 'request',
    audit: { action: 'user.delete' },
    needs: { request: AclOperation.alter },
    subject,
    summary: 'Deletes a user',
    details: "The user's delegation tokens are deleted too. ACLs and quotas that name the user are kept.",
    status: 204,
    errors: ['RESOURCE_NOT_FOUND'],
  },
  acls: {
    method: 'GET',
    path: '/acls',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject,
    summary: 'Lists all ACLs',
    answer: z.strictObject({ acls: z.array(acl) }),
    errors: ['SECURITY_DISABLED'],
  },
  createAcl: {
    method: 'POST',
    path: '/acls',
    quota: 'request',
    audit: { action: 'acl.create', input: ['acl'] },
    needs: { request: AclOperation.alter },
    subject,
    summary: 'Creates an ACL',
    details:
      'Creating an ACL that already exists changes nothing. The response holds the ACL as it is stored, with an IPv6 ' +
      'address written in full.',
    body: z.strictObject({
      acl,
      force: withDescription(
        'Creates even a Deny that probably misses its target, or an Allow for a subnet with host bits.',
        z.optional(z.boolean()),
      ),
    }),
    answer: z.strictObject({
      acl,
      warnings: withDescription(
        'Present if the principal probably matches nobody, or if a Deny leaves a copy of its topic readable.',
        z.optional(z.array(z.string())),
      ),
    }),
    status: 201,
    errors: ['SECURITY_DISABLED', 'INVALID_REQUEST', 'POLICY_VIOLATION'],
  },
  deleteAcl: {
    method: 'POST',
    path: '/acls/delete',
    quota: 'request',
    audit: { action: 'acl.delete', input: ['acl'] },
    needs: { request: AclOperation.alter },
    subject,
    summary: 'Deletes an ACL',
    details: 'Every field must be equal, so `*` matches only a literal `*`.',
    body: z.strictObject({ acl }),
    status: 204,
    errors: ['SECURITY_DISABLED', 'RESOURCE_NOT_FOUND'],
  },
  quotas: {
    method: 'GET',
    path: '/quotas',
    quota: 'request',
    needs: { request: AclOperation.describeConfigs },
    subject,
    summary: 'Lists all client quotas',
    answer: z.strictObject({ quotas: z.array(z.strictObject({ entity, values: quotaValues() })) }),
  },
  changeQuotas: {
    method: 'PATCH',
    path: '/quotas',
    quota: 'request',
    audit: { action: 'quota.alter', input: ['entity', 'values'] },
    needs: { request: AclOperation.alterConfigs },
    subject,
    summary: 'Sets and removes quotas of one entity, all or none',
    details: "The [quotas](../operations/quotas.md) have Kafka's names.",
    body: z.strictObject({
      entity,
      values: withDescription(
        'The new values by quota name; null removes one, and the others are kept.',
        z.record(z.string(), z.nullable(z.number())),
      ),
    }),
    status: 204,
    errors: ['INVALID_REQUEST', 'POLICY_VIOLATION'],
  },
} as const satisfies Readonly<Record<string, Operation>>
