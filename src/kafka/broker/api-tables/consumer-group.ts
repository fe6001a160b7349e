// The handlers of the consumer protocol (KIP-848) and of offsets in transactions, with the ACL operations that each
// needs.

import { APIS } from '#foundation/protocol/apis.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { defineServedApi } from '../dispatcher.ts'
import { ConsumerGroupDescribeHandler, ConsumerGroupHeartbeatHandler } from '../handlers/consumer-groups.ts'
import { TxnOffsetCommitHandler } from '../handlers/txn-offset-commit.ts'
import type { Services } from '../services.ts'

const { read, write, describe } = AclOperation

export function consumerGroupApis(services: Services) {
  return {
    TxnOffsetCommit: defineServedApi(APIS.TxnOffsetCommit, 'keep-repeats', new TxnOffsetCommitHandler(services), {
      each: { transactionalId: [write], group: [read], topic: [read] },
    }),
    ConsumerGroupHeartbeat: defineServedApi(
      APIS.ConsumerGroupHeartbeat,
      'keep-repeats',
      new ConsumerGroupHeartbeatHandler(services),
      { each: { group: [read], topic: [describe] } },
    ),
    ConsumerGroupDescribe: defineServedApi(
      APIS.ConsumerGroupDescribe,
      'keep-repeats',
      new ConsumerGroupDescribeHandler(services),
      { each: { group: [describe], topic: [describe] } },
    ),
  }
}
