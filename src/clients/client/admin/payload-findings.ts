// Asks every node what its payload validation has found, and adds up the answers. A node that fails is named as missing,
// and does not fail the caller.

import { isDefect } from '#foundation/base/assert.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import {
  addFindings,
  type ClusterTopicFindings,
  latestFirst,
  noFindings,
  type PayloadReport,
  REPORTED_TOPICS_MAX,
} from '#foundation/base/features/payload-findings.ts'
import type { NetAddress } from '#foundation/env/network.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseOf } from '#foundation/protocol/message.ts'
import { describePayloadFindingsApi } from '#foundation/protocol/messages/payload-findings.ts'
import { ClientError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { retryKafkaRequest } from '../retrying.ts'

const WAIT_MS_MAX = 2_000
/** A node that takes this long for the subjects still responds within `WAIT_MS_MAX`. */
const SUBJECTS_WAIT_MS = 1_200
const SUBJECT_WARNINGS_MAX = 10

type Answer = ResponseOf<typeof describePayloadFindingsApi>

export interface PayloadReportRequest {
  /** Null asks for all topics. */
  readonly topic: string | null
  /** Nodes that are missing if they are down. Metadata lists only the live ones. */
  readonly expectedNodes: readonly number[]
  /** For a caller who acts for another principal than that of the connection. */
  readonly maySeeConfigs?: (topic: string) => boolean
}

export async function fetchPayloadReport(cluster: Cluster, request: PayloadReportRequest): Promise<PayloadReport> {
  const metadata = await orReason(cluster, cluster.refresh([]))
  const live = new Map(typeof metadata === 'string' ? [] : metadata.nodes.map((node) => [node.id, node]))
  const absence = typeof metadata === 'string' ? `its address is unknown (${metadata})` : 'it is down'
  const ids = [...new Set([...request.expectedNodes, ...live.keys()])].toSorted((a, b) => a - b)
  const { topic, maySeeConfigs = () => true } = request
  const checker = ids.find((id) => live.has(id))
  const ask = (id: number) =>
    askNode(cluster, live.get(id)!, { topic, subjectsWaitMs: id === checker ? SUBJECTS_WAIT_MS : 0 })
  const answers = await Promise.all(ids.map(async (id) => (live.has(id) ? orReason(cluster, ask(id)) : absence)))
  const topics = new Map<string, ClusterTopicFindings>()
  const [nodes, missingNodes, warnings]: [PayloadReport['nodes'][number][], number[], string[]] = [[], [], []]
  for (const [i, nodeId] of ids.entries()) {
    const answer = answers[i]!
    if (typeof answer === 'string') {
      missingNodes.push(nodeId)
      warnings.push(`The payload findings of node ${nodeId} are missing: ${answer}`)
      continue
    }
    nodes.push({ nodeId, sinceMs: answer.sinceMs })
    const subjects = answer.subjectWarnings.filter((warning) => maySeeConfigs(warning.topic))
    warnings.push(...subjects.slice(0, SUBJECT_WARNINGS_MAX).map(({ message }) => message))
    if (subjects.length > SUBJECT_WARNINGS_MAX)
      warnings.push(`The subjects of ${subjects.length - SUBJECT_WARNINGS_MAX} more topics have warnings`)
    if (answer.omittedTopics > 0)
      warnings.push(`Node ${nodeId} left out ${answer.omittedTopics} topics with older findings`)
    for (const found of answer.topics) {
      const known = topics.get(found.topic) ?? { ...noFindings(found.topic), skippedOnNodes: [] }
      const skippedOnNodes = found.skipped > 0 ? [...known.skippedOnNodes, nodeId] : known.skippedOnNodes
      topics.set(found.topic, { ...addFindings(known, found), skippedOnNodes })
    }
  }
  const omitted = topics.size - REPORTED_TOPICS_MAX
  if (omitted > 0) warnings.push(`The report leaves out ${omitted} topics with older findings`)
  return {
    topics: [...topics.values()].toSorted(latestFirst).slice(0, REPORTED_TOPICS_MAX),
    nodes,
    missingNodes,
    warnings,
  }
}

/** Says if the topic's subject for plain JSON is unusable. Throws KafkaError, RequestError. */
export async function fetchSubjectWarnings(cluster: Cluster, topic: string, subjectsWaitMs: number): Promise<string[]> {
  const answer = await askNode(cluster, (await cluster.refresh([])).nodes[0]!, { topic, subjectsWaitMs })
  return typeof answer === 'string' ? [] : answer.subjectWarnings.map(({ message }) => message)
}

/**
 * Those of `TOPIC-key` and `TOPIC-value` that the cluster's registry has. Unlike its REST API, this works for every
 * client that may produce. Throws ClientError, RequestError.
 */
export function fetchSubjectsOfTopic(cluster: Cluster, topic: string): Promise<readonly string[]> {
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const connection = await cluster.anyConnection()
    if (connection.versionOf(describePayloadFindingsApi) === undefined) return []
    const answer = await connection.request(describePayloadFindingsApi, () => ({ topic, includeSubjects: true }))
    if (answer.errorCode === ErrorCode.NONE) return answer.subjects
    throw new ClientError('refused', `the schema registry is unavailable (${errorName(answer.errorCode)})`)
  })
}

/** Resolves to the answer, or to the reason why there is none. */
async function askNode(
  cluster: Cluster,
  node: NetAddress,
  request: Omit<RequestOf<typeof describePayloadFindingsApi>, 'includeSubjects'>,
): Promise<Answer | string> {
  // On the main lane, the request could wait behind a batch.
  const connection = await cluster.connectionTo(node, 'progress')
  const answer = await connection.request(describePayloadFindingsApi, () => request)
  return answer.errorCode === ErrorCode.NONE ? answer : `it responded with ${errorName(answer.errorCode)}`
}

async function orReason<Result>(cluster: Cluster, request: Promise<Result>): Promise<Result | string> {
  try {
    return (await raceTimeout(cluster.env.timers, request, WAIT_MS_MAX)) ?? 'no response in time'
  } catch (error) {
    if (isDefect(error)) throw error
    return messageOfError(error)
  }
}
