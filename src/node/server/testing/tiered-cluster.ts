// Test support: simulated clusters that have a tiered topic `t` and share one bucket, including clones of a cluster.

import assert from 'node:assert/strict'
import { fetchValues, produce } from '#kafka/broker/testing/requests.ts'
import { SIM_EPOCH_MS } from '#foundation/env/sim/sim-clock.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { SIM_S3_CONFIGS, SimS3 } from '#foundation/objects/testing/sim-s3.ts'
import { deleteTopics } from '#foundation/protocol/messages/delete-topics.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { COPY_DETECTION_FILE } from '#kafka/tiering/fence/directory-copy-detector.ts'
import type { TierCheckPage } from '#kafka/tiering/tier-admin.ts'
import { TIER_INTERVALS } from '#kafka/tiering/tier-intervals.ts'
import { TIER_LIMITS } from '#kafka/tiering/tier-limits.ts'
import { SimCluster } from './sim-cluster.ts'

/** Shortened tiering intervals. With these, the bucket lease is renewed every 500 ms. */
const PACE = { ...TIER_INTERVALS, lookMs: 200, restMs: 500, outageMs: 1000, deletionMs: 2000, cleanMs: 1000 }
/** Long enough for all pending uploads, local deletions and remote deletions to finish. */
export const TIERING_SETTLE_MS = 6000
const VALUE = Buffer.alloc(3000, 'x')

export class TieredStorageSimulation {
  readonly lines: string[] = []
  readonly simulation: Simulation
  readonly s3: SimS3

  /** `lines` stays empty in a simulation that is passed in. */
  constructor(simulation?: Simulation) {
    this.simulation = simulation ?? new Simulation(1, { log: (line) => void this.lines.push(line) })
    this.s3 = new SimS3(this.simulation)
  }

  /** Creates a cluster without starting any node. */
  cluster(
    hostPrefix: string,
    nodes: number,
    brokerConfigs: Readonly<Record<string, string>> = {},
    limits = TIER_LIMITS,
  ): TieredCluster {
    const config = { ...SIM_S3_CONFIGS, 'log.retention.check.interval.ms': '200', ...brokerConfigs }
    const { simulation } = this
    const bounds = { tiering: { pace: PACE, limits }, storage: { directBytesMin: 1 } }
    return new TieredCluster(SimCluster.off({ simulation, hostPrefix, nodes, config, bounds }))
  }

  /** The keys in the bucket, excluding the lease markers. */
  get objects(): string[] {
    return [...this.s3.server.objects.keys()].filter((key) => key.includes('/topics/')).toSorted()
  }
}

export class TieredCluster {
  readonly sim: SimCluster

  constructor(sim: SimCluster) {
    this.sim = sim
  }

  boot(): Promise<void> {
    return this.sim.boot(...this.sim.ids)
  }

  kill(): void {
    for (const id of this.sim.up) this.sim.kill(id)
  }

  /** Starts the cluster and tiers records 0 to `records` - 1, one per segment. */
  async begin(records: number, configs: Readonly<Record<string, string>> = {}): Promise<this> {
    await this.boot()
    await this.sim.create('t', {
      configs: {
        'remote.storage.enable': 'true',
        'segment.bytes': '4096',
        'retention.ms': '-1',
        'local.retention.ms': '100',
        ...configs,
      },
    })
    await this.write(records)
    return this
  }

  /** Produces records and waits for tiering to settle. `aheadMs` shifts their timestamps into the future. */
  async write(records: number, aheadMs = 0): Promise<void> {
    const client = await this.#leader()
    for (let i = 0; i < records; i++) {
      const timestampMs = Math.floor(SIM_EPOCH_MS + this.sim.simulation.nowMs + aheadMs)
      const batch = buildBatch([{ key: null, value: VALUE, timestampMs }])
      assert.equal((await this.sim.settle(produce(client, 't', batch))).errorCode, 0)
    }
    client.close()
    await this.sim.pass(TIERING_SETTLE_MS)
  }

  /** How many records a consumer gets from the beginning. */
  async readable(): Promise<number> {
    const client = await this.#leader()
    let count = 0
    for (;;) {
      const { length } = await this.sim.settle(fetchValues(client, 't', count, { maxWaitMs: 500 }))
      if (length === 0) break
      count += length
    }
    client.close()
    return count
  }

  async deleteTopic(): Promise<void> {
    const client = await this.sim.connect(1)
    await this.sim.settle(client.send(deleteTopics, 5, { topicNames: ['t'], timeoutMs: 1000 }))
    client.close()
    await this.sim.pass(TIERING_SETTLE_MS)
  }

  check(remove = false): Promise<TierCheckPage> {
    return this.sim.settle(this.sim.node(1).tiers!.check(remove))
  }

  get fenced(): unknown[] {
    return this.metric('chronik_remote_fenced')
  }

  /** The metric's value on each running node. */
  metric(wanted: string): unknown[] {
    return this.sim.up.map((id) => {
      const families = this.sim.node(id).metrics.families()
      const family = families.find(({ name }) => name === wanted)
      return [...family!.series()][0]?.value
    })
  }

  /** The first offset on node 1's disk. */
  get localStart(): number {
    return this.localStartOn(1)
  }

  /** Returns Infinity if no segment is left. */
  localStartOn(id: number): number {
    const files = this.sim.host(id).files.files()
    const first = files.find(({ path }) => /\/t-0[^/]*\/\d+\.log$/.test(path))
    return first === undefined ? Infinity : Number(/(\d+)\.log$/.exec(first.path)![1])
  }

  /**
   * Copies the disks of `original` to the nodes `ids`. A `snapshot` imitates a block-level copy, which nodes cannot
   * detect.
   */
  copyFrom(original: TieredCluster, how: 'files' | 'snapshot', ids = this.sim.ids): this {
    for (const id of ids) {
      const { files } = this.sim.host(id)
      const contents = original.sim
        .host(id)
        .files.files()
        .map(({ path, file }) => {
          const bytes = new Uint8Array(file.bytes)
          file.read(bytes, 0)
          return { path, bytes }
        })
      files.clear()
      files.makeDirectory('/data/logs')
      for (const { path, bytes } of contents) {
        if (how === 'snapshot' && path.endsWith(COPY_DETECTION_FILE)) continue
        files.makeDirectory(path.slice(0, path.lastIndexOf('/')))
        const file = files.createFile(path, 'copy')
        file.write(bytes, 0)
        files.grew(file, bytes.length)
      }
    }
    return this
  }

  async #leader() {
    await this.sim.until('t is led', () => this.sim.leaderOf('t') !== undefined)
    return this.sim.connect(this.sim.leaderOf('t')!)
  }
}
