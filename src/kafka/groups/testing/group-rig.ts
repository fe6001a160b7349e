// Test support: a coordinator on in-memory logs and virtual time, called the way the broker calls it. Every response
// goes through its codec, so a response that is invalid for its version fails the test.

import { resolveBrokerConfigs, resolveGroupConfigs } from '#foundation/base/config/resolve.ts'
import { asLogId } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { concatChunks, type MessageFormat, type RequestInputOf } from '#foundation/protocol/message.ts'
import { deleteGroups } from '#foundation/protocol/messages/delete-groups.ts'
import { describeGroups } from '#foundation/protocol/messages/describe-groups.ts'
import { heartbeat } from '#foundation/protocol/messages/heartbeat.ts'
import { joinGroup } from '#foundation/protocol/messages/join-group.ts'
import { leaveGroup } from '#foundation/protocol/messages/leave-group.ts'
import { listGroups } from '#foundation/protocol/messages/list-groups.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { offsetDelete } from '#foundation/protocol/messages/offset-delete.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import { syncGroup } from '#foundation/protocol/messages/sync-group.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { ShareStatePort } from '#foundation/protocol/share-state-port.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import type { GroupMetadataPort, GroupRequestContext } from '../group-api.ts'
import { GroupCoordinator } from '../group-coordinator.ts'

interface Pair<Request, RequestInput, Response, ResponseInput> {
  readonly request: MessageFormat<Request, RequestInput>
  readonly response: MessageFormat<Response, ResponseInput>
}

export interface GroupRigOptions {
  readonly time?: FakeClock
  /** One log for each partition of `__consumer_offsets`. */
  readonly logs?: readonly ReplicatedLogDouble[]
  readonly configs?: Readonly<Record<string, string>>
  readonly topics?: ReadonlyMap<string, number>
  readonly shareState?: () => ShareStatePort
  readonly offsetsBytesMax?: number
  readonly membersBytesMax?: number
}

export class GroupRig {
  /** Stands in for `GroupMetadataPort.caughtUp`. */
  metadataCaughtUp: () => Promise<boolean> = () => Promise.resolve(true)
  hasController = true
  /** Increment this after changing `topics` directly. */
  topicsVersion = 0
  /** Config overrides that apply to every group. */
  readonly groupConfigs = new Map<string, string>()
  readonly time: FakeClock
  readonly logs: readonly ReplicatedLogDouble[]
  readonly logger = new FakeLogger()
  readonly coordinator: GroupCoordinator
  /** Partition counts by topic. */
  readonly topics: Map<string, number>
  /** How many times each topic name has been recreated. */
  readonly recreated = new Map<string, number>()
  clientId = 'client'
  #random = 1

  constructor(options: GroupRigOptions = {}) {
    this.time = options.time ?? new FakeClock()
    this.logs = options.logs ?? [new ReplicatedLogDouble({ id: asLogId('offsets-0') })]
    this.topics = new Map(
      options.topics ?? [
        ['t', 4],
        ['u', 1],
      ],
    )
    const staticBroker = new Map(Object.entries(options.configs ?? {}))
    const configs = resolveBrokerConfigs({ staticBroker })
    this.coordinator = new GroupCoordinator({
      env: {
        clock: this.time.clock,
        timers: this.time.timers,
        host: this.time.host,
        log: this.logger,
        random: {
          float: () => 0,
          below: () => 0,
          bytes: (count) => Uint8Array.from({ length: count }, () => this.#nextByte()),
        },
      },
      configs: () => configs,
      shareState: options.shareState,
      offsetsBytesMax: () => options.offsetsBytesMax ?? Infinity,
      membersBytesMax: options.membersBytesMax,
      metadata: {
        ...this.#metadata(),
        groupConfigs: () => resolveGroupConfigs({ staticBroker, group: this.groupConfigs }, configs),
      },
    })
    for (const [partition, log] of this.logs.entries()) this.coordinator.addPartition(partition, log)
  }

  get log(): ReplicatedLogDouble {
    return this.logs[0]!
  }

  #nextByte(): number {
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0
    return this.#random >>> 24
  }

  idOf(topic: string): string {
    const name = `${topic}${this.recreated.get(topic) ?? ''}`
    return Buffer.from(name.padEnd(16, '.').slice(0, 16)).toString('base64url')
  }

  deleteTopic(name: string): void {
    this.topics.delete(name)
    this.topicsVersion++
    this.coordinator.onTopicsDeleted([{ name, id: this.idOf(name) }])
  }

