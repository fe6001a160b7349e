// The intended differences between Chronik's and Kafka's responses. Those that affect users are also documented in each API's `notes`.

export interface IntendedDifference {
  readonly script: RegExp
  /** Matches a line that `differences` returns. */
  readonly line: RegExp
  readonly reason: string
}

const PLACEHOLDER = 'The field has no meaning beside this error. Each broker sends its own filler.'

export const INTENDED_DIFFERENCES: readonly IntendedDifference[] = [
  {
    script: /^group-configs/,
    line: /^set errors\.deadletterqueue\.topic\.name=(no-prefix|dlq\.a b): .* is INVALID_CONFIG, in Kafka NONE$/,
    reason: 'No dead letter could be written to such a topic, and the partition would stop.',
  },
  {
    script: /^(consumer|share|streams|transaction-offsets)/,
    line: /: heartbeatIntervalMs is [1-4]?\d{1,3}, in Kafka 5000$/,
    reason: 'Members that wait for a change are asked back sooner.',
  },
  {
    script: /^(consumer-rebalance|share-membership)/,
    line: /^a (has missed|repeats) that: assignment is present, in Kafka null$/,
    reason: 'The member may have missed its assignment, and librdkafka does not ask for it again.',
  },
  {
    script: /^consumer-rebalance/,
    line: /^describe after the leave: groups\.0\.members\.0\.rackId is null, in Kafka r$/,
    reason: 'A join states the whole member, so a member that rejoins without a rack has none.',
  },
  {
    script: /^transaction(-timeout)?-v2/,
    line: /^commit after the (abort|timeout): errorCode is PRODUCER_FENCED, in Kafka INVALID_TXN_STATE$/,
    reason: 'Clients recover from being fenced. Kafka does the same since KAFKA-20785, which this version lacks.',
  },
  {
    script: /^consumer-errors/,
    line: /^heartbeat of a stranger: errorCode is UNKNOWN_MEMBER_ID, in Kafka GROUP_MAX_SIZE_REACHED$/,
    reason: 'The member gives up its partitions first, and learns that the group is full when it rejoins.',
  },
  {
    script: /^consumer-offsets/,
    line: /^fetch by no member: groups\.0\.(errorCode is NONE|topics is 1 items),/,
    reason: 'An empty member id means no member, as it does in OffsetCommit.',
  },
  {
    script: /^(consumer|share|streams)/,
    line: /without a group: \S*errorCode is UNKNOWN_MEMBER_ID, in Kafka GROUP_ID_NOT_FOUND$/,
    reason: "A member whose group a restore or a rollback has left out can rejoin; Kafka's error is fatal.",
  },
  {
    script: /^consumer-migration/,
    line: /^heartbeat to the classic group: errorCode is UNKNOWN_MEMBER_ID, in Kafka GROUP_ID_NOT_FOUND$/,
    reason: "A member that was fenced before the group became classic can rejoin; Kafka's error is fatal.",
  },
  {
    script: /^consumer-migration/,
    line: /(Epoch|generationId) is 3, in Kafka 2$/,
    reason: 'A conversion raises the group epoch, so that the classic assignment is always computed again.',
  },
  { script: /^consumer-migration/, line: /^classic join (of|with) another .*: memberId is /, reason: PLACEHOLDER },
  {
    script: /^share/,
    line: /[ .](member|group|assignment)Epoch is [1-9]\d*, in Kafka [1-9]\d*$/,
    reason: 'Each call to the share coordinator takes a new group epoch, which fences late calls.',
  },
  {
    script: /^share/,
    line: /currentLeader\.leader(Id|Epoch) is -1, in Kafka (0|set)$/,
    reason: "Beside an error that is no redirect, Kafka's filler names node 0. Chronik names no leader.",
  },
  {
    script: /^share-(acknowledgements|redelivery)/,
    line: /^(b wants no bytes|the record is archived): responses is 1 items, in Kafka \[\]$/,
    reason: 'A partition that the request names is in the response even if it has no records.',
  },
  {
    script: /^share-acknowledgements/,
    line: /^acknowledge offsets beyond the log: .* is INVALID_RECORD_STATE, in Kafka INVALID_REQUEST$/,
    reason: 'Every offset that the member has not locked gets the same error, wherever it lies.',
  },
  {
    script: /^share-(acknowledgements|redelivery)/,
    line: /^offsets.*\.startOffset is (1, in Kafka 0|10, in Kafka 1)$/,
    reason: 'Kafka stores the start offset one write late. The lag is the same.',
  },
  {
    script: /^share-offsets/,
    line: /^describe( after the rewind)?: .*\.leaderEpoch is -1, in Kafka set$/,
    reason: 'No leader has read the state since it was set. Kafka reports epoch 0 then.',
  },
  { script: /^share-offsets/, line: /^delete an unread topic: responses\.0\.topicId is /, reason: PLACEHOLDER },
  {
    script: /^streams-standbys/,
    line: /: endpointInformationEpoch is /,
    reason: 'The epoch is a checksum of the endpoint map, so that no outdated map looks current after a failover.',
  },
  {
    script: /^streams-standbys/,
    line: /^(a joins as a thread|b in one process).*: partitionsByUserEndpoint is (1 items|null), in Kafka 2 items$/,
    reason: 'The threads of an instance share one entry, which a thread without tasks does not change.',
  },
  {
    script: /^streams-(standbys|shutdown|offsets)/,
    line: /(, round 1|^a is told|^a gets the next epoch): \w+Tasks is (1 items|\[\]), in Kafka null$/,
    reason: 'A new epoch comes with its assignment, because the member may have missed the withdrawal of a task.',
  },
  {
    script: /^streams-errors/,
    line: /^heartbeat with (an unknown (subtopology|partition)|a negative partition): /,
    reason: "The member is sent its assignment again. Kafka's INVALID_REQUEST ends the thread.",
  },
  {
    script: /^streams-unusual-topologies/,
    line: /: errorCode is STREAMS_INVALID_TOPOLOGY, in Kafka UNKNOWN_SERVER_ERROR$/,
    reason: 'Kafka does not check for duplicate ids and wrong indexes, and fails on them later.',
  },
  {
    script: /^streams-(migration|delay|topologies)/,
    line: /^(146 describe|describe (as|during) .*): .*\.stateChangelogTopics\.\d\.partitions is [12], in Kafka 0$/,
    reason: 'Kafka shows no derived counts for a group that has not changed since its first join.',
  },
  {
    script: /^streams-migration/,
    line: /^a consumer joins the empty streams group: /,
    reason: 'Consumers of both protocols may take over an empty streams group. Kafka allows only classic ones.',
  },
  { script: /^transaction-init/, line: /^describe an (unknown|empty) id: .* is -1,/, reason: PLACEHOLDER },
  {
    script: /^transaction-v/,
    line: /^(write after a gap|write outside the|begin a partition|a new epoch).*\.logStartOffset is -1, in Kafka 0$/,
    reason: PLACEHOLDER,
  },
  {
    script: /^transaction-v/,
    line: /^write it again: .*\.logAppendTimeMs is -1, in Kafka \d+$/,
    reason: 'Kafka reports an append time for a duplicate batch even if the topic uses CreateTime.',
  },
  {
    script: /^transaction-v/,
    line: /^write with an empty transactional id: .* is INVALID_PRODUCER_ID_MAPPING, in Kafka INVALID_REQUEST$/,
    reason: 'The batch is refused like that of any unknown id. InitProducerId gives no producer this id.',
  },
  {
    script: /^transaction-offsets/,
    line: /^fetch all stable while open: groups\.0\.topics is 1 items, in Kafka \[\]$/,
    reason: 'Kafka leaves out a partition whose first offset is pending, as if the group had none.',
  },
]
