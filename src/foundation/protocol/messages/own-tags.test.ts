// Pins tagged fields that only Chronik sends, which the golden vectors from Kafka cannot cover. Clients, backups and links are upgraded
// separately from the nodes, so a fixture never changes. `CHRONIK_WRITE_FIXTURE=own-tags` adds those of new samples.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { describeGroupProgressApi } from './group-progress.ts'
import { describePayloadFindingsApi } from './payload-findings.ts'
import { alterShareGroupOffsets } from './alter-share-group-offsets.ts'
import { createAcls } from './create-acls.ts'
import { describeCluster } from './describe-cluster.ts'
import { describeConfigs } from './describe-configs.ts'
import { describeShareGroupOffsets } from './describe-share-group-offsets.ts'
import {
  actOnJobApi,
  cancelJobApi,
  describeJobApi,
  describeShareSettingsApi,
  findScheduledJobsApi,
  listStartedJobsApi,
} from './jobs.ts'
import { describeJobIdsApi } from './job-ids.ts'
import { listGroups } from './list-groups.ts'
import { lookUpKeyApi } from './look-up-key.ts'
import { produce } from './produce.ts'
import { listRevocationsApi, reinstateUserApi, revokeUserApi } from './revocations.ts'
import { describeSchedulesApi } from './schedules.ts'
import { shareAcknowledge } from './share-acknowledge.ts'
import { shareFetch } from './share-fetch.ts'
import { streamsGroupDescribe } from './streams-group-describe.ts'

const FILE = new URL('fixtures/own-tags.json', import.meta.url)
const fixtures = JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, string>

interface Codec<Input> {
  readonly name: string
  encode(value: Input, version: number): Uint8Array[]
  decode(bytes: Uint8Array, version: number): unknown
}

function pin<Input>(message: Codec<Input>, version: number, value: NoInfer<Input>, variant = ''): void {
  const name = `${message.name} v${version}${variant}`
  test(`the tagged fields of ${name} keep their encoding`, () => {
    const written = Buffer.concat(message.encode(value, version)).toString('hex')
    if (fixtures[name] === undefined && process.env['CHRONIK_WRITE_FIXTURE'] === 'own-tags') {
      fixtures[name] = written
      writeFileSync(FILE, `${JSON.stringify(fixtures, null, 2)}\n`)
    }
    assert.equal(written, fixtures[name])
    assert.partialDeepStrictEqual(message.decode(Uint8Array.from(Buffer.from(written, 'hex')), version), value)
  })
}

const topicId = 'AAECAwQFBgcICQoLDA0ODw'
const shareState = { endOffset: 9, data: Uint8Array.of(7) }

pin(alterShareGroupOffsets.request, 0, {
  groupId: 'g',
  topics: [{ topicName: 't', partitions: [{ partitionIndex: 1, startOffset: 2, shareState }] }],
})

pin(streamsGroupDescribe.request, 1, { groupIds: ['g'], includeNotReadyReason: true })
const streamsGroup = { errorCode: 0, groupId: 'g', groupState: 'NotReady', groupEpoch: 1, assignmentEpoch: 2 }
pin(streamsGroupDescribe.response, 1, { groups: [{ ...streamsGroup, members: [], notReadyReason: 'r' }] })

const acl = { resourceType: 2, resourceName: 't', principal: 'Group:a', host: '*', operation: 3, permissionType: 3 }
pin(createAcls.request, 3, {
  creations: [
    { ...acl, knowsSubnets: true },
    { ...acl, knowsUserGroups: true },
  ],
})

// One flag in each version, so that two flags can't swap their tags unnoticed.
const plain = { includeClusterAuthorizedOperations: false, includeFencedBrokers: false }
pin(describeCluster.request, 0, { ...plain, includeHttpEndpoints: true })
pin(describeCluster.request, 1, { ...plain, includeDrainedBrokers: true })
pin(describeCluster.request, 2, { ...plain, includeRequester: true })
pin(describeCluster.response, 2, {
  errorCode: 0,
  clusterId: 'c',
  brokers: [],
  httpEndpoints: [{ brokerId: 1, address: 'h:2', fingerprint: 'f' }],
  drainedBrokers: [3],
  requesterPrincipals: ['User:a', 'Group:b'],
  requesterHost: '::1',
})
pin(
  describeCluster.response,
  2,
  { errorCode: 0, clusterId: 'c', brokers: [], superusers: 'User:a' },
  ' with superusers',
)

