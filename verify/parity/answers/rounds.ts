// Composes random requests into rounds whose responses in Kafka do not depend on timing. A request that Kafka completes in the
// background, such as CreateTopics or EndTxn, is the last of its round. The generators resume after the round has been played.

import * as group from './group-steps.ts'
import * as meta from './metadata-steps.ts'
import * as read from './read-steps.ts'
import type { Round } from './side.ts'
import type { SequenceState, Step, StepMaker, Topic } from './state.ts'
import * as write from './write-steps.ts'

export interface PlannedRound extends Round {
  /** The background work to wait for if the round starts any. */
  readonly starts?: 'metadata' | 'markers'
}

type Rounds = Generator<PlannedRound, void, void>

const times = <T>(count: number, ...items: T[]): T[] => Array.from({ length: count }, () => items).flat()

const PIPELINED: readonly StepMaker[] = [
  ...times(8, write.idempotentProduce),
  ...times(5, write.plainProduce, read.fetch, read.sessionFetch, read.listOffsets),
  ...times(3, read.offsetForLeaderEpoch, group.offsetCommit, group.offsetFetch),
  ...times(2, meta.metadata, read.describeProducers),
  write.deleteRecords,
  meta.describeTopicPartitions,
  meta.describeConfigs,
  group.describeGroups,
  (s) => s.random.pick([meta.describeCluster, meta.findCoordinator, meta.electLeaders])(s),
  (s) => s.random.pick([group.offsetDelete, group.deleteGroups, group.heartbeat])(s),
]
const TRANSACTIONAL = [
  ...times(10, write.transactionalProduce),
  ...times(2, write.txnOffsetCommit, read.describeTransactions),
]
/** Indexed by the version of the transaction protocol. */
const MAKERS = [
  PIPELINED,
  [...PIPELINED, ...TRANSACTIONAL, ...times(6, write.addPartitionsToTxn), ...times(2, write.addOffsetsToTxn)],
  [...PIPELINED, ...TRANSACTIONAL],
]

const someSteps = (s: SequenceState, min: number, max: number): Step[] =>
  Array.from({ length: s.random.between(min, max) }, () => s.random.pick(MAKERS[s.transactionVersion]!)(s))

const round = (s: SequenceState, ...steps: Step[]): Round => ({ connection: s.random.below(s.connections), steps })

function* changeMetadata(s: SequenceState, ...steps: Step[]): Rounds {
  yield { ...round(s, ...steps), starts: 'metadata' }
  yield round(s, meta.refreshTopics(s))
}

function* create(s: SequenceState, topic: Topic): Rounds {
  while (topic.ends.length === 0) yield* changeMetadata(s, meta.createTopic(s, topic))
}

function* pipeline(s: SequenceState): Rounds {
  yield round(s, ...someSteps(s, 2, 8))
}

function* oneByOne(s: SequenceState): Rounds {
  for (let i = 0; i < 4; i++) yield round(s, ...someSteps(s, 1, 1))
}

function* longPoll(s: SequenceState): Rounds {
  const [topic] = s.topics
  const partition = s.random.below(topic.ends.length)
  yield round(s, read.logEnds(topic))
  const poll = read.longPoll(s, topic, partition)
  const waker = write.validProduce(s, topic, partition, 1)
  yield { ...round(s, poll, ...someSteps(s, 0, 4)), waker }
}

function* unacknowledged(s: SequenceState): Rounds {
  const [topic] = s.topics
  yield round(s, write.validProduce(s, topic, 0, 0), ...someSteps(s, 0, 3), read.logEnds(topic))
}

function* session(s: SequenceState): Rounds {
  yield round(s, read.openSession(s))
}

function* administer(s: SequenceState): Rounds {
  const change = s.random.pick<StepMaker>([
    meta.createTopic,
    meta.createPartitions,
    meta.alterConfigs,
    meta.alterConfigs,
  ])
  yield* changeMetadata(s, ...someSteps(s, 0, 2), change(s))
}

function* recreate(s: SequenceState): Rounds {
  const topic = s.topic()
  yield* changeMetadata(s, ...someSteps(s, 0, 2), meta.deleteTopic(s, topic))
  if (s.random.chance(0.5)) yield* pipeline(s)
  yield* create(s, topic)
}

function* rebalance(s: SequenceState): Rounds {
  for (const make of [group.joinGroup, group.joinGroup]) yield round(s, make(s), ...someSteps(s, 0, 1))
  yield round(s, group.heartbeat(s), group.syncGroup(s), group.offsetCommit(s), group.describeGroups(s))
  if (s.random.chance(0.6)) yield round(s, group.leaveGroup(s), group.heartbeat(s))
}

function* endTransaction(s: SequenceState): Rounds {
  if (s.transactionVersion === 0) return
  const last = s.random.chance(0.85) ? write.endTxn : write.initProducerId
  yield { ...round(s, ...someSteps(s, 0, 3), last(s)), starts: 'markers' }
  yield { connection: 0, steps: [read.describeTransactions(s)] }
}

const EPISODES = [
  ...times(12, pipeline),
  ...times(4, oneByOne, endTransaction),
  ...times(2, longPoll, administer),
  session,
  unacknowledged,
  recreate,
  rebalance,
]
const EPISODES_PER_HALF = 10

function* episodes(s: SequenceState): Rounds {
  yield* session(s)
  for (let i = 0; i < EPISODES_PER_HALF; i++) yield* s.random.pick(EPISODES)(s)
}

export function* firstHalf(s: SequenceState): Rounds {
  yield* create(s, s.topics[0])
  if (s.random.chance(0.5)) yield* create(s, s.topics[1])
  for (const producer of s.idempotent) yield round(s, write.initProducerId(s, producer))
  if (s.transactionVersion > 0) yield round(s, write.initProducerId(s))
  yield* episodes(s)
}

/** Reads everything that the sequence has stored. */
function* inventory(s: SequenceState): Rounds {
  for (const topic of s.topics.filter(({ ends }) => ends.length > 0)) {
    const records = [read.wholeTopic(topic, topic.starts, 0), read.wholeTopic(topic, topic.midpoints, 1)]
    yield round(s, meta.configsOf(topic), read.producersOf(topic), ...records)
  }
  yield round(s, group.allOffsets(s))
}

export function* secondHalf(s: SequenceState): Rounds {
  for (const topic of s.topics) if (topic.ends.length > 0) yield round(s, read.offsetsAt(topic, -1, topic.midpoints))
  if (s.hasRestarted) yield* inventory(s)
  yield* episodes(s)
  yield* inventory(s)
}
