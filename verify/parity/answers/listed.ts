// The differences from Kafka's responses that Chronik keeps. The search fails on any other. `npm run docs` writes the notable ones into
// the manual, and the others into verify/parity/README.md. Keep each entry narrow: it names the field, both values and the
// circumstances.

import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { HANG_MS } from '../wire.ts'
import { BROKER_TIME } from './aliases.ts'
import {
  type Observed,
  batchOf,
  beginsInDeletedRecords,
  extraPartitionsOf,
  hasError,
  hasSeveralEpochs,
  isEmpty,
  isIncremental,
  isRetry,
  lacksAbortedRecords,
  logStartOf,
  midpointOf,
  partitionOf,
  startsMidSequence,
  stopsInOldRecords,
  continuesSequence,
  followsUnknownPartition,
  retriesUnknownPartition,
  reusesSequences,
} from './circumstances.ts'
import type { Fields } from './compare.ts'

export interface ListedDifference {
  readonly apis: readonly (keyof typeof APIS)[]
  /** Must match all of `FIELD is CHRONIK, in Kafka KAFKA`. */
  readonly line: string
  readonly when?: (observed: Observed) => boolean
  readonly what: string
  readonly why: string
  /** The brokers' states differ afterwards, so the sequence ends. */
  readonly diverges?: true
  /** The author of a client may have to handle it. */
  readonly isNotable?: true
}

const FILLER = 'The field has no meaning there, and each broker sends its own filler.'
const BOTH_APPLY = 'Both errors apply, and nothing is changed.'