pin(describeShareGroupOffsets.request, 1, { groups: [{ groupId: 'g', topics: null }], withShareState: true })
pin(describeShareGroupOffsets.request, 1, { groups: [], withFailureHistory: true }, ' with a failure history')
const sharePartition = {
  partitionIndex: 1,
  startOffset: 2,
  leaderEpoch: 3,
  errorCode: 0,
  inFlight: 4,
  redelivered: 5,
  deadLettered: 6,
  archived: 7,
  deadLetterError: 'e',
  skippedBelow: 8,
  retrying: 10,
  deadLetterTopic: 'dlq.t',
  shareState,
  uncopiedBelow: 11,
}
pin(describeShareGroupOffsets.response, 1, {
  groups: [{ groupId: 'g', errorCode: 0, topics: [{ topicName: 't', topicId, partitions: [sharePartition] }] }],
})
const withFailures = [{ topicName: 't', topicId, partitions: [{ ...sharePartition, failedBelow: 12 }] }]
pin(
  describeShareGroupOffsets.response,
  1,
  { groups: [{ groupId: 'g', errorCode: 0, topics: withFailures }] },
  ' with failures',
)
const withHistory = [
  { topicName: 't', topicId, partitions: [{ ...sharePartition, failedBelow: 12, failureDigest: 13 }] },
]
pin(
  describeShareGroupOffsets.response,
  1,
  { groups: [{ groupId: 'g', errorCode: 0, topics: withHistory }] },
  ' with a failure history',
)
const orderBlock = { offset: 2, reason: 'retrying', behind: 3, total: 4, stopsPartition: true }
const withBlock = [{ topicName: 't', topicId, partitions: [{ ...sharePartition, orderBlock }] }]
pin(
  describeShareGroupOffsets.response,
  1,
  { groups: [{ groupId: 'g', errorCode: 0, topics: withBlock }] },
  ' with a blocked key',
)

const ofSchedules = { topic: 't', partition: 1, limit: 2, afterDueMs: 3, afterOffset: 4, id: null, onlyRepeating: true }
pin(describeSchedulesApi.request, 0, ofSchedules)
pin(describeSchedulesApi.request, 0, { ...ofSchedules, includeSchedulerForm: true }, ' with a form')
const listing = {
  errorCode: 0,
  errorMessage: null,
  state: 'running',
  pending: 1,
  overdue: 2,
  retrying: 3,
  oldestDueMs: 4,
  heldBackFrom: 5,
  heldBackOffsets: 6,
  problem: null,
  hasMore: false,
  schedules: [
    {
      id: Uint8Array.of(1),
      offset: 7,
      dueMs: 8,
      state: 'pending',
      reason: null,
      targetKey: null,
      valueBytes: 9,
      repeatHeaders: [{ name: 'n', value: 'v' }],
    },
  ],
  repeating: 10,
}
pin(describeSchedulesApi.response, 0, listing)
pin(describeSchedulesApi.response, 0, { ...listing, schedulerForm: 3 }, ' with a form')

const released = { firstOffset: 1, lastOffset: 2, acknowledgeTypes: [2], error: 'e', isUnattempted: true }
const session = {
  groupId: 'g',
  memberId: 'm',
  shareSessionEpoch: 3,
  topics: [{ topicId, partitions: [{ partitionIndex: 4, acknowledgementBatches: [released] }] }],
}
pin(shareAcknowledge.request, 2, { ...session, confirmsDeferred: true })

