// Test support: a real controller among nodes that exist only in its metadata. The test plays the groups' leaders.

import assert from 'node:assert/strict'
import { asLeaderEpoch, asNodeId, asOffset, type LogId } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import type { CommandResult } from '../../commands.ts'
import { Controller } from '../../controller.ts'
import { logIdOf, METADATA_LOG_ID, type MetadataImage, type PartitionImage } from '../../metadata/metadata-image.ts'
import { fakeEnvOf } from '../../testing/controller-double.ts'
import { raftMembershipOf } from '../groups.ts'
import { nodeIdsOf, type RaftGroupMembership } from '../membership.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'

export const voterOn = (id: number): Voter => ({ nodeId: asNodeId(id), directoryId: `d${id}` })

export class ReassignmentTestCluster {
  readonly down = new Set<number>()
  readonly demoted = new Set<number>()
  readonly #time = new FakeClock()
  readonly #ports = { ...fakeEnvOf(this.#time), log: new FakeLogger() }
  readonly #log = new ReplicatedLogDouble({ id: METADATA_LOG_ID })
  readonly #configs: ReadonlyMap<string, string>
  #epoch = 1
  controller!: Controller

  private constructor(configs: Readonly<Record<string, string>>) {
    this.#configs = new Map(Object.entries(configs))
  }

  /** Node 1 founds the cluster, and the others are added. */
  static async open(nodes: number, configs: Readonly<Record<string, string>> = {}): Promise<ReassignmentTestCluster> {
    const cluster = new ReassignmentTestCluster(configs)
    await cluster.restart()
    for (let id = 1; id <= nodes; id++) await cluster.add(id)
    return cluster
  }

  get image(): MetadataImage {
    return this.controller.image
  }

  /** Starts a new controller, which recovers only from the log. */
  async restart(): Promise<void> {
    ;(this.controller as Controller | undefined)?.close()
    this.controller = await this.settle(
      Controller.open({
        log: this.#log,
        nodeId: asNodeId(1),
        env: this.#ports,
        staticConfigs: this.#configs,
        isUp: (node) => !this.down.has(node),
        isDemoted: (node) => this.demoted.has(node),
        buildOf: (node) => (this.down.has(node) ? undefined : { levels: SUPPORTED_FEATURE_LEVELS, version: null }),
      }),
    )
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    await this.pass(20)
    return promise
  }

  async pass(ms: number): Promise<void> {
    await this.#time.settle()
    await this.#time.advance(ms)
    await this.#time.settle()
  }

  async add(id: number, rack: string | null = null): Promise<void> {
    await this.settle(this.controller.registerBroker({ ...voterOn(id), rack, listeners: [], raft: null, http: null }))
  }

  async create(name: string, assignments: readonly (readonly number[])[]): Promise<void> {
    const chosen = assignments.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }))
    const topic = { name, numPartitions: -1, replicationFactor: -1, assignments: chosen, configs: [] }
    const [result] = await this.settle(this.controller.createTopics([topic]))
    assert.equal(result!.errorMessage, null)
  }

  async reassign(topic: string, replicas: readonly number[] | null, partition = 0): Promise<CommandResult> {
    return (await this.settle(this.controller.alterReassignments([{ topic, partition, replicas }])))[0]!
  }

  partition(topic: string, index = 0): PartitionImage {
    return this.image.topics.get(topic)!.partitions[index]!
  }

  idOf(topic: string, index = 0): LogId {
    return logIdOf(this.image.topics.get(topic)!, index)
  }

  /** The voters of the group's current step, ascending, or undefined without a step. */
  stepOf(id: LogId): number[] | undefined {
    const step = raftMembershipOf(this.image, id)?.reassignment?.step
    return step && nodeIdsOf(step.voters).toSorted((a, b) => a - b)
  }

  /** Sends a leader's report in a new epoch. By default, it reports the current step as complete. */
  async report(
    logId: LogId,
    said: { voters?: readonly number[]; stepId?: number; epoch?: number } = {},
  ): Promise<void> {
    const step = raftMembershipOf(this.image, logId)?.reassignment?.step
    const report = {
      logId,
      epoch: asLeaderEpoch(said.epoch ?? ++this.#epoch),
      startOffset: asOffset(7),
      voters: said.voters?.map(voterOn) ?? step!.voters,
      stepId: said.stepId ?? step?.id ?? null,
    }
    await this.settle(this.controller.reportConfigurations([report]))
  }

  /** Completes steps until the controller sets no more. `check` sees each group before its step. */
  async finish(check: (group: RaftGroupMembership) => void = () => {}): Promise<void> {
    for (let round = 0; round < 100; round++) {
      await this.pass(600)
      const ids = [METADATA_LOG_ID, ...this.image.reassignments.keys()].filter((id) => this.stepOf(id) !== undefined)
      if (ids.length === 0) return
      for (const id of ids) {
        check(raftMembershipOf(this.image, id)!)
        await this.report(id)
      }
    }
    assert.fail('the reassignments do not end')
  }
}
