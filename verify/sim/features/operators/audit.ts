// Checks that a consumer can read every acknowledged record, unchanged, until retention or DeleteRecords may remove it.

import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { FetchSession, fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { batchPositionsIn, nextOffsetAt } from '#foundation/records/batch-header.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { describeOutcome, type Outcome } from '../../client/command.ts'
import { describeMissing } from './topic-history.ts'
import type { TrackedCluster, TrackedTopic } from './site.ts'
import type { OperatorClusters } from './deployment.ts'

const decoder = new TextDecoder()
const LIMITS = { fetchWaitMs: 500, fetchBytesMin: 1, fetchBytesMax: 1e6, partitionBytesMax: 1e6 }
/** A read fails after this many consecutive empty fetches. */
const EMPTY_FETCHES_MAX = 4
/** After the last fault, a partition must be readable within this time. */
const READABLE_WITHIN_MS = 30_000

/** Audits random partitions until the seed is over. A read may fail, since there are faults; one that succeeds must be complete. */
export async function auditContinuously(deployment: OperatorClusters): Promise<void> {
  const chance = deployment.world.simulation.chance.split('audit')
  while (deployment.world.phase !== 'ending') {
    await deployment.world.sleep(chance.between(1_000, 3_000))
    const topics = deployment.liveSites.flatMap((site) => site.openTopics.map((topic) => ({ site, topic })))
    if (topics.length === 0) continue
    const { site, topic } = chance.pick(topics)
    await audit(deployment, site, topic, chance.below(topic.partitions))
  }
}

/** Checks that every partition of every live cluster is readable to its end. */
export async function auditAllPartitions(deployment: OperatorClusters): Promise<void> {
  const insist = async (site: TrackedCluster, topic: TrackedTopic, partition: number): Promise<void> => {
    const deadlineMs = deployment.nowMs + READABLE_WITHIN_MS
    for (;;) {
      const outcome = await audit(deployment, site, topic, partition)
      if (outcome.kind === 'done') return
      if (deployment.nowMs > deadlineMs) {
        const where = `${site.name} ${topic.name}-${partition}`
        return deployment.world.report({ name: 'not-read', where, text: describeOutcome(outcome) })
      }
      await deployment.world.sleep(500)
    }
  }
  await Promise.all(
    deployment.liveSites.flatMap((site) =>
      site.openTopics.flatMap((topic) =>
        Array.from({ length: topic.partitions }, (_, partition) => insist(site, topic, partition)),
      ),
    ),
  )
}

/** Reports live clusters that are fenced from the bucket. Such a cluster loses no data, but its disks fill up. */
export async function reportFencedClusters(deployment: OperatorClusters): Promise<void> {
  for (const site of deployment.liveSites) {
    await deployment.until(() => site.cluster.isServing)
    const { fence } = await site.cluster.node(site.cluster.up[0]!).tiers!.check(false)
    if (fence.state !== 'fenced') continue
    deployment.world.report({ name: 'wrongly-fenced', where: site.name, text: fence.reason })
  }
}

function audit(
  deployment: OperatorClusters,
  site: TrackedCluster,
  { name, history }: TrackedTopic,
  partition: number,
): Promise<Outcome<void>> {
  return deployment.command('consumer', site, async (client) => {
    const upToMs = deployment.nowMs
    const values = await readPartition(client, name, partition)
    // Ignore the result if the cluster was destroyed meanwhile, because its replacement at the same addresses may have responded.
    if (site.endedMs !== undefined) return
    const missing = history.missing(partition, values, { upToMs, atMs: deployment.nowMs })
    if (missing.length === 0) return
    const where = `${site.name} ${name}-${partition}`
    deployment.world.report({ name: 'record-lost', where, text: describeMissing(missing) })
  }).outcome
}

/** The values from the log start offset to the high watermark, by offset. Throws KafkaError, RequestError. */
async function readPartition(client: Cluster, topic: string, partition: number): Promise<Map<number, string>> {
  const [last] = await findOffsets(client, [{ topic, partition, at: 'end' }])
  const [first] = await findOffsets(client, [{ topic, partition, at: 'beginning' }])
  const { topicId } = client.topic(topic)!
  const { node } = client.leaderOf(topic, partition)!
  const values = new Map<number, string>()
  for (let offset = first!.offset, empty = 0; offset < last!.offset; empty++) {
    const doing = `fetch ${topic}-${partition} at ${offset}`
    if (empty === EMPTY_FETCHES_MAX) throw new KafkaError(ErrorCode.REQUEST_TIMED_OUT, doing)
    const place = { topicId, partition, offset, lastEpoch: -1, leaderEpoch: -1 }
    const session = new FetchSession(client, { node, lane: 'main' })
    const answer = await session.fetch(new Map([[fetchPositionKey(place), place]]), LIMITS)
    const { bytes = new Uint8Array(0), errorCode = 0 } = answer.partitions[0] ?? {}
    throwIfError(errorCode, doing)
    for (const at of batchPositionsIn(bytes)) {
      for (const record of recordsOf(bytes, at)) {
        values.set(record.offset, decoder.decode(record.value ?? undefined))
      }
      offset = nextOffsetAt(bytes, at)
      empty = -1
    }
  }
  return values
}
