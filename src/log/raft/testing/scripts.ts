// Scripted schedules for cases that random schedules reach too rarely. Each passes with the correct core, and ends in a
// violation with a variant that omits one rule.

import type { Cluster } from './cluster.ts'
import type { TestNode } from './test-node.ts'

export function tickUntilLeader(cluster: Cluster, id: number, except: readonly number[] = []): void {
  for (let tries = 0; tries < 10 && cluster.core(id).role !== 'leader'; tries++) {
    cluster.tick(id)
    cluster.settle({ except })
  }
  if (cluster.core(id).role !== 'leader') throw new Error(`${id} is not elected`)
}

/** Elects the node, then drops all in-flight messages so that no other node learns of the new leader. */
export function electLeaderAndDropMessages(cluster: Cluster, id: number): void {
  for (let tries = 0; tries < 10 && cluster.core(id).role !== 'leader'; tries++) {
    cluster.tick(id)
    for (let i = 0; i < 100 && cluster.core(id).role !== 'leader'; i++) {
      for (const node of cluster.nodes) cluster.sync(node.id)
      const [next] = cluster.network.inFlight
      if (next === undefined) break
      cluster.deliver(next)
    }
  }
  if (cluster.core(id).role !== 'leader') throw new Error(`${id} is not elected`)
  cluster.network.inFlight = []
  cluster.sync(id)
}

/** Makes node 1 the leader of epoch 1, with the epoch start committed on all nodes. */
export function electFirstNode(cluster: Cluster): Cluster {
  cluster.connectAll()
  cluster.elect(1)
  cluster.settle()
  return cluster
}

/** Crashes a node and notifies the others immediately. */
export function crashAndNotifyPeers(cluster: Cluster, id: number): void {
  cluster.crash(id)
  for (const node of cluster.nodes) if (node.id !== id) cluster.tell(node.id, id)
}

export function deliverAll(cluster: Cluster, wanted: Parameters<Cluster['inFlight']>[0]): void {
  for (const envelope of cluster.inFlight(wanted)) cluster.deliver(envelope)
}

/**
 * Two candidates of the same term ask one voter for its vote, and the voter restarts between the requests (law R2,
 * thesis 3.8).
 */
export function runVoterRestartScenario(cluster: Cluster): void {
  cluster.connectAll()
  cluster.tick(1)
  cluster.tick(2)
  deliverAll(cluster, { kind: 'pre-vote' })
  deliverAll(cluster, { kind: 'pre-vote-reply' })
  cluster.sync(1)
  cluster.sync(2)
  deliverAll(cluster, { from: 1, to: 3, kind: 'vote' })
  cluster.sync(3)
  deliverAll(cluster, { from: 3, to: 1, kind: 'vote-grant' })
  cluster.crash(3)
  cluster.start(3)
  cluster.connect(2, 3)
  deliverAll(cluster, { from: 2, to: 3, kind: 'vote' })
  cluster.sync(3)
  deliverAll(cluster, { from: 3, to: 2 })
}

/** Thesis figure 3.7: an entry of an old epoch is not committed merely because a majority holds it. */
export function runThesisFigure37Scenario(cluster: Cluster): void {
  electFirstNode(cluster)
  for (const away of [3, 4, 5]) for (const id of [1, 2]) cluster.cut(id, away)
  cluster.append(1)
  cluster.settle()
  crashAndNotifyPeers(cluster, 1)
  electLeaderAndDropMessages(cluster, 5)
  crashAndNotifyPeers(cluster, 5)
  cluster.start(1)
  for (const id of [2, 3, 4]) cluster.connect(1, id)
  electLeaderAndDropMessages(cluster, 1)
  // Deliver the entry of epoch 1 to node 3, but withhold the start of epoch 3.
  cluster.sync(1)
  for (let turns = 0; turns < 4; turns++) {
    cluster.pump(1, { messages: 1 })
    for (const envelope of cluster.inFlight({ from: 1 })) {
      const { to, message } = envelope
      const starts = message.kind === 'append' && message.starts.length > 0 && to === 3
      if (to !== 4 && !(starts && cluster.node(3).accepted.end.offset > 0)) cluster.deliver(envelope)
    }
    cluster.sync(2)
    cluster.sync(3)
    deliverAll(cluster, { to: 1 })
  }
  crashAndNotifyPeers(cluster, 1)
  cluster.isolate(2)
  cluster.network.inFlight = []
  cluster.start(5)
  for (const id of [3, 4]) cluster.connect(5, id)
  tickUntilLeader(cluster, 5, [1, 2])
}

