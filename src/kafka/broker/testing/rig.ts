// Test support: a broker on free loopback ports, with test doubles for its logs and a real controller.

import { SAMPLE_STREAMS_JOIN } from '#kafka/groups/testing/streams-rig.ts'
import { asNodeId } from '#foundation/base/brand.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Clock, Env } from '#foundation/env/env.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { LoopScheduler } from '#foundation/env/scheduler/loop-scheduler.ts'
import type { ListenTls } from '#foundation/env/tls.ts'
import { Controller } from '#kafka/controller/controller.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { GroupApi, GroupCoordinatorControl } from '#kafka/groups/group-api.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { LogHostDouble, ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import { ALLOWS_ALL, type Authorizer } from '#foundation/security/acls/authorizer.ts'
import { MemoryBudget } from '#foundation/base/memory-budget.ts'
import { Broker, type BrokerOptions } from '../broker.ts'
import type { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { RawClient } from './raw-client.ts'

const ASSIGNED = { topicPartitions: [{ topicId: ZERO_UUID, topicName: 'there', partitions: [0] }] }
const CONSUMER_GROUP = {
  errorCode: 0,
  groupState: 'Stable',
  groupEpoch: 2,
  assignmentEpoch: 2,
  assignorName: 'range',
  members: [
    {
      memberId: 'm',
      memberEpoch: 2,
      clientId: '',
      clientHost: '',
      subscribedTopicNames: ['there'],
      assignment: ASSIGNED,
      targetAssignment: ASSIGNED,
    },
  ],
}

/**
 * A stub group coordinator. Requests fail unless the test overrides them, but every consumer group is described as
 * reading `there`.
 */
export function stubGroupCoordinator(
  changes: Partial<GroupApi & GroupCoordinatorControl> = {},
): BrokerOptions['groups'] {
  const unexpected = (): Promise<never> => Promise.reject(new Error('not expected here'))
  return {
    joinGroup: unexpected,
    syncGroup: unexpected,
    heartbeat: unexpected,
    leaveGroup: unexpected,
    offsetCommit: unexpected,
    offsetFetch: unexpected,
    listGroups: unexpected,
    coordinatedGroups: () => [],
    describeGroups: unexpected,
    deleteGroups: unexpected,
    offsetDelete: unexpected,
    addPartition: () => {},
    removePartition: () => {},
    onTopicsDeleted: () => {},
    findCoordinator: unexpected,
    describeConsumerGroup: (groupId) => Promise.resolve({ ...CONSUMER_GROUP, groupId }),
    describeStreamsGroup: (groupId) =>
      Promise.resolve({ ...CONSUMER_GROUP, groupId, members: [], topology: SAMPLE_STREAMS_JOIN.topology }),
    route: () => ({ coordinatorPartition: undefined, errorCode: 16 }),
    close: () => {},
    ...changes,
  }
}

/** Disables auto-commit and gives the log followers, so that request timeouts apply. */
export function simulateStalledFollowers(log: ReplicatedLogDouble): void {
  log.autoCommit = false
  log.voters = [1, 2, 3].map(asNodeId)
}

export interface RigOptions {
  readonly configs?: Readonly<Record<string, string>>
  readonly listeners?: readonly string[]
  readonly groups?: Partial<GroupApi & GroupCoordinatorControl>
  readonly authorizer?: Authorizer
  /** For clients that connect to the advertised address. Defaults to `<listener>.example`. */
  readonly advertisedHost?: string
  /** Applies to all listeners. `connect` does not support TLS, so use `ports`. */
  readonly tls?: ListenTls
  /** Replaces the real clock and delays, also for the scheduler. Sockets and `timers.soon` stay real. */
  readonly time?: FakeClock
  /** Replaces the logger that records warnings. */
  readonly logging?: Pick<Env, 'log' | 'logLevel'>
  readonly spareCore?: Env['spareCore']
  /** Intercepts the broker's calls to the controller. */
  readonly wrapController?: (controller: MetadataView) => MetadataView
}

export async function openRig(options: RigOptions = {}) {
  const log = new FakeLogger('warn')
  const { time } = options
  const real = nodeEnv()
  const timers = time === undefined ? real.timers : { after: time.after, soon: real.timers.soon }
  const clock: Clock = time ?? real.clock
  // On the real clock, a busy machine would end a slice early, and leave a request waiting while the test moves time on.
  const scheduler = time === undefined ? real.scheduler : new LoopScheduler({ clock, timers })
  const env = { ...real, clock, timers, scheduler, log, spareCore: options.spareCore, ...options.logging }
  const staticConfigs = new Map(Object.entries(options.configs ?? {}))
  const nodeId = asNodeId(1)
  const host = new LogHostDouble(nodeId)
  host.directoryId = 'AAAAAAAAAAAAAAAAAAAAAg'
  const metadataLog = new ReplicatedLogDouble({ id: METADATA_LOG_ID })
  const controller = await Controller.open({ log: metadataLog, nodeId, env, staticConfigs })
  const names = options.listeners ?? ['PLAINTEXT']
  const metrics = new Metrics()
  const broker = new Broker({
    dataDir: '/nonexistent',
    memory: new MemoryBudget(4 * 2 ** 30),
    metrics,
    env,
    nodeId,
    listeners: names.map((name) => ({
      name,
      securityProtocol: name.startsWith('SASL_') ? 'SASL_PLAINTEXT' : 'PLAINTEXT',
      bind: { host: '127.0.0.1', port: 0 },
      encryption: options.tls && { tls: options.tls, principalOf: () => undefined, onListening: () => {} },
    })),
    host,
    controller: options.wrapController?.(controller) ?? controller,
    groups: stubGroupCoordinator(options.groups),
    authorizer: options.authorizer ?? ALLOWS_ALL,
  })
  await broker.open()
  const bound = await broker.bind()
  await controller.registerBroker({
    nodeId,
    directoryId: host.directoryId,
    rack: null,
    raft: null,
    http: null,
    listeners: bound.map(({ name, address }) => ({
      name,
      host: options.advertisedHost ?? `${name.toLowerCase()}.example`,
      port: address.port,
      securityProtocol: 'PLAINTEXT',
    })),
  })
  broker.serve()
  const ports = new Map(bound.map(({ name, address }) => [name, address.port]))
  const clients: RawClient[] = []
  const connect = async (listener = names[0]!, clientId = 'test'): Promise<RawClient> => {
    const client = await RawClient.connect(env.network, ports.get(listener)!, { clientId })
    clients.push(client)
    return client
  }
  const createTopic = async (
    name: string,
    { partitions = 1, configs = {} }: { partitions?: number; configs?: Record<string, string> } = {},
  ): Promise<string> => {
    const [created] = await controller.createTopics([
      {
        name,
        numPartitions: partitions,
        replicationFactor: 1,
        assignments: [],
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
      },
    ])
    if (created?.errorCode !== 0) throw new Error(created?.errorMessage ?? 'no topic')
    await broker.partitions.whenOpen([name])
    return created.topicId
  }
  const close = async (): Promise<void> => {
    for (const client of clients) client.close()
    await broker.close()
    controller.close()
  }
  return { env, log, metrics, host, controller, broker, ports, connect, createTopic, close, APIS }
}

export type Rig = Awaited<ReturnType<typeof openRig>>