  #metadata(): Omit<GroupMetadataPort, 'groupConfigs'> {
    const idOf = (topic: string): string => this.idOf(topic)
    return {
      offsetsPartitionCount: () => (this.logs.length === 0 ? undefined : this.logs.length),
      createOffsetsTopic: () => Promise.resolve(3),
      partitionCount: (topic) => this.topics.get(topic),
      leaderEpoch: () => 3,
      // Each epoch has five offsets. This node has a replica of `t` only.
      endOfEpoch: (name, _partition, epoch) => (name === 't' ? 5 * epoch : undefined),
      topicId: (topic) => (this.topics.has(topic) ? idOf(topic) : ZERO_UUID),
      topicNames: () => this.topics.keys(),
      topicsVersion: () => this.topicsVersion,
      hasController: () => this.hasController,
      caughtUp: () => this.metadataCaughtUp(),
      topicName: (id) => [...this.topics.keys()].find((topic) => idOf(topic) === id),
    }
  }

  async call<Request, RequestInput, Response, ResponseInput>(
    api: Pair<Request, RequestInput, Response, ResponseInput>,
    apiVersion: number,
    input: RequestInput,
    handle: (request: Request, context: GroupRequestContext) => Promise<ResponseInput>,
  ): Promise<Response> {
    const request = api.request.decode(concatChunks(api.request.encode(input, apiVersion)), apiVersion)
    const context = { clientId: this.clientId, clientHost: '/127.0.0.1', apiVersion }
    const response = await handle(request, context)
    return api.response.decode(concatChunks(api.response.encode(response, apiVersion)), apiVersion)
  }

  join(input: Partial<RequestInputOf<typeof joinGroup>>, version = 9) {
    const request = {
      groupId: 'g',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: version === 0 ? -1 : 60_000,
      memberId: '',
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: encodeSubscription('t') }],
      ...input,
    }
    return this.call(joinGroup, version, request, (r, c) => this.coordinator.joinGroup(r, c))
  }

  sync(input: Partial<RequestInputOf<typeof syncGroup>>, version = 5) {
    const request = { groupId: 'g', generationId: 1, memberId: '', assignments: [], ...input }
    return this.call(syncGroup, version, request, (r, c) => this.coordinator.syncGroup(r, c))
  }

  async heartbeat(input: Partial<RequestInputOf<typeof heartbeat>>, version = 4): Promise<number> {
    const request = { groupId: 'g', generationId: 1, memberId: '', ...input }
    const handle = this.coordinator.heartbeat.bind(this.coordinator)
    return (await this.call(heartbeat, version, request, handle)).errorCode
  }

  leave(input: Partial<RequestInputOf<typeof leaveGroup>>, version = 5) {
    const request = { groupId: 'g', ...input }
    return this.call(leaveGroup, version, request, (r, c) => this.coordinator.leaveGroup(r, c))
  }

  commit(input: Partial<RequestInputOf<typeof offsetCommit>>, version = 9) {
    const request = { groupId: 'g', memberId: '', topics: [], ...input }
    return this.call(offsetCommit, version, request, (r, c) => this.coordinator.offsetCommit(r, c))
  }

  /** Commits one offset of t-0 and returns its error code. */
  async commitOne(
    committedOffset: number,
    input: Partial<RequestInputOf<typeof offsetCommit>> = {},
    version = 9,
  ): Promise<number> {
    const partition = { partitionIndex: 0, committedOffset, committedMetadata: null }
    const topics = [{ name: 't', partitions: [partition] }]
    const { topics: answered } = await this.commit({ topics, ...input }, version)
    return answered[0]!.partitions[0]!.errorCode
  }

  fetch(input: RequestInputOf<typeof offsetFetch>, version = 9) {
    return this.call(offsetFetch, version, input, (r, c) => this.coordinator.offsetFetch(r, c))
  }

  /** The committed offset of t-0, or the error as a text. */
  async fetchOne(groupId = 'g'): Promise<number | string> {
    const topics = [{ name: 't', partitionIndexes: [0] }]
    const { groups } = await this.fetch({ groups: [{ groupId, topics }] })
    const [group] = groups
    if (group!.errorCode !== 0) return `error ${group!.errorCode}`
    return group!.topics[0]!.partitions[0]!.committedOffset
  }

  list(input: RequestInputOf<typeof listGroups> = {}, version = 5) {
    return this.call(listGroups, version, input, (r, c) => this.coordinator.listGroups(r, c))
  }

  async describe(groupId = 'g', version = 6) {
    const handle = this.coordinator.describeGroups.bind(this.coordinator)
    const { groups } = await this.call(describeGroups, version, { groups: [groupId] }, handle)
    return groups[0]!
  }

  async delete(...groupsNames: string[]): Promise<number[]> {
    const handle = this.coordinator.deleteGroups.bind(this.coordinator)
    const { results } = await this.call(deleteGroups, 2, { groupsNames }, handle)
    return results.map(({ errorCode }) => errorCode)
  }

  /** Sends OffsetDelete for the given partitions, and returns the response as text, such as `t-0 NONE`. */
  async deleteOffsets(partitions: Readonly<Record<string, readonly number[]>>, groupId = 'g'): Promise<string> {
    const topics = Object.entries(partitions).map(([name, indexes]) => ({
      name,
      partitions: indexes.map((partitionIndex) => ({ partitionIndex })),
    }))
    const handle = this.coordinator.offsetDelete.bind(this.coordinator)
    const answer = await this.call(offsetDelete, 0, { groupId, topics }, handle)
    if (answer.errorCode !== 0) return errorName(answer.errorCode)
    return answer.topics
      .flatMap((topic) =>
        topic.partitions.map(
          ({ partitionIndex, errorCode }) => `${topic.name}-${partitionIndex} ${errorName(errorCode)}`,
        ),
      )
      .join(', ')
  }

  /** Requests a member id and joins with it (KIP-394). Resolves when the generation is formed. */
  async joinWithNewId(input: Partial<RequestInputOf<typeof joinGroup>> = {}) {
    const { memberId } = await this.join(input)
    return this.join({ ...input, memberId })
  }

  /** Advances time past the initial rebalance delay, and awaits the joins. */
  async form<T>(...joins: Promise<T>[]): Promise<T[]> {
    await this.time.advance(6_100)
    return Promise.all(joins)
  }
}

/** Encodes a version 0 consumer protocol subscription without user data. */
export function encodeSubscription(...topics: string[]): Uint8Array {
  const parts: Buffer[] = [Buffer.from([0, 0, 0, 0, 0, topics.length])]
  for (const topic of topics) parts.push(Buffer.from([0, topic.length]), Buffer.from(topic))
  parts.push(Buffer.from([0xff, 0xff, 0xff, 0xff]))
  return new Uint8Array(Buffer.concat(parts))
}

export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
export const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
