// Client calls for DescribeLinks and AlterLinks, which read and change a cluster link's state in the destination's
// metadata: the topics that it copies, their progress, and its problem reports. The functions retry within the request
// timeout, and throw LinkError, KafkaError or RequestError.

import { assert } from '#foundation/base/assert.ts'
import type { LinkReport } from '#foundation/base/features/link-report.ts'
import { callController } from '#clients/client/admin/topics.ts'
import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { LinkChange } from '#kafka/controller/alter-links.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import * as messages from '#foundation/protocol/messages/link.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { type LinkedTopic, LinkError } from './link-types.ts'

/** The maximum number of topics, partitions and configs in one request. */
const REQUEST_WEIGHT_MAX = 2_000

const UNUSED_FIELDS = {
  topicId: ZERO_UUID,
  generation: 0,
  sequence: 0,
  leaseMs: 0,
  lagMs: -1,
  partitions: [],
  sourceClusterId: '',
  sourceTopicId: ZERO_UUID,
  partitionCount: 0,
  replicationFactor: -1,
  configs: [],
}

export type LinkChangeRequest = Pick<LinkChange, 'action' | 'name'> & Partial<LinkChange>

export interface LinkStates {
  /** Sorted by name. Includes the promoted topics, which are writable and no longer copied. */
  readonly topics: LinkedTopic[]
  readonly reports: readonly LinkReport[]
}

export async function describeLinks(
  destination: Cluster,
  options: { readonly includePartitions?: boolean } = {},
): Promise<LinkedTopic[]> {
  return (await readLinkStates(destination, options)).topics
}

export function readLinkStates(destination: Cluster, { includePartitions = true } = {}): Promise<LinkStates> {
  return callController(destination, true, async (connection) => {
    if (!connection.isChronik) {
      throw new LinkError('the destination does not support cluster links: it must be a Chronik cluster')
    }
    const { errorCode, topics, reports } = await connection.request(messages.describeLinksApi, () => ({
      includePartitions,
    }))
    throwIfError(errorCode, 'linked topics')
    const linked = topics
      .map((topic) => ({
        ...topic,
        partitions: new Map(topic.partitions.map((partition) => [partition.index, partition])),
      }))
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    return { topics: linked, reports }
  })
}

/** Applies at most one change per topic. Returns the errors by topic name. */
export async function alterLinks(
  destination: Cluster,
  changes: readonly LinkChangeRequest[],
): Promise<Map<string, KafkaError>> {
  assert(new Set(changes.map(({ name }) => name)).size === changes.length, 'two link changes name one topic')
  const refusals = new Map<string, KafkaError>()
  for (let pending of inRequests(changes)) {
    await callController(destination, true, async (connection) => {
      const { results } = await connection.request(messages.alterLinksApi, () => ({ changes: pending }))
      let undecided: KafkaError | undefined
      pending = pending.filter(({ name }, i) => {
        const { errorCode, errorMessage } = results[i]!
        if (errorCode === ErrorCode.NONE) return false
        const error = new KafkaError(errorCode, `topic ${name}`, errorMessage)
        if (errorCode === ErrorCode.UNSUPPORTED_VERSION) throw new LinkError(errorMessage ?? error.message)
        if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) {
          throw new LinkError('a link needs the Alter ACL on the destination cluster')
        }
        if (error.retriable) undecided = error
        else refusals.set(name, error)
        return error.retriable
      })
      if (undecided !== undefined) throw undecided
    })
  }
  return refusals
}

function* inRequests(changes: readonly LinkChangeRequest[]): Generator<LinkChange[]> {
  let request: LinkChange[] = []
  let weight = 0
  for (const asked of changes) {
    const change = { ...UNUSED_FIELDS, ...asked }
    request.push(change)
    weight += 1 + change.partitionCount + change.partitions.length + change.configs.length
    if (weight < REQUEST_WEIGHT_MAX) continue
    yield request
    request = []
    weight = 0
  }
  if (request.length > 0) yield request
}
