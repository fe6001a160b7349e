// ElectLeaders: transfers the leadership of partitions to their preferred replicas.

import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { betterLeadersOf } from '#kafka/controller/leader-racks.ts'
import { logIdOf } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { electLeaders } from '#foundation/protocol/messages/elect-leaders.ts'
import type { TransferOutcome } from '#log/replicated-log/replicated-log.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { auditRequestItems } from './audit-changes.ts'

type Request = RequestOf<typeof electLeaders>
type Response = ResponseInputOf<typeof electLeaders>
type TopicAnswer = Response['replicaElectionResults'][number]
type PartitionAnswer = TopicAnswer['partitionResult'][number]
type TopicAsked = { readonly topic: string; readonly partitions: readonly number[] }

const PREFERRED = 0
const UNCLEAN = 1
/** Earlier versions have no top-level error code. */
const TOP_LEVEL_ERROR_SINCE = 1
const CONCURRENT_ELECTIONS_MAX = 16

export class ElectLeadersHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'ElectLeaders transfers the leadership of the given partitions, or of all partitions, to their preferred replicas, ' +
    'which follow `chronik.leader.racks` if that is set. ' +
    'Unclean elections (KIP-460) are rejected: if a majority of the replicas lost their data, `chronik cluster ' +
    'accept-loss` resumes the partition with the data that is left.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { electionType, topicPartitions } = request
    if (electionType !== PREFERRED && electionType !== UNCLEAN) {
      return this.failed(request, ErrorCode.INVALID_REQUEST, context)
    }
    const answers = await this.#elect(request, topicPartitions ?? this.#all())
    const asked = answers.flatMap(({ topic, partitionResult }) =>
      partitionResult.map((result) => [`${topic}-${result.partitionId}`, result.errorCode] as const),
    )
    auditRequestItems(this.services, context, 'leadersElected', asked)
    const replicaElectionResults =
      topicPartitions === null
        ? answers.map(({ topic, partitionResult }) => ({
            topic,
            partitionResult: partitionResult.filter(({ errorCode }) => errorCode !== ErrorCode.ELECTION_NOT_NEEDED),
          }))
        : answers
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, replicaElectionResults }
  }

  failed({ topicPartitions }: Request, errorCode: ErrorCode, context: RequestContext): Response {
    const replicaElectionResults = (topicPartitions ?? []).map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((partitionId) => ({ partitionId, errorCode })),
    }))
    const forAll = context.version >= TOP_LEVEL_ERROR_SINCE ? errorCode : ErrorCode.NONE
    return { throttleTimeMs: 0, errorCode: forAll, replicaElectionResults }
  }

  #all(): TopicAsked[] {
    const { topics } = this.services.controller.image
    return [...topics.values()].map(({ name, partitions }) => ({
      topic: name,
      partitions: partitions.map(({ index }) => index),
    }))
  }

  async #elect({ electionType, timeoutMs }: Request, asked: readonly TopicAsked[]): Promise<TopicAnswer[]> {
    const { env, controller } = this.services
    const untilMs = env.clock.monotonicMs() + timeoutMs
    const answers = asked.map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((): PartitionAnswer => ({ partitionId: -1, errorCode: -1 })),
    }))
    const work = asked
      .flatMap(({ topic, partitions }, at) =>
        partitions.map((partition, i) => ({ topic, partition, results: answers[at]!, i })),
      )
      .values()
    const electEach = async (): Promise<void> => {
      for (const { topic, partition, results, i } of work) {
        const late = env.clock.monotonicMs() >= untilMs
        const image = controller.image.topics.get(topic)
        const answer = late
          ? { errorCode: ErrorCode.REQUEST_TIMED_OUT }
          : await this.#electOne(image, partition, electionType)
        results.partitionResult[i] = { partitionId: partition, ...answer }
      }
    }
    await Promise.all(Array.from({ length: CONCURRENT_ELECTIONS_MAX }, electEach))
    return answers
  }

  async #electOne(
    topic: TopicImage | undefined,
    index: number,
    electionType: number,
  ): Promise<{ readonly errorCode: ErrorCode; readonly errorMessage?: string }> {
    const replicas = topic?.partitions[index]?.replicas
    if (topic === undefined || replicas === undefined) {
      return { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }
    }
    const { cluster, controller, host } = this.services
    const { leaderId } = cluster.leadership(topic, index)
    if (electionType === UNCLEAN) {
      if (leaderId >= 0) return { errorCode: ErrorCode.ELECTION_NOT_NEEDED }
      const errorMessage =
        'Unclean elections are not supported: a replica that may lack acknowledged records never becomes leader.'
      return { errorCode: ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE, errorMessage }
    }
    const better = betterLeadersOf(controller, topic, { replicas, leader: leaderId })
    if (better.length === 0) return { errorCode: ErrorCode.ELECTION_NOT_NEEDED }
    for (const node of better) {
      const outcome = await host.transferLeadership(logIdOf(topic, index), node)
      if (outcome !== 'target-unfit') return { errorCode: errorOf(outcome) }
    }
    return { errorCode: errorOf('target-unfit') }
  }
}

function errorOf(outcome: TransferOutcome): ErrorCode {
  switch (outcome) {
    case 'done':
      return ErrorCode.NONE
    case 'timed-out':
      return ErrorCode.REQUEST_TIMED_OUT
    case 'target-unfit':
    case 'not-leader':
      return ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE
  }
}