const fetching = { ...session, maxWaitMs: 5, minBytes: 6, maxRecords: 7, batchSize: 8, forgottenTopicsData: [] }
pin(shareFetch.request, 1, { ...fetching, mayDeferAcknowledgements: true })
pin(shareFetch.request, 2, { ...fetching, keepsLocks: true, attempts: 9, backoff: 'fixed:10' })
pin(shareFetch.request, 2, { ...fetching, limiterMax: 9, limiterDurationMs: 2 ** 31 }, ' with a limiter')
const fetched = {
  partitionIndex: 1,
  errorCode: 0,
  acknowledgeErrorCode: 0,
  currentLeader: { leaderId: 2, leaderEpoch: 3 },
  records: new Uint8Array(0),
  acquiredRecords: [{ firstOffset: 4, lastOffset: 5, deliveryCount: 6, attempts: 7 }],
  isAcknowledgementDeferred: true,
}
pin(shareFetch.response, 2, {
  errorCode: 0,
  acquisitionLockTimeoutMs: 8,
  responses: [{ topicId, partitions: [fetched] }],
  nodeEndpoints: [],
  keepsLocks: true,
})

const revocation = { user: 'a', notBeforeMs: 2 ** 41, by: 'User:b' }
const result = { errorCode: 0, errorMessage: 'm' }
pin(listRevocationsApi.request, 0, {})
pin(listRevocationsApi.response, 0, { ...result, revocations: [revocation] })
pin(revokeUserApi.request, 0, { user: 'a', notBeforeMs: -1 })
pin(revokeUserApi.request, 0, { user: 'a', notBeforeMs: -1, refusesUnknown: true }, ' of a known user')
const report = { revocation, hadPassword: true, delegationTokens: 2, acls: 3, warnings: ['w'] }
pin(revokeUserApi.response, 0, { ...result, report })
const tagged = { ...report, otherNames: ['c'], isUnknown: true, oauthSkewMs: 30_000 }
pin(revokeUserApi.response, 0, { ...result, report: tagged }, ' with other names')
pin(reinstateUserApi.request, 0, { user: 'a' })
pin(reinstateUserApi.response, 0, result)

const ofJob = { topic: 't', partition: 1, groupId: 'g' }
const jobStatus = { throttleTimeMs: 0, errorCode: 5, errorMessage: 'm' }
pin(findScheduledJobsApi.request, 0, { ...ofJob, key: Uint8Array.of(1), deduplicationId: Uint8Array.of(2) })
pin(findScheduledJobsApi.response, 0, { ...jobStatus, jobs: [{ key: Uint8Array.of(1), progress: 'active' }] })
pin(describeJobApi.request, 0, { ...ofJob, offset: 7 })
pin(describeJobApi.response, 0, { ...jobStatus, progress: 'finished' })
pin(describeJobApi.request, 0, { ...ofJob, offset: 7, runLength: 2 }, ' for a run')
const described = { progress: 'finished', run: ['publishing', 'active'], storesResults: true, hasEventsTopic: true }
pin(describeJobApi.response, 0, { ...jobStatus, ...described }, ' with a run')
const accepted = { firstOffset: 1, lastOffset: 1, acknowledgeTypes: [1], result: '[1]' }
const accepting = [{ topicId, partitions: [{ partitionIndex: 4, acknowledgementBatches: [accepted] }] }]
pin(shareAcknowledge.request, 2, { ...session, topics: accepting }, ' with a result')
const delayed = { firstOffset: 1, lastOffset: 1, acknowledgeTypes: [2], waitMs: 5000 }
const delaying = [{ topicId, partitions: [{ partitionIndex: 4, acknowledgementBatches: [delayed] }] }]
pin(shareAcknowledge.request, 2, { ...session, topics: delaying }, ' with a wait')
const withResults = [{ topicId, partitions: [{ ...fetched, storesResults: true }] }]
pin(
  shareFetch.response,
  2,
  { errorCode: 0, acquisitionLockTimeoutMs: 8, responses: withResults, nodeEndpoints: [] },
  ' of a queue with results',
)
pin(cancelJobApi.request, 0, { ...ofJob, offset: 7, includesActive: true })
pin(cancelJobApi.response, 0, { ...jobStatus, outcome: 'cancelled' })
pin(actOnJobApi.request, 0, { ...ofJob, offset: 7, action: 'give-up', includesActive: true })
pin(actOnJobApi.response, 0, { ...jobStatus, outcome: 'done' })
const started = [{ offset: 7, state: 'retrying', deliveryCount: 2, memberId: 'm', dueAtMs: 9, error: 'e', behind: 3 }]
const startedCounts = { failingCount: 4, blockedKeyCount: 5, hasReadAllKeys: true }
pin(listStartedJobsApi.request, 0, { ...ofJob, limit: 20 })
pin(listStartedJobsApi.response, 0, {
  ...jobStatus,
  ...startedCounts,
  active: [],
  retrying: started,
  blocking: started,
})
const shareSettings = [{ name: 'n', value: 'v', source: 'topic', config: 'c', groupConfig: 'g' }]
pin(describeShareSettingsApi.request, 0, { topic: 't', groupId: 'g' })
pin(describeShareSettingsApi.response, 0, { ...jobStatus, isQueue: true, isPaused: false, settings: shareSettings })

