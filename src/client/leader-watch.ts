// Looks whether somebody else leads by now while a node owes an answer: one that is frozen or cut off says nothing, and its
// connection may stand for as long as its requests may take.

import { SILENT_MS, type Cluster, type NodeInfo } from './cluster.ts'
import type { TopicPartition } from './partition-offsets.ts'

/**
 * Calls `moved` for each of the partitions that turns out to have a newer leader on another node; `waiting` says which of them still
 * wait. The function that it returns ends that.
 */
export function watchLeaders<Waiting extends TopicPartition>(
  cluster: Cluster,
  node: NodeInfo,
  {
    waiting,
    moved,
    answerMs = 0,
  }: {
    readonly waiting: () => Iterable<Waiting>
    readonly moved: (one: Waiting) => void
    /** How long the node may take in good order. */
    readonly answerMs?: number
  },
): () => void {
  const epochOf = ({ topic, partition }: TopicPartition): number => cluster.leaderOf(topic, partition)?.epoch ?? -1
  const epochs = new Map([...waiting()].map((one) => [one, epochOf(one)]))
  let over = false
  let timer = cluster.env.timers.after(answerMs + SILENT_MS, look)
  function look(): void {
    // On a slow network the metadata would compete with the very response that is awaited.
    if (cluster.isReceivingFrom(node)) return decide()
    const topics = new Set([...waiting()].map(({ topic }) => topic))
    cluster.refresh([...topics]).then(decide, decide)
  }
  function decide(): void {
    if (over) return
    for (const one of [...waiting()]) {
      const leader = cluster.leaderOf(one.topic, one.partition)
      if (leader === undefined || leader.node.id === node.id) continue
      if (leader.epoch > (epochs.get(one) ?? -1)) moved(one)
    }
    if (!over) timer = cluster.env.timers.after(SILENT_MS / 2, look)
  }
  return () => {
    over = true
    timer.cancel()
  }
}
