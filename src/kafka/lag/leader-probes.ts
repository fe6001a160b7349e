// Sends probes (`probe-rpc.ts`) to the partitions' leaders, in batches, and serves those of other nodes.

import type { NodeId } from '#foundation/base/brand.ts'
import { logIdOf, type TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { RpcResponseOf } from '#log/peers/define-rpc.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import type { BacklogReader } from './backlog-reader.ts'
import type { PartitionActivity } from './partition-activity.ts'
import { type ProbedBacklog, LAG_PROBE_RPC, type Probe, type ThrottledReader } from './probe-rpc.ts'

const RESPONSE_MS_MAX = 800
const PROBES_PER_CALL = 1_000

export type ProbeFailure = 'offline' | 'no-response'

export interface PendingProbe {
  readonly topic: TopicImage
  readonly probe: Probe
  result: ProbedBacklog | ProbeFailure
  leaderEpoch: number
  /** The consumers of the topic that the leader throttles at present. */
  throttled: readonly ThrottledReader[] | undefined
}

export interface LeaderProbesOptions {
  readonly host: Pick<ReplicatedLogHost, 'nodeId' | 'isUp' | 'leaderOf'>
  readonly controller: Pick<MetadataView, 'image'>
  readonly calls?: RpcTransport | undefined
  readonly reader: BacklogReader
  readonly activity: PartitionActivity
  readonly throttledClients: () => readonly ThrottledReader[]
}

type Response = RpcResponseOf<typeof LAG_PROBE_RPC>

export class LeaderProbes {
  readonly #options: LeaderProbesOptions
  /** The sum of each topic's leader epochs at the last call of `activeTopicIds`. */
  #epochSums = new Map<string, number>()

  constructor(options: LeaderProbesOptions) {
    this.#options = options
    LAG_PROBE_RPC.serve(options.calls, (probes) => this.#respond(probes))
  }

  /** Sets each probe's result. Nodes that fail are added to `failed`, and those in it are not asked. */
  async send(pending: readonly PendingProbe[], failed: Map<NodeId, ProbeFailure>): Promise<void> {
    const { host } = this.#options
    const byLeader = new Map<NodeId, PendingProbe[]>()
    for (const entry of pending) {
      const leader = host.leaderOf(logIdOf(entry.topic, entry.probe.partition))
      entry.leaderEpoch = leader?.epoch ?? -1
      if (leader === undefined || !host.isUp(leader.nodeId)) entry.result = 'offline'
      else byLeader.getOrInsertComputed(leader.nodeId, () => []).push(entry)
    }
    const sent = Array.from(byLeader, async ([leader, entries]) => {
      for (let first = 0; first < entries.length; first += PROBES_PER_CALL) {
        const batch = entries.slice(first, first + PROBES_PER_CALL)
        const response =
          failed.get(leader) ??
          (await this.#ask(
            leader,
            batch.map(({ probe }) => probe),
          ))
        if (typeof response === 'string') {
          failed.set(leader, response)
          for (const entry of batch) entry.result = response
          continue
        }
        const throttled = Map.groupBy(response.throttledReaders ?? [], ({ topicId }) => topicId)
        batch.forEach((entry, index) => {
          entry.result = response.backlogs[index] ?? 'no-response'
          entry.throttled = throttled.get(entry.probe.topicId)
        })
      }
    })
    await Promise.all(sent)
  }

  /** The ids of the topics that have had appends lately, or may have: a leader is new, missing or did not tell. */
  async activeTopicIds(): Promise<ReadonlySet<string>> {
    const { controller, host } = this.#options
    const nodes = [...controller.image.brokers.values()].filter(({ nodeId }) => host.isUp(nodeId))
    const responses = await Promise.all(nodes.map(({ nodeId }) => this.#ask(nodeId, [])))
    const active = new Set(responses.flatMap((response) => (typeof response === 'string' ? [] : response.activeTopics)))
    const responded = new Set(
      nodes.filter((_, index) => typeof responses[index] !== 'string').map(({ nodeId }) => nodeId),
    )
    const epochSums = new Map<string, number>()
    for (const topic of controller.image.topics.values()) {
      let epochSum = 0
      for (const { index } of topic.partitions) {
        const leader = host.leaderOf(logIdOf(topic, index))
        if (leader === undefined || !responded.has(leader.nodeId)) active.add(topic.id)
        else epochSum += leader.epoch
      }
      if (epochSum !== this.#epochSums.get(topic.id)) active.add(topic.id)
      epochSums.set(topic.id, epochSum)
    }
    this.#epochSums = epochSums
    return active
  }

  async #ask(node: NodeId, probes: readonly Probe[]): Promise<Response | ProbeFailure> {
    const { host, calls } = this.#options
    if (node === host.nodeId) return this.#respond(probes)
    if (calls === undefined) return 'no-response'
    return (await LAG_PROBE_RPC.tryCall(calls, node, probes, RESPONSE_MS_MAX)) ?? 'no-response'
  }

  async #respond(probes: readonly Probe[]): Promise<Response> {
    const { reader, activity, throttledClients } = this.#options
    if (probes.length === 0) return { backlogs: [], throttled: [], activeTopics: activity.activeTopicIds() }
    const topicIds = new Set(probes.map(({ topicId }) => topicId))
    const throttledReaders = throttledClients().filter(({ topicId }) => topicIds.has(topicId))
    return { backlogs: await reader.read(probes), throttled: [], throttledReaders, activeTopics: [] }
  }
}
