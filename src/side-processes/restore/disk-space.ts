// Compares the logs that a restore writes with the target's disks. The placement of their replicas is not known yet. A
// node can't use all of its free space for logs: it keeps a reserve free, and needs space for its journal.

import { describeMachines } from '#clients/client/admin/machines.ts'
import { throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { describeLogDirs } from '#foundation/protocol/messages/describe-log-dirs.ts'
import { STORE_DEFAULTS } from '#log/storage/options.ts'
import { bytesSetAsideForJournal, RESERVE_SHARE_MAX } from '#log/storage/directory/space.ts'
import type { TopicToRestore } from './chosen-topics.ts'

export interface TargetDisk {
  /** The first of the nodes that share the disk. */
  readonly nodeId: number
  /** The space above the disk reserve, plus what earlier runs have written. Infinity if the node does not know it. */
  readonly availableBytes: number
}

export interface PlannedLog {
  readonly bytes: number
  readonly replicas: number
}

/** Returns the disks that can get replicas, smallest first. Throws KafkaError, RequestError. */
export async function describeTargetDisks(cluster: Cluster, begun: readonly TopicToRestore[]): Promise<TargetDisk[]> {
  const machines = await describeMachines(cluster)
  const topics = begun.map(({ name, partitions: length }) => ({
    topic: name,
    partitions: Array.from({ length }, (_, i) => i),
  }))
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const disks = new Map<string | number, { nodeId: number; availableBytes: number }>()
    for (const node of (await cluster.refresh([])).nodes) {
      const machine = machines.get(node.id)
      if (machine?.isDraining === true) continue
      const connection = await cluster.connectionTo(node)
      const { errorCode, results } = await connection.request(describeLogDirs, () => ({ topics }))
      throwIfError(errorCode, `disk space of node ${node.id}`)
      const { usableBytes = -1, totalBytes = -1, topics: stored = [] } = results[0] ?? {}
      const availableBytes = usableBytes < 0 ? Infinity : bytesForRecords({ usableBytes, totalBytes })
      const disk = disks.getOrInsertComputed(machine?.name ?? node.id, () => ({ nodeId: node.id, availableBytes }))
      for (const { partitionSize } of stored.flatMap(({ partitions }) => partitions))
        disk.availableBytes += partitionSize
    }
    return [...disks.values()].sort((a, b) => a.availableBytes - b.availableBytes || a.nodeId - b.nodeId)
  })
}

/**
 * An upper bound on the log bytes that a node with default settings accepts. The size of its journal is unknown, so the
 * disk's used space stands in for it.
 */
export function bytesForRecords({
  usableBytes,
  totalBytes,
}: {
  readonly usableBytes: number
  readonly totalBytes: number
}): number {
  const reserveBytes = Math.min(STORE_DEFAULTS.freeBytesMin, Math.floor(totalBytes * RESERVE_SHARE_MAX))
  // A node on a disk that is smaller than a default journal file must have other settings.
  const hasDefaultJournal = totalBytes > STORE_DEFAULTS.journalFileBytes
  const journalBytes = hasDefaultJournal
    ? bytesSetAsideForJournal(totalBytes - usableBytes, reserveBytes, STORE_DEFAULTS)
    : 0
  return Math.max(0, usableBytes - reserveBytes - journalBytes)
}

/** Estimates the bytes on the fullest of `disks` disks, if the replicas are spread evenly. */
export function bytesOnFullestDisk(logs: readonly PlannedLog[], disks: number): number {
  let [even, excess] = [0, 0]
  for (const { bytes, replicas } of logs) {
    const share = Math.min(1, replicas / disks)
    even += bytes * share
    excess = Math.max(excess, bytes * (1 - share))
  }
  return Math.ceil(even + excess)
}

/** Describes why no placement fits, if that is certain. `disks` must be sorted, smallest first. */
export function findDiskShortage(logs: readonly PlannedLog[], disks: readonly TargetDisk[]): string | undefined {
  for (let count = 1; count <= disks.length; count++) {
    const smallest = disks.slice(0, count)
    // The other disks can take only one replica of each log.
    const forced = ({ replicas }: PlannedLog): number =>
      Math.max(0, Math.min(replicas, disks.length) - (disks.length - count))
    const neededBytes = logs.reduce((sum, log) => sum + log.bytes * forced(log), 0)
    const availableBytes = smallest.reduce((sum, disk) => sum + disk.availableBytes, 0)
    const nodes = `${count === 1 ? 'node' : 'nodes'} ${smallest.map(({ nodeId }) => nodeId).join(', ')}`
    const text = (what: string, needed: number, available: number): string =>
      `${what} needs ${megabytes(needed)} of disk space on ${nodes}, but ${megabytes(available)} are available above the disk reserve`
    if (neededBytes > availableBytes) return text('the restore', neededBytes, availableBytes)
    const largestBytes = smallest.at(-1)!.availableBytes
    const tooLarge = logs.find((log) => forced(log) > 0 && log.bytes > largestBytes)
    if (tooLarge !== undefined) return text('a single replica', tooLarge.bytes, largestBytes)
  }
  return undefined
}

const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(1)} MB`