pin(describeJobIdsApi.request, 0, { topic: 't', partition: 1, jobId: 'j', below: 7 })
pin(describeJobIdsApi.response, 0, { ...jobStatus, checksIds: true, offset: 3, expiredBelow: 4 })
const duplicates = [-2, 0].map((duplicateOf, i) => ({ batchIndex: i + 1, duplicateOf }))
const withDuplicates = { index: 1, errorCode: 87, baseOffset: -1, recordErrors: duplicates }
pin(produce.response, 13, { responses: [{ topicId, partitionResponses: [withDuplicates] }] }, ' with duplicates')

pin(lookUpKeyApi.request, 0, {
  topic: 't',
  partitions: [0, 2],
  key: Uint8Array.of(7),
  allowsStale: true,
  maxWaitMs: 20,
})
pin(lookUpKeyApi.response, 0, {
  errorCode: 5,
  errorMessage: 'm',
  partitionCount: 3,
  partition: 2,
  batch: Uint8Array.of(9),
})

pin(describeGroupProgressApi.request, 0, { groupIds: ['g'], includeHistory: true })
const partitionProgress = {
  topic: 't',
  partition: 1,
  status: 'stuck',
  lagSeconds: 2,
  isLagSecondsLowerBound: true,
  lastAdvancedMs: 3,
  oldestUnreadOffset: 4,
  missedRecords: 5,
  cause: { kind: 'quota', message: 'm', memberId: 'i', clientId: 'c' },
  retentionRisk: { secondsLeft: 6, by: 'age' },
}
pin(describeGroupProgressApi.response, 0, {
  throttleTimeMs: 0,
  groups: [{ groupId: 'g', errorCode: 0, partitions: [partitionProgress], history: [{ topic: 't', lags: [-1, 7] }] }],
})
const skipped = { records: 8, isUpperBound: true, by: 'reset', fromOffset: 9 }
const skipping = { groupId: 'g', errorCode: 0, partitions: [{ ...partitionProgress, skipped }], history: [] }
pin(describeGroupProgressApi.response, 0, { throttleTimeMs: 0, groups: [skipping] }, ' with skipped records')

pin(describePayloadFindingsApi.request, 0, { topic: 't', subjectsWaitMs: 3 })
const latestInvalid = { atMs: 6, partition: 7, offset: 8, message: 'm' }
const findings = {
  topic: 't',
  valid: 2,
  invalid: 3,
  skipped: 4,
  rejectedBatches: 5,
  latestInvalid,
  latestSkipped: null,
  latestRejected: { atMs: 10, message: 'r' },
}
pin(describePayloadFindingsApi.response, 0, {
  throttleTimeMs: 0,
  errorCode: 0,
  sinceMs: 1,
  topics: [findings],
  omittedTopics: 9,
  subjectWarnings: [{ topic: 'u', message: 'w' }],
})

pin(describePayloadFindingsApi.request, 0, { topic: 't', includeSubjects: true }, ' for subjects')
const noFindings = { errorCode: 0, sinceMs: 1, topics: [], omittedTopics: 0, subjectWarnings: [] }
pin(describePayloadFindingsApi.response, 0, { ...noFindings, subjects: ['t-key'] }, ' with subjects')

pin(describeConfigs.request, 4, { resources: [], includeWebhooks: true })
const configured = { errorCode: 0, errorMessage: null, resourceType: 2, resourceName: 't', configs: [] }
pin(describeConfigs.response, 4, { results: [{ ...configured, hasWebhook: true }] })

pin(listGroups.request, 5, { readersOf: 't', exceptGroup: 'g' })
pin(listGroups.response, 5, { errorCode: 0, groups: [], hiddenReaders: 1 })
