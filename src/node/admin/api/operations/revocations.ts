// Revoking a user's credentials on every node and port. A revocation makes every node refuse the credentials that a
// user was issued up to that time.

import * as z from 'zod/mini'
import { ACL_NAME_LENGTH_MAX } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { namedSchema, textField, withDescription } from '../fields.ts'
import type { Operation } from '../operation.ts'

const subject = 'Users, ACLs and quotas'
const USER = "With the provider's prefix, but without `User:`, such as `sso:alice`."
const userBody = z.strictObject({ user: withDescription(USER, textField(ACL_NAME_LENGTH_MAX)) })

const revocation = namedSchema(
  'Revocation',
  z.strictObject({
    user: withDescription(USER, z.string()),
    notBeforeMs: withDescription('Credentials that were issued up to this time are refused.', z.number()),
    by: withDescription('The principal that revoked the user.', z.string()),
  }),
)

export const revocationOperations = {
  revocations: {
    method: 'GET',
    path: '/cluster/revocations',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject,
    summary: 'Lists the revoked users, sorted by name',
    answer: z.strictObject({ revocations: z.array(revocation) }),
  },
  revokeUser: {
    method: 'POST',
    path: '/cluster/revoke',
    quota: 'request',
    audit: { action: 'user.revoke', input: ['user'] },
    needs: { request: AclOperation.alter },
    subject,
    summary: "Ends a user's sessions, connections and credentials on all nodes",
    details: 'See [revoking a user](../operations/authentication.md#revoking-a-user).',
    body: z.extend(userBody, {
      allowUnknown: withDescription(
        'Revokes the name even if it may be mistyped, because the cluster knows nothing of it.',
        z.optional(z.boolean()),
      ),
    }),
    answer: z.strictObject({
      revocation,
      hadPassword: z.boolean(),
      delegationTokens: withDescription('The number of deleted delegation tokens.', z.number()),
      acls: withDescription('The number of ACLs that still name the user.', z.number()),
      warnings: z.array(z.string()),
      otherNames: withDescription("The user's names on other listeners, which were revoked too.", z.array(z.string())),
      isUnknown: withDescription('Whether nothing is known of the name, which may be mistyped.', z.boolean()),
      oauthSkewMs: withDescription(
        'OAuth tokens issued up to this long after `notBeforeMs` are refused too.',
        z.number(),
      ),
    }),
    errors: ['INVALID_REQUEST', 'RESOURCE_NOT_FOUND', 'POLICY_VIOLATION', 'NO_LEADER', 'TIMED_OUT'],
  },
  reinstateUser: {
    method: 'POST',
    path: '/cluster/reinstate',
    quota: 'request',
    audit: { action: 'user.reinstate', input: ['user'] },
    needs: { request: AclOperation.alter },
    subject,
    summary: "Removes a user's revocation",
    details:
      'Sessions, OAuth tokens and certificates that have not expired become valid again. The password and the ' +
      'delegation tokens stay deleted.',
    body: userBody,
    status: 204,
    errors: ['RESOURCE_NOT_FOUND', 'NO_LEADER', 'TIMED_OUT'],
  },
} as const satisfies Readonly<Record<string, Operation>>
