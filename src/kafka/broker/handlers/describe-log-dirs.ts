// DescribeLogDirs: the size of each partition on this node (KIP-113), and the disk's total and usable space (KIP-827).

import { DiskError, type Disk } from '#foundation/env/disk.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeLogDirs } from '#foundation/protocol/messages/describe-log-dirs.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'

type Request = RequestOf<typeof describeLogDirs>
type Response = ResponseInputOf<typeof describeLogDirs>
type TopicAnswer = Response['results'][number]['topics'][number]

/** Both values are -1 if the disk cannot report them. */
async function spaceOf(
  disk: Disk,
  path: string,
): Promise<{ readonly totalBytes: number; readonly usableBytes: number }> {
  try {
    return { totalBytes: await disk.sizeBytes(path), usableBytes: await disk.freeBytes(path) }
  } catch (error) {
    if (error instanceof DiskError) return { totalBytes: -1, usableBytes: -1 }
    throw error
  }
}

export class DescribeLogDirsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    "A node has one log directory, so replicas do not move between directories. A partition's data in " +
    'tiered storage is reported in a Chronik-specific tagged field (10000), which other clients ignore.'

  async handle(_context: RequestContext, request: Request): Promise<Response> {
    const { env, config } = this.services
    const logDir = config['log.dirs']
    const space = await spaceOf(env.disk, logDir)
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      results: [{ errorCode: ErrorCode.NONE, logDir, topics: this.#topics(request), ...space }],
    }
  }

  failed(_request: Request, error: ErrorCode): Response {
    return { throttleTimeMs: 0, errorCode: error, results: [] }
  }

  #topics(request: Request): TopicAnswer[] {
    const topics = new Map<string, TopicAnswer['partitions'][number][]>()
    const { tiers } = this.services.controller.image
    for (const { topic, index, log } of this.#requestedPartitions(request)) {
      const tier = tiers.get(log.id)
      topics
        .getOrInsertComputed(topic, () => [])
        .push({
          partitionIndex: index,
          partitionSize: log.bytes,
          offsetLag: Math.max(0, log.highWatermark - log.logEnd.offset),
          isFutureKey: false,
          ...(tier === undefined ? {} : { tier: { start: tier.start, end: tier.end.offset, bytes: tier.bytes } }),
        })
    }
    return [...topics].map(([name, described]) => ({ name, partitions: described }))
  }

  /** The requested partitions that are on this node. Named ones are looked up directly, without a scan. */
  *#requestedPartitions({ topics }: Request): Iterable<Partition> {
    const { partitions } = this.services
    if (topics === null) yield* partitions.all()
    for (const { topic, partitions: indexes } of topics ?? []) {
      for (const index of new Set(indexes)) {
        const partition = partitions.get(topic, index)
        if (partition !== undefined) yield partition
      }
    }
  }
}