/**
 * A follower syncs an entry and a vote for a new candidate together. Acknowledging the entry to the old leader could
 * then lose it (law R2).
 */
export function runLateAckScenario(cluster: Cluster): void {
  electFirstNode(cluster)
  cluster.cut(1, 3)
  cluster.append(1)
  cluster.sync(1)
  cluster.cut(1, 2)
  cluster.connect(1, 2)
  for (let turns = 0; turns < 2; turns++) {
    // Node 2 accepts the entry without syncing it, and is probed again.
    cluster.pump(1)
    deliverAll(cluster, { from: 1, to: 2 })
    deliverAll(cluster, { from: 2, to: 1 })
    cluster.cut(1, 2)
    cluster.connect(1, 2)
  }
  cluster.tick(3)
  deliverAll(cluster, { from: 3, to: 2 })
  deliverAll(cluster, { from: 2, to: 3 })
  cluster.sync(3)
  deliverAll(cluster, { from: 3, to: 2 })
  cluster.sync(2)
  deliverAll(cluster, { from: 2, to: 1 })
  deliverAll(cluster, { from: 2, to: 3 })
}

/** Node 4 votes in epoch 2, loses its state, and rejoins while the candidate is still collecting votes (law R5). */
export function runForgottenVoteScenario(cluster: Cluster): void {
  electFirstNode(cluster)
  const { nowMs } = cluster
  cluster.step(cluster.node(1), { kind: 'transfer', to: cluster.node(5).id, nowMs })
  deliverAll(cluster, { to: 5, kind: 'timeout-now' })
  cluster.sync(5)
  deliverAll(cluster, { from: 5, to: 4, kind: 'vote' })
  cluster.sync(4)
  deliverAll(cluster, { from: 4, to: 5, kind: 'vote-grant' })
  cluster.crash(4)
  cluster.damage(4)
  cluster.start(4)
  for (const id of [1, 2, 3]) cluster.connect(4, id)
  cluster.settle({ except: [5] })
  cluster.tick(1)
  cluster.cut(1, 3)
  cluster.append(1)
  cluster.settle({ except: [5] })
  deliverAll(cluster, { from: 5, to: 3, kind: 'vote' })
  cluster.sync(3)
  deliverAll(cluster, { from: 3, to: 5 })
}

/**
 * Law R5: node 2 forgets that it was a candidate in epoch 2 and campaigns again, while a request from its first
 * candidacy is still in flight.
 */
export function runForgottenCandidacyScenario(cluster: Cluster): void {
  electFirstNode(cluster)
  const [first, second, third] = cluster.nodes as [TestNode, TestNode, TestNode]
  const campaign = (): void => {
    const message = { kind: 'timeout-now', term: first.raft.term } as const
    cluster.step(second, { kind: 'message', from: first.id, message, nowMs: cluster.nowMs })
    cluster.sync(2)
  }
  cluster.cut(1, 3)
  cluster.append(1)
  cluster.sync(1)
  cluster.pump(1)
  deliverAll(cluster, { to: 2 })
  campaign()
  const [old] = cluster.inFlight({ from: 2, kind: 'vote' })
  cluster.network.inFlight = []
  crashAndNotifyPeers(cluster, 2)
  cluster.damage(2)
  cluster.start(2)
  cluster.connect(1, 2)
  cluster.connect(1, 3)
  // Let node 2 recover without sending it the batch. The leader commits the batch with node 3 afterwards.
  for (let turns = 0; turns < 8; turns++) {
    cluster.pump(1, { messages: 1, batches: 0 })
    for (const envelope of cluster.network.inFlight.slice()) cluster.deliver(envelope)
    for (const { id } of cluster.nodes) cluster.sync(id)
  }
  if (second.raft.suspect) throw new Error('node 2 is not whole')
  cluster.cut(1, 2)
  cluster.settle({ except: [2] })
  cluster.connect(2, 3)
  campaign()
  deliverAll(cluster, { from: 2, to: 3, kind: 'vote' })
  const { message, from } = old!
  cluster.step(third, { kind: 'message', from, message, nowMs: cluster.nowMs })
  cluster.sync(3)
  deliverAll(cluster, { from: 3, to: 2 })
}
