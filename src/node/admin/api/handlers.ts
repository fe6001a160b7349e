// Maps each operation to its handler. The compiler checks that the table is complete.

import { STEPS_PER_TURN, Turns } from '#foundation/env/turns.ts'
import { chaosHandlers } from './handlers/chaos.ts'
import { clusterHandlers } from './handlers/cluster.ts'
import { configHandlers } from './handlers/configs.ts'
import { deadLetterHandlers } from './handlers/dead-letters.ts'
import { groupHandlers } from './handlers/groups.ts'
import { icebergHandlers } from './handlers/iceberg.ts'
import { keyHandlers } from './handlers/keys.ts'
import { linkHandlers } from './handlers/links.ts'
import { postEventHandlers } from './handlers/post-events.ts'
import { produceHandlers } from './handlers/produce.ts'
import { jobOutcomeHandlers } from './handlers/job-outcomes.ts'
import { queueListHandlers } from './handlers/queue-lists.ts'
import { queueStatusHandlers } from './handlers/queue-status.ts'
import { queueHandlers } from './handlers/queues.ts'
import { recordHandlers } from './handlers/records.ts'
import { revocationHandlers } from './handlers/revocations.ts'
import { scalingHandlers } from './handlers/scaling.ts'
import { survivalHandlers } from './handlers/survival.ts'
import { scheduleHandlers } from './handlers/schedules.ts'
import { scrubHandlers } from './handlers/scrub.ts'
import { securityHandlers } from './handlers/security.ts'
import { sessionHandlers } from './handlers/session.ts'
import { sqlHandlers } from './handlers/sql.ts'
import { tailHandlers } from './handlers/tail.ts'
import { tierHandlers } from './handlers/tiers.ts'
import { topicHandlers } from './handlers/topics.ts'
import { payloadHandlers } from './handlers/payloads.ts'
import { trafficHandlers } from './handlers/traffic.ts'
import { transactionHandlers } from './handlers/transactions.ts'
import { monitoringHandlers } from './handlers/watch.ts'
import type { Handlers } from './context.ts'
import { buildOpenApiDocument } from './openapi.ts'
import { type Operations, operations } from './operations.ts'

export const handlers: Handlers<Operations> = {
  ...clusterHandlers,
  ...survivalHandlers,
  ...scalingHandlers,
  ...scrubHandlers,
  ...tierHandlers,
  ...topicHandlers,
  ...linkHandlers,
  ...icebergHandlers,
  ...recordHandlers,
  ...keyHandlers,
  ...tailHandlers,
  ...produceHandlers,
  ...postEventHandlers,
  ...sqlHandlers,
  ...groupHandlers,
  ...queueListHandlers,
  ...queueStatusHandlers,
  ...jobOutcomeHandlers,
  ...queueHandlers,
  ...deadLetterHandlers,
  ...scheduleHandlers,
  ...transactionHandlers,
  ...configHandlers,
  ...securityHandlers,
  ...revocationHandlers,
  ...monitoringHandlers,
  ...trafficHandlers,
  ...payloadHandlers,
  ...chaosHandlers,
  ...sessionHandlers,
  openApi: (_input, { timers }) => {
    // Yields to the event loop between operations, by using up a whole turn's budget of work for each.
    const turns = new Turns(timers)
    return buildOpenApiDocument(operations, () => turns.take(STEPS_PER_TURN))
  },
}
