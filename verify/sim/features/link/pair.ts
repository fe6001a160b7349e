// The two clusters of one seed of the link simulation, the processes between them, and the findings.

import { ClientError, KafkaError, RequestError } from '../../../../src/client/client-error.ts'
import type { Cluster, TopicInfo } from '../../../../src/client/cluster.ts'
import type { Prng } from '../../../../src/env/sim/prng.ts'
import type { SimHost } from '../../../../src/env/sim/sim-host.ts'
import type { Simulation } from '../../../../src/env/sim/simulation.ts'
import { LinkRun } from '../../../../src/link/link-run.ts'
import { LinkError, type PromoteOptions } from '../../../../src/link/link-types.ts'
import { ZERO_UUID } from '../../../../src/protocol/schema.ts'
import { linkOptions } from '../../../../src/server/testing/linked.ts'
import { SimCluster } from '../../../../src/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '../../../../src/server/testing/transaction-script.ts'
import { type Problem, type ProblemName, textOf } from '../../world/problems.ts'
import type { LinkFault, LinkPlan } from './plan.ts'

const CLIENT = { requestTimeoutMs: 3_000 }
const SUPERVISE_MS = 100
/** Segments are written at once, so that compaction finds them sealed. */
const BOUNDS = { storage: { directBytesMin: 1 } }
const CONFIG = {
  ...SMALL_INTERNAL_TOPICS,
  'log.segment.bytes': '4096',
  'log.cleaner.backoff.ms': '1000',
  'log.cleaner.min.cleanable.ratio': '0.1',
  'log.retention.check.interval.ms': '1000',
}

/** A message for the operator, where any other error is a defect. */
export const isExpected = (error: unknown): boolean =>
  [KafkaError, RequestError, ClientError, LinkError].some((type) => error instanceof type)

export class LinkWorld {
  readonly simulation: Simulation
  readonly plan: LinkPlan
  readonly chance: Prng
  readonly source: SimCluster
  readonly destination: SimCluster
  readonly from: Cluster
  readonly to: Cluster
  readonly problems: Problem[] = []
  readonly story: string[] = []
  readonly coverage = {
    'links killed': 0,
    'promotions killed': 0,
    'promotions refused': 0,
    'promotions resumed': 0,

    'transactions aborted by failover': 0,
    'offsets missed': 0,
    'partitions stopped': 0,
    'records compared': 0,
    'offsets compacted': 0,
  }
  starts = 0
  processes = 0
  acknowledged = 0
  #links: SimHost[] = []
  #linkDueMs = Infinity
  readonly #restartAtMs = new Map<SimHost, number>()

  constructor(simulation: Simulation, plan: LinkPlan) {
    this.simulation = simulation
    this.plan = plan
    this.chance = simulation.chance.split('link')
    this.source = SimCluster.off({
      simulation,
      hostPrefix: 'source',
      nodes: plan.sourceNodes,
      config: CONFIG,
      bounds: BOUNDS,
    })
    this.destination = SimCluster.off({
      simulation,
      hostPrefix: 'destination',
      nodes: plan.destinationNodes,
      config: CONFIG,
      bounds: BOUNDS,
    })
    const env = simulation.host('program').boot()
    this.from = this.source.client(env, CLIENT)
    this.to = this.destination.client(env, CLIENT)
  }

  note(text: string): void {
    this.simulation.trace(text)
    this.story.push(`${this.simulation.nowMs.toFixed(0)} ms: ${text}`)
  }