export const LISTED_DIFFERENCES: readonly ListedDifference[] = [
  {
    apis: ['Produce'],
    line: String.raw`logAppendTimeMs is -1, in Kafka \d+`,
    when: (d) => d.asked['intent'] !== 'plain' && Number(d.kafka) < BROKER_TIME,
    what: "A duplicate batch in a `CreateTime` topic gets no append time. Kafka returns the batch's largest timestamp.",
    why: 'A retry gets the response of the first attempt.',
  },
  {
    apis: ['Produce'],
    line: String.raw`logStartOffset is -1, in Kafka \d+`,
    when: hasError,
    what: 'A refused batch gets no log start offset.',
    why: 'Clients use it only with `UNKNOWN_PRODUCER_ID`, which neither broker returns.',
  },
  {
    apis: ['Produce'],
    line: 'errorCode is DUPLICATE_SEQUENCE_NUMBER, in Kafka OUT_OF_ORDER_SEQUENCE_NUMBER',
    when: ({ asked }) => asked['intent'] === 'late retry',
    what: 'A retry after five later batches gets `DUPLICATE_SEQUENCE_NUMBER`, not `OUT_OF_ORDER_SEQUENCE_NUMBER`.',
    why: "The batch is in the log. After Kafka's error, a client may write it again in a new epoch.",
    isNotable: true,
  },
  {
    apis: ['Produce'],
    line: 'errorCode is REQUEST_TIMED_OUT, in Kafka OUT_OF_ORDER_SEQUENCE_NUMBER',
    when: (d) => d.asked['intent'] === 'late retry' && logStartOf(d) > 0,
    what: 'Such a retry gets `REQUEST_TIMED_OUT` if the stored records have been deleted.',
    why: 'Nothing proves that it is the same batch, or that it is not.',
    isNotable: true,
  },
  {
    apis: ['Produce'],
    line: 'errorCode is INVALID_REQUIRED_ACKS, in Kafka (UNKNOWN_TOPIC_OR_PARTITION|UNKNOWN_TOPIC_ID)',
    when: ({ asked }) => asked['acks'] === 2,
    what: 'An invalid `acks` is reported before an unknown partition.',
    why: BOTH_APPLY,
  },
  {
    apis: ['Produce'],
    line:
      'errorCode is (CORRUPT_MESSAGE|INVALID_RECORD|MESSAGE_TOO_LARGE), in Kafka (INVALID_TXN_STATE|' +
      'TRANSACTION_ABORTABLE|INVALID_PRODUCER_EPOCH)',
    when: (d) => batchOf(d).transactional === true,
    what: 'An invalid batch is reported before an invalid transaction.',
    why: BOTH_APPLY,
  },
  {
    apis: ['Produce', 'TxnOffsetCommit'],
    line: 'errorCode is (INVALID_TXN_STATE, in Kafka TRANSACTION_ABORTABLE|TRANSACTION_ABORTABLE, in Kafka INVALID_TXN_STATE)',
    when: ({ api, version, chronik }) => version < (api === 'Produce' ? 11 : 4) === (chronik === 'INVALID_TXN_STATE'),
    what: 'The version alone decides between `TRANSACTION_ABORTABLE` and `INVALID_TXN_STATE`. Kafka sometimes sends the other.',
    why: 'Only the newer versions know `TRANSACTION_ABORTABLE`.',
    isNotable: true,
  },
  {
    apis: ['Produce'],
    line: String.raw`errorCode is \w+, in Kafka INVALID_PRODUCER_ID_MAPPING`,
    when: hasSeveralEpochs,
    what: 'Transactional batches of different producer epochs in one request are verified one by one. Kafka refuses the request.',
    why: 'Each batch gets the result that it would get in a request of its own.',
    diverges: true,
  },
  {
    apis: ['Produce'],
    line: 'errorCode is NONE, in Kafka OUT_OF_ORDER_SEQUENCE_NUMBER',
    when: startsMidSequence,
    what:
      'Before version 12, a transactional producer may start at any sequence if the partition has seen only its markers, or ' +
      'has refused its batches for good.',
    why:
      'Its earlier batches may have expired, or it knows that they failed. A batch does wait for an earlier one that got a ' +
      'transient error.',
    diverges: true,
  },
  {
    apis: ['Produce'],
    line: 'errorCode is OUT_OF_ORDER_SEQUENCE_NUMBER, in Kafka NONE',
    when: (d) =>
      isRetry(d) && batchOf(d).transactional === true && batchOf(d).transaction! < d.state.transactional.transactions,
    what: 'A batch that repeats the sequences of an earlier transaction is refused. Kafka acknowledges it as a duplicate.',
    why: 'kafkajs reuses sequences after a failed send, so new records would be acknowledged and dropped.',
    isNotable: true,
  },
  {
    apis: ['Produce'],
    line: 'errorCode is OUT_OF_ORDER_SEQUENCE_NUMBER, in Kafka NONE',
    when: reusesSequences,
    what: 'A batch with the sequences of a stored batch, but other records, is refused. Kafka acknowledges it as a duplicate.',
    why: 'Its records would be acknowledged and dropped.',
    isNotable: true,
  },
  {
    apis: ['Produce'],
    line: 'errorCode is NONE, in Kafka OUT_OF_ORDER_SEQUENCE_NUMBER',
    when: continuesSequence,
    what: "Before version 12, a transactional producer's next batch is accepted even after a stray retry of an earlier one.",
    why: 'The batch is in sequence. Kafka keeps waiting for the sequence of the retry.',
    diverges: true,
  },
  {
    apis: ['Produce'],
    line: 'errorCode is NONE, in Kafka OUT_OF_ORDER_SEQUENCE_NUMBER',
    when: (d) => isRetry(d) && d.state.hasRestarted && Number(d.inChronik['baseOffset']) < midpointOf(d),
    what: "After a restart, a producer's last five batches are still recognized as duplicates. Kafka recognizes only the last.",
    why: 'A producer may have five batches in flight.',
  },
  {
    apis: ['Produce'],
    line: 'errorCode is (NOT_LEADER_OR_FOLLOWER|OUT_OF_ORDER_SEQUENCE_NUMBER), in Kafka (NONE|OUT_OF_ORDER_SEQUENCE_NUMBER)',
    when: followsUnknownPartition,
    what: "A batch waits for its producer's earlier one that was refused as being for an unknown topic or partition. Kafka accepts it.",
    why: 'The retry of the earlier batch could no longer be appended.',
    diverges: true,
  },
  {
    apis: ['Produce'],
    line: 'errorCode is NOT_LEADER_OR_FOLLOWER, in Kafka OUT_OF_ORDER_SEQUENCE_NUMBER',
    when: retriesUnknownPartition,
    what: 'If the retry of such an earlier batch follows a gap, it gets a retriable error for up to 30 s.',
    why: 'The batches of the gap may have been refused too, and be on their way.',
  },
  {
    apis: ['Fetch'],
    line: String.raw`abortedTransactions is (\[\], in Kafka null|null, in Kafka \[\])`,
    when: ({ inKafka }) => isEmpty(inKafka['records']),
    what: 'Without records, the aborted transactions may be an empty list where Kafka has null, or the reverse.',
    why: FILLER,
  },
  {
    apis: ['Fetch'],
    line: String.raw`records is absent, in Kafka present|(highWatermark|lastStableOffset) is \d+, in Kafka \d+`,
    when: ({ asked, round }) =>
      Number(asked['maxWaitMs']) > HANG_MS && round.steps.some(({ api }) => api === APIS.FindCoordinator),
    what: 'A long poll ends when a FindCoordinator request waits behind it.',
    why: 'librdkafka could otherwise keep discarding a new coordinator until its session expires.',
    diverges: true,
  },
  {
    apis: ['Fetch'],
    line: 'abortedTransactions is absent, in Kafka present',
    when: lacksAbortedRecords,
    what: 'An aborted transaction is not listed if the response has none of its records.',
    why: 'A consumer applies the list only to the records of the same response.',
  },
  {
    apis: ['Fetch'],
    line: 'records is absent, in Kafka present',
    when: stopsInOldRecords,
    what: 'A response may end where the records on disk end and those in memory begin.',
    why: "The next fetch returns the rest, as it does at the end of one of Kafka's segments.",
  },
  {
    apis: ['Fetch'],
    line: '(responses|partitions|records|abortedTransactions) is (absent, in Kafka present|present, in Kafka absent)',
    when: (d) => isIncremental(d) && d.state.session.hasByteLimits,
    what: 'In a session whose byte limits bind, another partition may get the first turn.',
    why: 'A partition that has returned records goes last after every response. Kafka does not rotate after the first one.',
  },
  {
    apis: ['Fetch'],
    line: 'errorCode is UNKNOWN_TOPIC_ID, in Kafka (INCONSISTENT_TOPIC_ID|UNKNOWN_TOPIC_OR_PARTITION)',
    when: isIncremental,
    what:
      "A deleted topic's id gets `UNKNOWN_TOPIC_ID` in a session too. Kafka's session looks up the former name, and returns " +
      '`INCONSISTENT_TOPIC_ID` or `UNKNOWN_TOPIC_OR_PARTITION`.',
    why: 'Consumers refresh their metadata on each of these errors.',
    isNotable: true,
  },
  {
    apis: ['Fetch'],
    line: 'attributes is 48, in Kafka 56',
    when: ({ state }) => state.usesAppendTime,
    what: 'A transaction marker in a `LogAppendTime` topic has the timestamp type `CreateTime`.',
    why: "Its timestamp is the broker's either way, and applications never see markers.",
  },
  {
    apis: ['Fetch', 'ListOffsets'],
    line: String.raw`(lastStableOffset|offset) is \d+, in Kafka \d+`,
    when: (d) =>
      (d.api === 'Fetch' || d.asked['timestamp'] === -1) &&
      Number(d.chronik) === logStartOf(d) &&
      Number(d.kafka) < logStartOf(d),
    what: 'After DeleteRecords within an open transaction, the last stable offset is never below the log start offset.',
    why: "A consumer that seeks to Kafka's offset is out of range.",
  },
  {
    apis: ['Fetch'],
    line: 'errorCode is OFFSET_OUT_OF_RANGE, in Kafka NONE',
    when: (d) =>
      (d.inKafka['divergingEpoch'] as Fields)['endOffset'] !== -1 &&
      Number(d.asked['fetchOffset'] ?? Infinity) > Number(d.inKafka['highWatermark']),
    what:
      'An offset beyond the log end is out of range even if the request names its last epoch. Kafka returns a diverging epoch' +
      ' without an error.',
    why:
      '@platformatic/kafka names the epoch but ignores a diverging one, so it would wait silently and skip the records up to ' +
      'its offset.',
    isNotable: true,
  },
  {
    apis: ['Fetch'],
    line: '(responses|partitions) is present, in Kafka absent',
    when: (d) =>
      isIncremental(d) &&
      extraPartitionsOf(d).every((one) => one['errorCode'] === ErrorCode.NONE && isEmpty(one['records'])),
    what: "A session's response may repeat the offsets of a partition without records, where Kafka leaves it out.",
    why: 'Chronik also reports a changed last stable offset, and that an offset is no longer out of range.',
  },
  {
    apis: ['Fetch'],
    line: 'abortedTransactions is (absent, in Kafka present|present, in Kafka absent)',
    when: beginsInDeletedRecords,
    what: 'After DeleteRecords and a restart, an aborted transaction may begin at its first remaining batch.',
    why: 'A consumer drops the same records.',
  },
  {
    apis: ['Fetch', 'OffsetForLeaderEpoch'],
    line: String.raw`endOffset is \d+, in Kafka \d+`,
    when: (d) =>
      Number(d.chronik) === midpointOf(d) && Number(d.kafka) === logStartOf(d) && midpointOf(d) < logStartOf(d),
    what: 'An epoch whose records are deleted keeps its end offset. Kafka reports the log start offset.',
    why: 'No consumer has read further in that epoch.',
  },
  {
    apis: ['ListOffsets'],
    line: String.raw`(offset|timestamp|leaderEpoch) is -?\d+, in Kafka -?\d+`,
    when: (d) =>
      d.asked['timestamp'] === -3 &&
      (d.inKafka['offset'] === -1 ? d.asked['isolationLevel'] === 1 : Number(d.inKafka['offset']) < logStartOf(d)),
    what:
      'The largest timestamp is that of a record that the client can read. Kafka may return a deleted record, or none if the ' +
      'largest is not yet stable.',
    why: 'A consumer can seek to the result.',
    isNotable: true,
  },
  {
    apis: ['DescribeProducers'],
    line: 'activeProducers is present, in Kafka absent',
    when: (d) => d.state.hasRestarted && logStartOf(d) > 0,
    what: 'A producer is still known after DeleteRecords and a restart. Kafka may forget it, even with an open transaction.',
    why: 'Its retries are still deduplicated, and its transaction can continue.',
    diverges: true,
  },
  {
    apis: ['DescribeProducers'],
    line: String.raw`lastTimestamp is ${BROKER_TIME}, in Kafka \d+`,
    what: "A producer's last timestamp is the time at which its last batch arrived, not that batch's timestamp.",
    why: 'Producers expire by this time, so one that writes old timestamps keeps its deduplication.',
  },
  {
    apis: ['DescribeTransactions'],
    line: '(transactionState|producerEpoch|topics) is .*',
    when: ({ state, inKafka, inChronik }) =>
      state.transactional.wasInitRefused &&
      inChronik['transactionState'] === 'Ongoing' &&
      inKafka['transactionState'] === 'CompleteAbort',
    what: 'An InitProducerId that is refused for its old epoch leaves the open transaction alone. Kafka aborts it.',
    why: 'A fenced producer must not fence its successor.',
    diverges: true,
    isNotable: true,
  },
  {
    apis: ['EndTxn'],
    line: 'errorCode is PRODUCER_FENCED, in Kafka INVALID_TXN_STATE',
    when: ({ version, asked, state }) =>
      version >= 5 && asked['committed'] === true && asked['producerEpoch'] === state.transactional.producerEpoch - 1,
    what: 'From version 5 on, a commit of a transaction that was just aborted gets `PRODUCER_FENCED`.',
    why: 'Clients can recover from that error, but not from `INVALID_TXN_STATE`.',
    isNotable: true,
  },
  {
    apis: ['EndTxn'],
    line: 'response is a closed connection, in Kafka present',
    when: ({ version, state }) => version < 5 && state.connections > 1,
    what: 'Before version 5, the connection is closed if a newer connection has added partitions to the transaction.',
    why: 'The request may be a delayed one for the previous transaction, which Kafka applies to the current one.',
    diverges: true,
    isNotable: true,
  },
  {
    apis: ['OffsetCommit', 'TxnOffsetCommit'],
    line:
      'errorCode is OFFSET_METADATA_TOO_LARGE, in Kafka (UNKNOWN_MEMBER_ID|ILLEGAL_GENERATION|REBALANCE_IN_PROGRESS|' +
      'GROUP_ID_NOT_FOUND|INVALID_TXN_STATE|TRANSACTION_ABORTABLE|INVALID_PRODUCER_EPOCH)',
    when: ({ asked }) => String(asked['committedMetadata']).length > 4096,
    what: 'Oversized metadata is reported before an invalid member or transaction.',
    why: BOTH_APPLY,
  },
  {
    apis: ['DescribeGroups', 'DeleteGroups', 'OffsetDelete', 'OffsetCommit'],
    line:
      'groupState is Dead, in Kafka Empty|errorCode is (GROUP_ID_NOT_FOUND, in Kafka NONE|(GROUP_ID_NOT_FOUND|' +
      'ILLEGAL_GENERATION), in Kafka UNKNOWN_MEMBER_ID)',
    when: (d) =>
      d.state.topics.every(({ committed }) => committed.size === 0) && (d.api !== 'OffsetCommit' || hasError(d)),
    what: 'A group without offsets that has never completed a rebalance does not exist.',
    why: 'Kafka responds in the same way once its periodic cleanup has removed the group.',
  },
  {
    apis: ['JoinGroup'],
    line: 'errorCode is UNKNOWN_MEMBER_ID, in Kafka INCONSISTENT_GROUP_PROTOCOL',
    when: ({ asked, state }) => asked['protocolType'] === '' && state.hasRestarted,
    what: 'In such a group, an unknown member is reported before an empty protocol type.',
    why: BOTH_APPLY,
  },
  {
    apis: ['DescribeGroups'],
    line: 'groupState is Empty, in Kafka Dead|errorCode is NONE, in Kafka GROUP_ID_NOT_FOUND',
    when: ({ round }) => round.steps[0]?.api === APIS.JoinGroup,
    what: 'A new group is described as soon as its first JoinGroup has a response. Kafka may not show it yet.',
    why: "A connection's responses never go back in time.",
  },
  {
    apis: ['DescribeGroups'],
    line: 'memberAssignment is "", in Kafka a',
    when: ({ inKafka }) => inKafka['groupState'] === 'CompletingRebalance',
    what: "During a rebalance, a member has no assignment. Kafka shows the previous generation's.",
    why: 'That assignment may have been revoked.',
    isNotable: true,
  },
  {
    apis: ['OffsetFetch'],
    line: 'committedLeaderEpoch is -1, in Kafka 0',
    when: (d) => d.state.hasRestarted && Number(d.inKafka['committedOffset']) > midpointOf(d),
    what: 'A leader epoch that ends before its offset is stored as -1, unless a group member commits it.',
    why: 'It probably comes from another cluster, and would make a consumer rewind.',
    isNotable: true,
  },
  {
    apis: ['OffsetFetch'],
    line: 'errorCode is NONE, in Kafka UNSTABLE_OFFSET_COMMIT',
    when: (d) => d.state.topicOf(d.inKafka)?.committed.get(partitionOf(d)) === 'plain',
    what: "An offset is stable once a plain commit has followed an open transaction's.",
    why: 'The later commit wins however the transaction ends.',
  },
  {
    apis: ['OffsetFetch'],
    line: '(topics|partitions) is present, in Kafka absent',
    when: (d) => extraPartitionsOf(d).every((one) => one['errorCode'] === ErrorCode.UNSTABLE_OFFSET_COMMIT),
    what: 'A request for all stable offsets reports a partition whose first offset is pending as unstable.',
    why: 'Kafka leaves it out, as if the group had no offset.',
    isNotable: true,
  },
  {
    apis: ['Metadata', 'DescribeTopicPartitions'],
    line: String.raw`topicAuthorizedOperations is -2147483648, in Kafka \d+`,
    when: hasError,
    what: 'A topic that does not exist has no authorized operations.',
    why: FILLER,
  },
  {
    apis: ['CreateTopics'],
    line: `topicId is ${ZERO_UUID}, in Kafka 1`,
    when: ({ asked }) => asked['validateOnly'] === true,
    what: 'A topic that is only validated gets no id.',
    why: "Kafka's id is random, and is never used.",
  },
  {
    apis: ['DescribeConfigs', 'CreateTopics'],
    line: '(configSource|source) is 5, in Kafka 3|synonyms is absent, in Kafka present',
    when: ({ path }) => path.includes('configs[min.insync.replicas]'),
    what: '`min.insync.replicas` has no cluster-wide dynamic default until one is set.',
    why: 'Kafka stores one for its eligible leader replicas, which Raft does not need. The value is the same.',
  },
  {
    apis: ['DescribeConfigs'],
    line: 'synonyms is present, in Kafka absent',
    when: ({ path }) => path.endsWith('configs[retention.ms].synonyms[log.retention.hours]'),
    what: '`retention.ms` lists `log.retention.hours` as a synonym.',
    why: 'Its default comes from that config, in Kafka too.',
  },
  {
    apis: ['AlterConfigs', 'IncrementalAlterConfigs'],
    line: 'errorCode is UNKNOWN_TOPIC_OR_PARTITION, in Kafka INVALID_CONFIG',
    when: ({ state, inKafka }) => state.topicOf(inKafka)?.ends.length === 0,
    what: 'An unknown topic is reported before an invalid config.',
    why: BOTH_APPLY,
  },
  {
    apis: ['DescribeConfigs'],
    line: '(value|configSource) is .*',
    when: ({ state, inKafka, inChronik }) =>
      state.hasRestarted &&
      state.topicOf(inKafka)!.ids.length > 2 &&
      inKafka['configSource'] === 1 &&
      inChronik['configSource'] === 5,
    what: "A recreated topic never has its predecessor's configs. In Kafka they can return after a restart.",
    why: 'They were deleted with their topic.',
    diverges: true,
  },
]

export function findListed(observed: Observed): ListedDifference | undefined {
  const text = `${observed.field} is ${observed.chronik}, in Kafka ${observed.kafka}`
  return LISTED_DIFFERENCES.find(
    ({ apis, line, when }) =>
      apis.some((api) => api === observed.api) && new RegExp(`^(${line})$`).test(text) && when?.(observed) !== false,
  )
}
