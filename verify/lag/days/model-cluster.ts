// The real lag monitor, with its probes, stored offsets, saved progress and metrics, on top of modelled logs and
// groups. A restart keeps only what a node would find on its disk, and compaction has left the least that it can.

import assert from 'node:assert/strict'
import { asNodeId } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { CommittedOffsets } from '#kafka/groups/committed-offsets.ts'
import type { CoordinatedGroup } from '#kafka/groups/group-coordinator.ts'
import type { OffsetRecord } from '#kafka/groups/group-records.ts'
import { type ProgressRecord, SavedProgress, type ProgressPartition } from '#kafka/groups/progress-records.ts'
import { BacklogReader } from '#kafka/lag/backlog-reader.ts'
import { declareLagMetrics } from '#kafka/lag/lag-metrics.ts'
import { LagMonitor, type LagMonitorOptions } from '#kafka/lag/lag-monitor.ts'
import { LeaderProbes, type LeaderProbesOptions } from '#kafka/lag/leader-probes.ts'
import { PartitionActivity } from '#kafka/lag/partition-activity.ts'
import { decodeSavedGroup } from '#kafka/lag/saved-progress.ts'
import type { Application } from './application.ts'
import type { ClusterEvent } from './plan.ts'

const NODE = asNodeId(1)
const MEMORY_BYTES = 1 << 24

type Series = Iterable<{ readonly labels: readonly string[]; readonly value: number } | undefined>

export class ModelCluster {
  readonly time = new FakeClock({ microtasks: 30 })
  readonly applications: Application[] = []
  readonly topics = new Map<string, unknown>()
  offsets = new CommittedOffsets()
  activity!: PartitionActivity
  /** Undefined while the groups have no coordinator. */
  monitor: LagMonitor | undefined
  readonly log = new FakeLogger()
  readonly #env = { clock: this.time, timers: this.time, log: this.log }
  readonly #controller = { image: { topics: this.topics, brokers: new Map([[NODE, { nodeId: NODE }]]) } }
  readonly #progress: SavedProgress
  #reader!: BacklogReader
  #metrics: { readonly name: string; readonly labels: readonly string[]; readonly read: () => Series }[] = []

  constructor() {
    const appendSplitting = ([record]: readonly ProgressRecord[]) => {
      assert.ok(decodeSavedGroup(record!.saved!), 'the saved progress does not parse')
      this.#progress.apply(record!)
      return { accepted: true, settled: Promise.resolve(ErrorCode.NONE) }
    }
    const partition = () => ({ unavailable: ErrorCode.NONE, appendSplitting })
    this.#progress = new SavedProgress(partition as unknown as () => ProgressPartition)
  }

  /** `keepsLogs` means that only the coordinator has changed. */
  start({ keepsLogs, isInherited }: { keepsLogs: boolean; isInherited: boolean }): void {
    const logOf = (topicId: string, index: number) =>
      this.applications.find((application) => application.topicId === topicId)?.logs[index]
    const host = {
      nodeId: NODE,
      isUp: () => true,
      inSync: () => [NODE],
      leaderOf: (id: string) => {
        const dash = id.lastIndexOf('-')
        return { nodeId: NODE, epoch: logOf(id.slice(0, dash), Number(id.slice(dash + 1)))?.leaderEpoch }
      },
    }
    if (!keepsLogs) {
      this.activity = new PartitionActivity(this.#env, host, MEMORY_BYTES)
      const partitions = { getById: (topicId: string, index: number) => logOf(topicId, index)?.replicas[0] }
      this.#reader = new BacklogReader(this.#env, partitions, this.activity)
    }
    for (const application of this.applications) application.onStart(keepsLogs, isInherited)
    const controller = this.#controller
    const leaders = { host, controller, reader: this.#reader, activity: this.activity, throttledClients: () => [] }
    const sources = this.applications.map(({ group }): CoordinatedGroup => {
      return { group, offsets: this.offsets, progress: this.#progress, memberUsers: { of: () => [] } }
    })
    this.monitor = new LagMonitor({
      env: this.#env,
      controller,
      groups: { coordinatedGroups: () => sources },
      share: { describe: (id: string) => this.applications.find(({ plan }) => plan.name === id)!.describeShare() },
      probes: new LeaderProbes(leaders as unknown as LeaderProbesOptions),
      bytesMax: MEMORY_BYTES,
    } as unknown as LagMonitorOptions)
    this.monitor.start()
    this.#metrics = []
    const readEach = (_: string, definition: { name: string; labels: string[] }, read: () => Series): number =>
      this.#metrics.push({ ...definition, read })
    const [metrics, , reported] = [{ readEach }, 0, { all: () => sources }] as unknown as Parameters<
      typeof declareLagMetrics
    >
    declareLagMetrics(metrics, this.monitor, reported)
  }

  async stop(kind: ClusterEvent): Promise<void> {
    if (kind === 'restart') await Promise.all([this.monitor?.handOver(), this.time.settle()])
    this.monitor?.close()
    this.monitor = undefined
    if (kind === 'move-coordinator') return
    this.activity.close()
    this.snapshot()()
  }

  /** Returns a function that puts `__consumer_offsets` back to its present, compacted state. */
  snapshot(): () => void {
    const offsets = [...this.offsets.groups()].flatMap((group) =>
      Array.from(this.offsets.of(group), (offset): OffsetRecord => ({ type: 'offset', group, ...offset })),
    )
    const saved = Array.from(this.#progress.groups(), (group) => ({ group, saved: this.#progress.get(group)! }))
    return () => {
      this.offsets = new CommittedOffsets()
      for (const record of offsets) this.offsets.apply(record)
      this.#progress.clear()
      for (const record of saved) this.#progress.apply({ type: 'progress', ...record })
    }
  }

  /** The series that the rules about groups can select. */
  *scrape(): Iterable<readonly [series: string, value: number]> {
    if (this.monitor === undefined) return
    for (const { name, labels, read } of this.#metrics) {
      for (const series of read()) {
        const pairs = labels.map((label, index) => `${label}="${series?.labels[index]}"`)
        if (series !== undefined) yield [`${name}{job="chronik",${pairs.join()}}`, series.value]
      }
    }
    for (const { plan, group, lag } of this.applications) {
      const labels = `job="chronik",group="${plan.name}"`
      yield [`chronik_group_members{${labels}}`, group.memberCount]
      if (lag !== undefined) yield [`chronik_group_lag_records{${labels},topic="${plan.name}"}`, lag]
    }
  }
}