  report(name: ProblemName, where: string, text: string): void {
    this.note(`FOUND ${name}: ${where}`)
    this.problems.push({ name, where, text })
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.simulation.after(ms, resolve))
  }

  /** Starts, and from then on restarts, the nodes and the link. */
  supervise(): void {
    const { nowMs } = this.simulation
    for (const cluster of [this.source, this.destination]) {
      for (const id of cluster.ids) {
        const host = cluster.host(id)
        for (const text of host.fatals.splice(0)) this.report('node-failed', host.name, text)
        if (host.alive || nowMs < (this.#restartAtMs.get(host) ?? 0)) continue
        this.starts += 1
        cluster.begin(id).catch((error: unknown) => this.report('node-failed', host.name, textOf(error)))
      }
    }
    if (this.#links.length === 0 && nowMs >= this.#linkDueMs) this.#startLink()
    this.simulation.after(SUPERVISE_MS, () => this.supervise())
  }

  async untilServing(): Promise<void> {
    while ([this.source, this.destination].some(({ up, ids }) => up.length < ids.length)) await this.sleep(SUPERVISE_MS)
  }

  crash(cluster: SimCluster, downMs: number): void {
    const id = this.chance.pick(cluster.ids)
    if (this.chance.chance(0.5)) cluster.host(id).powerCut()
    cluster.kill(id)
    this.#restartAtMs.set(cluster.host(id), this.simulation.nowMs + downMs)
  }

  /** Kills every link, and starts one after this time. */
  restartLink(afterMs: number): void {
    this.coverage['links killed'] += this.#links.length
    for (const host of this.#links.splice(0)) host.kill()
    this.#linkDueMs = this.simulation.nowMs + afterMs
  }

  async inject({ name, atMs, forMs }: LinkFault): Promise<void> {
    await this.sleep(atMs)
    this.note(`${name} for ${forMs} ms`)
    const cluster = name.endsWith('source') ? this.source : this.destination
    if (name === 'kill-link') this.restartLink(forMs)
    else if (name === 'second-link') this.#startLink()
    else if (name === 'freeze-link') await this.#freezeLink(forMs)
    else if (name.startsWith('crash')) this.crash(cluster, forMs)
    else await this.#isolate(cluster, forMs)
  }

  /** A new process. `strike` is called while its `step`th request to the destination is in flight. */
  process(step: number, strike: () => void): PromoteOptions & { readonly host: SimHost } {
    const host = this.simulation.host(`link-${++this.processes}`)
    const env = host.boot()
    const [source, destination] = [this.source.client(env, CLIENT), this.destination.client(env, CLIENT)]
    if (!this.plan.hasTopicIds) hideTopicIds(source)
    const connectionTo = destination.connectionTo.bind(destination)
    let requests = 0
    destination.connectionTo = (...args) => {
      if (++requests === step) env.timers.after(this.chance.below(4), strike)
      return connectionTo(...args)
    }
    return { ...linkOptions(env, source, destination), host }
  }

  #startLink(): void {
    const step = this.chance.chance(0.4) ? this.chance.between(1, 30) : Infinity
    const options = this.process(step, () => this.restartLink(0))
    this.#links.push(options.host)
    new LinkRun({ ...options, bytesPerSecondMax: this.plan.bytesPerSecondMax })
      .run()
      .catch((error: unknown) => this.report('client-failed', 'the link', textOf(error)))
  }

  /** Another link takes over, and the frozen one wakes up with its old generation. */
  async #freezeLink(forMs: number): Promise<void> {
    const frozen = this.#links.pop()
    frozen?.pause()
    await this.sleep(forMs)
    frozen?.resume()
    if (frozen !== undefined) this.#links.push(frozen)
  }

  /** Clients still reach the node, which does not know that it was replaced. */
  async #isolate(cluster: SimCluster, forMs: number): Promise<void> {
    const { network } = this.simulation
    const names = cluster.ids.map((id) => cluster.host(id).name)
    const one = this.chance.pick(names)
    const pairs = names
      .filter((name) => name !== one)
      .flatMap(
        (name) =>
          [
            [one, name],
            [name, one],
          ] as const,
      )
    for (const [a, b] of pairs) network.block(a, b)
    await this.sleep(forMs)
    for (const [a, b] of pairs) network.unblock(a, b)
  }
}

function hideTopicIds(client: Cluster): void {
  const hidden = (info: TopicInfo): TopicInfo => ({ ...info, topicId: ZERO_UUID })
  const [topic, refresh] = [client.topic.bind(client), client.refresh.bind(client)]
  client.topic = (name) => {
    const info = topic(name)
    return info && hidden(info)
  }
  client.refresh = async (...args) => {
    const info = await refresh(...args)
    return { ...info, topics: info.topics.map(hidden) }
  }
}
