// Ranks the traffic that the caller's ACLs allow it to see, and says what the ranking lacks.

import { capitalized, foldByMachine } from '#foundation/base/features/machine-text.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import type { MissingReason } from '../../traffic/cluster-traffic.ts'
import { requirePermission } from '../access.ts'
import type { Handlers } from '../context.ts'
import { requirePartitionsExist } from '../leaders.ts'
import type { trafficOperations } from '../operations/traffic.ts'
import { mayDescribeTopic, maySeeUsageOfUsers } from '../visible.ts'

const MISSING: Readonly<Record<MissingReason, string>> = {
  down: 'it is down',
  'no-response': 'it did not respond in time',
}
const APPROXIMATE = 'Rates may be too low: a node left out its least busy entries'
const ONLY_OWN_CLIENTS = "Other users' clients are hidden: you lack DescribeConfigs on the cluster"

export const trafficHandlers: Handlers<typeof trafficOperations> = {
  top: async ({ query: { topic = null, sort, limit } }, context, may, _visit, _meter, requester) => {
    if (topic !== null) {
      requirePermission(may, AclOperation.describe, AclResource.topic, topic)
      requirePartitionsExist(context, topic, [])
    }
    const seesAllUsers = maySeeUsageOfUsers(may)
    const caller = requester && principalText(requester.principal)
    const ranking = await context.traffic.rank({
      topic,
      sort,
      limit,
      showsTopic: (name) => mayDescribeTopic(may, name),
      showsUser: (user) => seesAllUsers || user === caller,
    })
    const missing = foldByMachine(ranking.missingNodes, context.admin.view().nodes, ({ reason }) => reason)
    const warnings = [
      ...missing.map(
        ({ subject, findings }) => `${capitalized(subject)} is not counted: ${MISSING[findings[0]!.reason]}`,
      ),
      ...(ranking.isApproximate ? [APPROXIMATE] : []),
      ...(seesAllUsers ? [] : [ONLY_OWN_CLIENTS]),
    ]
    return { ...ranking, warnings }
  },
}
