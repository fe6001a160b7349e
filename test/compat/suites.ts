// Every compatibility suite, in the order in which `npm run compat` runs them.

import type { Suite } from './suite.ts'
import { authorizerParitySuite } from './suites/access.ts'
import { aclsSuite } from './suites/acls.ts'
import { clientGuidesSuite } from './suites/client-guides.ts'
import { codecSuite } from './suites/codec.ts'
import { compactionSuite } from './suites/compaction.ts'
import { configsSuite } from './suites/configs.ts'
import { consoleSuite } from './suites/console.ts'
import { consumerProtocolSuite } from './suites/consumer-protocol.ts'
import { delegationTokensSuite } from './suites/delegation-tokens.ts'
import { debeziumSuite } from './suites/debezium.ts'
import { ecosystemSuite } from './suites/ecosystem.ts'
import { groupsSuite } from './suites/groups.ts'
import { icebergSuite } from './suites/iceberg.ts'
import { imageToolsSuite } from './suites/image-tools.ts'
import { kcatSuite } from './suites/kcat.ts'
import { installsSuite } from './suites/installs.ts'
import { librarySuites } from './suites/libraries.ts'
import { linkMetadataSuite } from './suites/link-metadata.ts'
import { loginsSuite } from './suites/logins.ts'
import { manualCommandsSuite } from './suites/manual.ts'
import { migrationSuite } from './suites/migration.ts'
import { mirrorSuite } from './suites/mirror.ts'
import { s3ClientSuite } from './suites/objects.ts'
import { debianIndexRoundTripSuite } from './suites/packages.ts'
import { prometheusSuite } from './suites/prometheus.ts'
import { quotasSuite } from './suites/quotas.ts'
import { quickstartSuite } from './suites/quickstart.ts'
import { reassignmentsSuite } from './suites/reassignments.ts'
import { redriveSuite } from './suites/redrive.ts'
import { registrySuite } from './suites/registry.ts'
import { responseParitySuite } from './suites/responses.ts'
import { schedulesSuite } from './suites/schedules.ts'
import { shareConsumersSuite } from './suites/share-consumers.ts'
import { shareToolsSuite } from './suites/share-tools.ts'
import { icebergDevSuite } from './suites/iceberg-dev.ts'
import { jobKillsSuite } from './suites/job-kills.ts'
import { keyOrderSuite } from './suites/key-order.ts'
import { jobControlsSuite } from './suites/job-controls.ts'
import { outboxSuite } from './suites/outbox.ts'
import { pushSuite } from './suites/push.ts'
import { payloadsSuite } from './suites/payloads.ts'
import { sqlKafkaSuite } from './suites/sql-kafka.ts'
import { sqlSuite } from './suites/sql.ts'
import { objectStoreSuites } from './suites/stores.ts'
import { streamsGroupsSuite } from './suites/streams-groups.ts'
import { tieringSuite } from './suites/tiering.ts'
import { toolsSuite } from './suites/tools.ts'
import { transactionsSuite } from './suites/transactions.ts'
import { truncationSuite } from './suites/truncation.ts'
import { webhooksSuite } from './suites/webhooks.ts'

export const suites: readonly Suite[] = [
  kcatSuite,
  ...librarySuites,
  toolsSuite,
  shareToolsSuite,
  imageToolsSuite,
  redriveSuite,
  reassignmentsSuite,
  truncationSuite,
  groupsSuite,
  transactionsSuite,
  consumerProtocolSuite,
  shareConsumersSuite,
  streamsGroupsSuite,
  schedulesSuite,
  jobKillsSuite,
  keyOrderSuite,
  jobControlsSuite,
  webhooksSuite,
  payloadsSuite,
  responseParitySuite,
  compactionSuite,
  debianIndexRoundTripSuite,
  prometheusSuite,
  quickstartSuite,
  clientGuidesSuite,
  manualCommandsSuite,
  codecSuite,
  configsSuite,
  authorizerParitySuite,
  aclsSuite,
  delegationTokensSuite,
  quotasSuite,
  loginsSuite,
  linkMetadataSuite,
  mirrorSuite,
  migrationSuite,
  ecosystemSuite,
  registrySuite,
  sqlSuite,
  sqlKafkaSuite,
  debeziumSuite,
  outboxSuite,
  pushSuite,
  icebergDevSuite,
  icebergSuite,
  s3ClientSuite,
  tieringSuite,
  ...objectStoreSuites,
  consoleSuite,
  installsSuite,
]
