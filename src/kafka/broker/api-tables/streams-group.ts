// The handlers of streams groups (KIP-1071), with the ACL operations that each needs.
//
// A heartbeat also checks Create for missing internal topics, but it succeeds without.

import { APIS } from '#foundation/protocol/apis.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { defineServedApi } from '../dispatcher.ts'
import { StreamsGroupDescribeHandler } from '../handlers/streams-groups/describe.ts'
import { StreamsGroupHeartbeatHandler } from '../handlers/streams-groups/heartbeat.ts'
import type { Services } from '../services.ts'

const { read, describe } = AclOperation

export function streamsGroupApis(services: Services) {
  return {
    StreamsGroupHeartbeat: defineServedApi(
      APIS.StreamsGroupHeartbeat,
      'keep-repeats',
      new StreamsGroupHeartbeatHandler(services),
      { each: { group: [read], topic: [describe] } },
    ),
    StreamsGroupDescribe: defineServedApi(
      APIS.StreamsGroupDescribe,
      'keep-repeats',
      new StreamsGroupDescribeHandler(services),
      { each: { group: [describe], topic: [describe] } },
    ),
  }
}
