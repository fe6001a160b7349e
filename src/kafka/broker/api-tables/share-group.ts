// The handlers of share group membership and administration (KIP-932), with the ACL operations that each needs.

import { APIS } from '#foundation/protocol/apis.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { defineServedApi } from '../dispatcher.ts'
import { AlterShareGroupOffsetsHandler } from '../handlers/share-groups/alter-offsets.ts'
import { DeleteShareGroupOffsetsHandler } from '../handlers/share-groups/delete-offsets.ts'
import { ShareGroupDescribeHandler } from '../handlers/share-groups/describe.ts'
import { DescribeShareGroupOffsetsHandler } from '../handlers/share-groups/describe-offsets.ts'
import { ShareGroupHeartbeatHandler } from '../handlers/share-groups/heartbeat.ts'
import type { Services } from '../services.ts'

const { read, describe, delete: remove } = AclOperation

export function shareGroupApis(services: Services) {
  return {
    ShareGroupHeartbeat: defineServedApi(
      APIS.ShareGroupHeartbeat,
      'keep-repeats',
      new ShareGroupHeartbeatHandler(services),
      { each: { group: [read], topic: [describe] } },
    ),
    ShareGroupDescribe: defineServedApi(
      APIS.ShareGroupDescribe,
      'drop-repeats',
      new ShareGroupDescribeHandler(services),
      { each: { group: [describe] } },
    ),
    DescribeShareGroupOffsets: defineServedApi(
      APIS.DescribeShareGroupOffsets,
      'drop-repeats',
      new DescribeShareGroupOffsetsHandler(services),
      { each: { group: [describe], topic: [describe] } },
    ),
    AlterShareGroupOffsets: defineServedApi(
      APIS.AlterShareGroupOffsets,
      'keep-repeats',
      new AlterShareGroupOffsetsHandler(services),
      { each: { group: [read], topic: [read] } },
    ),
    DeleteShareGroupOffsets: defineServedApi(
      APIS.DeleteShareGroupOffsets,
      'keep-repeats',
      new DeleteShareGroupOffsetsHandler(services),
      { each: { group: [remove], topic: [read] } },
    ),
  }
}
