// The table of all HTTP API operations.

import type { Method } from './operation.ts'
import { chaosOperations } from './operations/chaos.ts'
import { clusterOperations } from './operations/cluster.ts'
import { openApiDocumentOperations } from './operations/description.ts'
import { deadLetterOperations } from './operations/dead-letters.ts'
import { configOperations } from './operations/configs.ts'
import { groupOperations } from './operations/groups.ts'
import { icebergOperations } from './operations/iceberg.ts'
import { keyOperations } from './operations/keys.ts'
import { linkOperations } from './operations/links.ts'
import { postEventOperations } from './operations/post-events.ts'
import { produceOperations } from './operations/produce.ts'
import { jobOutcomeOperations } from './operations/job-outcomes.ts'
import { queueListOperations } from './operations/queue-lists.ts'
import { queueStatusOperations } from './operations/queue-status.ts'
import { queueOperations } from './operations/queues.ts'
import { recordOperations } from './operations/records.ts'
import { revocationOperations } from './operations/revocations.ts'
import { scalingOperations } from './operations/scaling.ts'
import { survivalOperations } from './operations/survival.ts'
import { scheduleOperations } from './operations/schedules.ts'
import { scrubOperations } from './operations/scrub.ts'
import { securityOperations } from './operations/security.ts'
import { sessionOperations } from './operations/session.ts'
import { sqlOperations } from './operations/sql.ts'
import { tailOperations } from './operations/tail.ts'
import { topicOperations } from './operations/topics.ts'
import { tierOperations } from './operations/tiers.ts'
import { payloadOperations } from './operations/payloads.ts'
import { trafficOperations } from './operations/traffic.ts'
import { transactionOperations } from './operations/transactions.ts'
import { monitoringOperations } from './operations/watch.ts'

export const operations = {
  ...clusterOperations,
  ...survivalOperations,
  ...scalingOperations,
  ...scrubOperations,
  ...tierOperations,
  ...topicOperations,
  ...linkOperations,
  ...icebergOperations,
  ...recordOperations,
  ...keyOperations,
  ...tailOperations,
  ...produceOperations,
  ...postEventOperations,
  ...sqlOperations,
  ...groupOperations,
  ...queueListOperations,
  ...queueStatusOperations,
  ...jobOutcomeOperations,
  ...queueOperations,
  ...deadLetterOperations,
  ...scheduleOperations,
  ...transactionOperations,
  ...configOperations,
  ...securityOperations,
  ...revocationOperations,
  ...monitoringOperations,
  ...trafficOperations,
  ...payloadOperations,
  ...chaosOperations,
  ...sessionOperations,
  ...openApiDocumentOperations,
} as const

export type Operations = typeof operations
export type OperationName = keyof Operations

/** The union of all operations. Clients select one by method and path, so that they need only type imports. */
type AnyOperation = Operations[OperationName]
export type PathOf<M extends Method> = Extract<AnyOperation, { method: M }>['path']
export type OperationForRoute<M extends Method, Path extends string> = Extract<AnyOperation, { method: M; path: Path }>
