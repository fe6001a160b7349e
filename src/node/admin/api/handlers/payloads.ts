// Collects the findings of payload validation from all nodes, as far as the caller's ACLs let it see them.

import { fetchPayloadReport } from '#clients/client/admin/payload-findings.ts'
import { withoutReason } from '#foundation/base/features/payload-findings.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { requirePermission } from '../access.ts'
import type { Handlers } from '../context.ts'
import { requirePartitionsExist } from '../leaders.ts'
import type { payloadOperations } from '../operations/payloads.ts'
import { mayDescribeTopic } from '../visible.ts'

export const payloadHandlers: Handlers<typeof payloadOperations> = {
  payloads: async ({ query: { topic = null } }, context, may) => {
    if (topic !== null) {
      requirePermission(may, AclOperation.describe, AclResource.topic, topic)
      requirePartitionsExist(context, topic, [])
    }
    const isAsked = (name: string): boolean => (topic ?? name) === name && mayDescribeTopic(may, name)
    if (context.admin.validatingTopics?.().some(isAsked) !== true) {
      return { topics: [], nodes: [], missingNodes: [], warnings: [] }
    }
    const expectedNodes = context.admin.view().nodes.map(({ nodeId }) => nodeId)
    const maySeeConfigs = (name: string): boolean => may(AclOperation.describeConfigs, AclResource.topic, name)
    const report = await fetchPayloadReport(context.kafka.readOnly, { topic, expectedNodes, maySeeConfigs })
    const visible = report.topics
      .filter((found) => mayDescribeTopic(may, found.topic))
      .map((found) => (may(AclOperation.read, AclResource.topic, found.topic) ? found : withoutReason(found)))
    return { ...report, topics: visible }
  },
}
