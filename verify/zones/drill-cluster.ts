// A simulated cluster with topics of every replication factor, and the ordinary clients that judge what it still
// serves.

import { Consumer } from '#clients/client/consumer/consumer.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { isRequestFailure } from '#clients/client/client-error.ts'
import type { Env } from '#foundation/env/env.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { SimReassignments } from '#node/server/testing/moves.ts'
import { snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

/** The topic with a replica on every founder. */
export const EVERYWHERE = 'everywhere'
export const STOP_WAIT_MS = 20_000
const MOVING = 'moving'

export interface DrillPartition {
  /** Each topic has one partition. */
  readonly topic: string
  readonly voters: readonly number[]
  readonly acknowledged: string[]
}

export class DrillCluster {
  readonly cluster: SimCluster
  readonly chance: Prng
  readonly partitions: DrillPartition[] = []
  readonly stopWaitMs: number
  readonly env: Env
  readonly #observed: SimReassignments
  readonly #lines: string[] = []
  readonly #reverts = new Map<number, () => void>()
  readonly #directoryIds = new Map<number, string>()
  #sent = 0

  constructor(seed: number) {
    this.chance = new Prng(`zones/assurances/${seed}`)
    this.stopWaitMs = this.chance.pick([0, STOP_WAIT_MS])
    this.cluster = SimCluster.off({
      seed,
      nodes: this.chance.pick([3, 3, 4, 5, 5]),
      config: { 'chronik.stop.wait.ms': String(this.stopWaitMs) },
      bounds: { storage: { journalFileBytes: 1 << 20 } },
      log: (line) => void this.#lines.push(line),
    })
    this.#observed = new SimReassignments(this.cluster)
    this.env = this.cluster.simulation.host('operator').boot()
  }

  /** Afterwards every replica has every record, and each node has a snapshot of its disk that lacks some. */
  async start(): Promise<void> {
    const { cluster } = this
    const { ids } = cluster
    await cluster.boot(...ids)
    for (const id of ids) this.#directoryIds.set(id, this.#observed.metadata.image.brokers.get(String(id))!.directoryId)
    const ring = (from: number, length: number): number[] =>
      Array.from({ length }, (_, at) => ids[(from + at) % ids.length]!)
    const first = this.chance.between(0, ids.length - 1)
    const topics: [string, number[]][] = [
      [EVERYWHERE, ring(first, ids.length)],
      [MOVING, ring(first + 1, 3)],
      ...ids.map((id): [string, number[]] => [`three-${id}`, ring(id, 3)]),
    ]
    // These would hide every other verdict, so most seeds go without them.
    if (this.chance.chance(0.3)) topics.push(['one', ring(first, 1)], ['two', ring(first + 1, 2)])
    for (const [topic, voters] of topics) {
      await cluster.create(topic, { assignments: [voters] })
      this.partitions.push({ topic, voters, acknowledged: [] })
    }
    await this.write(5_000)
    for (const id of ids) this.#reverts.set(id, snapshotDisk(cluster, id))
    await this.write(5_000)
    await cluster.pass(1_500)
  }

  revertDisk(id: number): void {
    this.#reverts.get(id)!()
  }

  /** Only once for each node. */
  replaceDisk(id: number): void {
    this.cluster.kill(id)
    this.cluster.host(id).wipe()
    this.cluster.lostDirectories.set(id, this.#directoryIds.get(id)!)
  }

  /** Starts the nodes. They serve when the cluster lets them, which may be never. */
  begin(ids: readonly number[]): void {
    for (const id of ids) void this.cluster.begin(id)
  }

  /**
   * Adds a node, and starts a move to it that is throttled too much to end. It takes the place of `id` if that is a
   * voter.
   */
  async moveSlowlyOff(id: number): Promise<void> {
    const { cluster } = this
    const added = cluster.ids.length + 1
    if (cluster.up.includes(added)) return
    await cluster.join(added)
    const client = cluster.client(this.env)
    const throttle = { 'chronik.reassignment.max.bytes.per.second': '1' }
    await cluster.settle(alterConfig(client, { type: 'broker', name: '' }, throttle))
    client.close()
    await cluster.writeEach(MOVING, ['x'.repeat(200_000), 'x'.repeat(200_000), 'x'.repeat(200_000)])
    const { voters } = this.partitions.find(({ topic }) => topic === MOVING)!
    await this.#observed.begin(MOVING, [...voters.filter((voter) => voter !== id).slice(0, 2), added])
  }

  /** The lines that the node has logged, and that contain the text. */
  logged(id: number, text: string): string[] {
    return this.#lines.filter((line) => line.includes(`node-${id} `) && line.includes(text))
  }

  /** Sends one record to each partition, and resolves with the topics that acknowledged it in time. */
  async write(withinMs: number, partitions: readonly DrillPartition[] = this.partitions): Promise<Set<string>> {
    const written = new Set<string>()
    const send = async ({ topic, acknowledged }: DrillPartition): Promise<void> => {
      const client = this.cluster.client(this.env, { requestTimeoutMs: 3_000 })
      const producer = new Producer(client, { deliveryTimeoutMs: withinMs, lingerMs: 0, idempotent: false })
      const value = `record ${this.#sent++}`
      try {
        await producer.send({ topic, partition: 0, key: null, value: Buffer.from(value) })
        acknowledged.push(value)
        written.add(topic)
      } catch (error) {
        if (!(error instanceof ProduceError)) throw error
      } finally {
        producer.abort()
        client.close()
      }
    }
    await this.cluster.settle(Promise.all(partitions.map(send)), withinMs + 30_000)
    return written
  }

  /** Resolves with those of the partition's `values` that a new consumer does not get in time. */
  async findMissing({ topic }: DrillPartition, values: readonly string[], withinMs: number): Promise<string[]> {
    const missing = new Set(values)
    const client = this.cluster.client(this.env, { requestTimeoutMs: 3_000 })
    const consumer = new Consumer(client)
    consumer.assign([{ topic, partition: 0, from: 'beginning' }])
    const untilMs = this.cluster.simulation.nowMs + withinMs
    const read = async (): Promise<void> => {
      while (missing.size > 0 && this.cluster.simulation.nowMs < untilMs) {
        for (const { value } of await consumer.poll(500)) missing.delete(Buffer.from(value ?? []).toString())
      }
    }
    try {
      await this.cluster.settle(read(), withinMs + 30_000)
    } catch (error) {
      if (!isRequestFailure(error)) throw error
    } finally {
      consumer.close()
      client.close()
    }
    return [...missing]
  }
}
