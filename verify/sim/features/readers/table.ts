// The table of readers and events: everything that holds a position in a topic, or a topic's layout (law R17).

import type { DrivenRow, Row } from './row.ts'
import { backup } from './rows/backup.ts'
import { consumeCommand } from './rows/consume-command.ts'
import * as groups from './rows/groups.ts'
import { httpCursor, httpProduce, httpTail } from './rows/http.ts'
import { iceberg } from './rows/iceberg.ts'
import { link } from './rows/link.ts'
import * as own from './rows/own-client.ts'
import { orderedShareGroup } from './rows/ordered-share-group.ts'
import { redrive } from './rows/redrive.ts'
import * as referred from './rows/referred.ts'
import { scheduledDelivery } from './rows/schedules.ts'
import { queueWorker, shareGroup } from './rows/share-groups.ts'
import { sqlQuery } from './rows/sql.ts'

export const ROWS: readonly Row[] = [
  groups.classicGroup,
  groups.classicGroupWithEpochs,
  groups.classicGroupInTransactions,
  groups.consumerGroup,
  groups.consumerGroupWithEpochs,
  groups.consumerGroupInTransactions,
  groups.streamsGroup,
  groups.offsetTool,
  shareGroup,
  queueWorker,
  orderedShareGroup,
  own.consumer,
  own.classicGroupConsumer,
  own.consumerGroupConsumer,
  consumeCommand,
  httpCursor,
  sqlQuery,
  redrive,
  own.producer,
  httpProduce,
  scheduledDelivery,
  backup,
  link,
  iceberg,
  httpTail,
  referred.copiedGroupOffsets,
  referred.consoleLiveView,
  referred.queueRetention,
  referred.uniqueSchedules,
  referred.lagTracker,
  referred.keyIndex,
  referred.jobOutcomes,
  referred.tieredManifest,
  referred.schemaRegistry,
]

export const DRIVEN_ROWS = ROWS.filter((row): row is DrivenRow => row.kind !== 'referred')
