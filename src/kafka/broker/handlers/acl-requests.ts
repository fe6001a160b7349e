// Helpers shared by the ACL APIs.

import type { RequestOf } from '#foundation/protocol/message.ts'
import type { describeAcls } from '#foundation/protocol/messages/describe-acls.ts'
import type { AclBindingFilter } from '#foundation/security/acls/acl-binding.ts'
import { normalizeAclHost } from '#foundation/security/acls/acl-host.ts'
import type { Services } from '../services.ts'

export const NO_AUTHORIZER_MESSAGE =
  'This node has no authorizer, so every client may do everything. Set authorizer.class.name to enforce ACLs.'

export const hasAccessControl = ({ config }: Pick<Services, 'config'>): boolean =>
  config['authorizer.class.name'] !== ''

export const aclFilterOf = (asked: RequestOf<typeof describeAcls>): AclBindingFilter => ({
  resourceType: asked.resourceTypeFilter,
  resourceName: asked.resourceNameFilter,
  patternType: asked.patternTypeFilter,
  principal: asked.principalFilter,
  host: asked.hostFilter === null ? null : normalizeAclHost(asked.hostFilter),
  operation: asked.operation,
  permission: asked.permissionType,
})
