// Implements the calls of `chronik/testing`: starting and resetting a test cluster, producing and reading records, and
// injecting faults. It runs in the supervisor process (supervisor.ts), outside the test's own process. A working node
// is neither killed, paused nor isolated. A node's metadata is *complete* once it has a controller, the nodes, and a
// leader for each partition.

import { API_PATH } from '#node/admin/api-path.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { createTopic, listTopics } from '#clients/client/admin/topics.ts'
import { ClientError, KafkaError } from '#clients/client/client-error.ts'
import { Cluster, type ClusterInfo, type PartitionInfo } from '#clients/client/cluster.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { NodeNetwork } from '#foundation/env/node/network/node-network.ts'
import { NodeClock, NodeRandom, NodeTimers } from '#foundation/env/node/node-clock.ts'
import { poll, raceTimeout, retry } from '#foundation/env/retry.ts'
import { reservePortRange, reserveRandomPortRange } from '#commands/testbed/processes/port-range.ts'
import { waitUntilSettled } from '#commands/testbed/processes/settled.ts'
import { applyTestClusterFiles } from './apply-files.ts'
import { TEST_CLIENT_OPTIONS, TestNodeClients } from './node-clients.ts'
import { TestClusterNodes } from './nodes.ts'
import {
  type SupervisorCalls,
  TEST_CALL_TIMEOUT_MS,
  type TestClusterAddresses,
  type TestClusterPlan,
  type WireTopic,
} from './protocol.ts'
import { produceTestRecords, readTestRecords } from './records.ts'
import { TestRegistryCleaner } from './reset-registry.ts'
import { abortAllTransactions, createTopicAgain, deleteAllGroups, deleteAllSettings, deleteAllTopics } from './reset.ts'

type Argument<Method extends keyof SupervisorCalls> = Parameters<SupervisorCalls[Method]>[0]
type Result<Method extends keyof SupervisorCalls> = ReturnType<SupervisorCalls[Method]>

const BACKOFF_MS = 5
/** A start or a reset may be slow on an overloaded machine, and the test runner has its own timeout. */
const SETUP_MS_MAX = 30_000
/** How long after a call's timeout the client may take to report its own, more precise error. */
const GRACE_MS = 500

export class TestClusterService implements Omit<SupervisorCalls, 'start' | 'attach'> {
  readonly #env = {
    clock: new NodeClock(),
    timers: new NodeTimers(),
    random: new NodeRandom(),
    network: new NodeNetwork(),
  }
  readonly #directory: string
  readonly #warn: (text: string) => void
  #running: { nodes: TestClusterNodes; clients: TestNodeClients; registry: TestRegistryCleaner } | undefined
  #topics: readonly WireTopic[] = []
  /** The YAML files that declare topics, users and so on, as for `chronik apply`. */
  #files: TestClusterPlan['apply'] = { paths: [], env: {} }
  /** Faults and resets take effect one at a time, in the order of their calls. */
  #lastChange: Promise<unknown> = Promise.resolve()
  /** Ends each call that is using the cluster. */
  readonly #interrupts = new Set<(reason: Error) => void>()
  /** The client that concurrent calls of `produce` share, because thousands of connections would overload the nodes. */
  #producing: { cluster: Cluster; changes: Promise<unknown>; timeoutMs: number; calls: number } | undefined
  #isClosed = false

  constructor(directory: string, warn: (text: string) => void) {
    this.#directory = directory
    this.#warn = warn
  }

  get #nodes(): TestClusterNodes {
    return this.#running!.nodes
  }

  get #clients(): TestNodeClients {
    return this.#running!.clients
  }

  async start(plan: TestClusterPlan): Promise<void> {
    const { portBase } = plan
    // The range stays reserved until this process exits.
    const ports = await (portBase === undefined
      ? reserveRandomPortRange('portBase')
      : reservePortRange(portBase, 'portBase'))
    if (this.#isClosed) throw new Error('the cluster was stopped')
    const nodes = new TestClusterNodes(plan, { directory: this.#directory, portBase: ports.first }, this.#warn)
    const registry = new TestRegistryCleaner(nodes.registryAddress)
    this.#running = { nodes, clients: new TestNodeClients(this.#env, nodes), registry }
    this.#topics = plan.topics
    this.#files = plan.apply
    await nodes.open()
    await this.#setUp(async (cluster) => {
      await this.#clients.untilComplete([])
      // The first lookup of a coordinator creates its topic. A client would meet an error there, and back off.
      const lookUps = (['group', 'transaction'] as const).map((kind) =>
        new Coordinator(cluster, 'start', 'main', kind).call(
          { timeoutMs: SETUP_MS_MAX, firstBackoffMs: BACKOFF_MS },
          async () => {},
        ),
      )
      await Promise.all([...lookUps, ...plan.topics.map((topic) => createTopic(cluster, topic))])
      await this.#clients.untilComplete(plan.topics)
    })
    for (const warning of await this.#applyFiles()) this.#warn(warning)
  }

  get addresses(): TestClusterAddresses {
    const nodes = this.#nodes
    const proxy = nodes.registryAddress
    return {
      nodes: nodes.ids.map((id) => ({
        id,
        bootstrap: hostPort(nodes.kafkaAddress(id)),
        httpUrl: `http://${hostPort(nodes.httpAddress(id))}`,
      })),
      registryUrl: `http://${hostPort(proxy)}`,
    }
  }

  createTopic(topic: WireTopic): Promise<void> {
    return this.#afterChanges(TEST_CALL_TIMEOUT_MS, async (cluster) => {
      await createTopic(cluster, topic)
      await this.#clients.untilComplete([topic])
    })
  }

  async produce(request: Argument<'produce'>): Result<'produce'> {
    const { timeoutMs } = request
    const changes = this.#lastChange
    await changes
    let shared = this.#producing
    if (shared?.changes !== changes || shared.timeoutMs !== timeoutMs || shared.calls === 0)
      shared = this.#producing = { cluster: this.#newClient(timeoutMs), changes, timeoutMs, calls: 0 }
    shared.calls++
    try {
      return await this.#limited(timeoutMs, produceTestRecords(shared.cluster, request))
    } finally {
      if (--shared.calls === 0) shared.cluster.close()
    }
  }

  records(query: Argument<'records'>): Result<'records'> {
    return this.#afterChanges(query.timeoutMs, (cluster) => readTestRecords(cluster, query))
  }

  leader(at: Argument<'leader'>): Promise<number> {
    return this.#afterChanges(TEST_CALL_TIMEOUT_MS, async (cluster) => (await this.#whenLed(cluster, at)).leader)
  }

  moveLeader({ to: wanted, ...at }: Argument<'moveLeader'>): Promise<number> {
    return this.#afterChanges(TEST_CALL_TIMEOUT_MS, async (cluster) => {
      const { leader, replicas } = await this.#whenLed(cluster, at)
      const able = replicas.filter((id) => this.#nodes.working.includes(id))
      const to = wanted ?? able.find((id) => id !== leader)
      if (to === undefined || !able.includes(to)) {
        const which = wanted === undefined ? 'no other node is' : `node ${wanted} is not`
        throw new Error(`${which} a working replica of ${at.topic}-${at.partition}`)
      }
      const call = { method: 'POST', path: `${API_PATH}/cluster/transfer-leader`, body: { ...at, to } } as const
      // A replica that has just returned from a fault is refused until it has caught up.
      await retry(
        this.#env,
        { delay: 20, timeoutMs: TEST_CALL_TIMEOUT_MS, isRetriable: (error) => !(error instanceof ClientError) },
        async () => {
          const from = (await this.#whenLed(cluster, at)).leader
          if (from === to) return
          const { status, body } = await callHttp(this.#nodes.httpAddress(from), { ...call, timeoutMs: SETUP_MS_MAX })
          if (status !== 200) throw new Error(body)
        },
      )
      const names = ({ topics }: ClusterInfo): boolean => topics[0]?.partitions[at.partition]?.leader === to
      await this.#clients.untilEachReports([at.topic], names)
      return to
    })
  }

  reset(): Promise<void> {
    return this.#change(async () => {
      for (const interrupt of this.#interrupts) interrupt(new Error('the cluster was reset during the call'))
      await this.#heal()
      await this.#setUp(async (cluster) => {
        // Nothing is deleted until each node has proved to be of this cluster.
        await this.#clients.untilComplete([])
        await Promise.all([deleteAllSettings(cluster), abortAllTransactions(cluster)])
        const topicsAndGroups = async (): Promise<void> => {
          await deleteAllTopics(cluster)
          // Groups go after the topics, so that a consumer that still runs can't keep its position in an old topic.
          await Promise.all([
            ...this.#topics.map((topic) => createTopicAgain(cluster, topic)),
            deleteAllGroups(cluster),
          ])
          await this.#clients.untilComplete(this.#topics)
        }
        await Promise.all([topicsAndGroups(), this.#running!.registry.deleteAll(cluster)])
      })
      await this.#applyFiles()
    })
  }

  /** Returns the warnings, which are the same each time. */
  async #applyFiles(): Promise<string[]> {
    if (this.#files.paths.length === 0) return []
    const warnings = await applyTestClusterFiles(this.#files, hostPort(this.#nodes.kafkaAddress(1)))
    await this.#setUp(async () => {
      // One node has reported all topics to the command, but the others may lag.
      const lists = await Promise.all(this.#nodes.ids.map((id) => listTopics(this.#clients.of(id))))
      await this.#clients.untilComplete(lists.toSorted((a, b) => b.length - a.length)[0]!)
    })
    return warnings
  }

  kill(node: number): Promise<void> {
    return this.#change(() => this.#nodes.kill(node))
  }

  restart(node: number): Promise<void> {
    return this.#change(() => this.#nodes.restart(node))
  }

  pause(node: number): Promise<void> {
    return this.#change(() => this.#nodes.pause(node))
  }

  resume(node: number): Promise<void> {
    return this.#change(() => this.#nodes.resume(node))
  }

  isolate(node: number): Promise<void> {
    return this.#change(() => this.#nodes.isolate(node))
  }

  rejoin(node: number): Promise<void> {
    return this.#change(() => this.#nodes.rejoin(node))
  }

  addLatency({ node, ms }: Argument<'addLatency'>): Promise<void> {
    return this.#change(() => this.#nodes.setLatency(node, ms))
  }

  heal(): Promise<void> {
    return this.#change(() => this.#heal())
  }

  async #heal(): Promise<void> {
    if (!(await this.#nodes.heal())) return
    this.#clients.closeAll()
    await this.#setUp(() => this.#clients.untilComplete([]))
  }

  /** Names the active faults, once the faults and resets that were called so far have taken effect. */
  async activeFaults(): Promise<string[]> {
    await this.#lastChange
    return this.#nodes.faults
  }

  async logs(node: number): Promise<string> {
    return this.#nodes.logs(node)
  }

  killNodes(): void {
    this.#running?.nodes.killAll()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#running?.nodes.close()
  }

  #change(work: () => Promise<void> | void): Promise<void> {
    const done = this.#lastChange.then(work)
    this.#lastChange = waitUntilSettled(done)
    return done
  }

  async #afterChanges<T>(timeoutMs: number, use: (cluster: Cluster) => Promise<T>): Promise<T> {
    await this.#lastChange
    const cluster = this.#newClient(timeoutMs)
    try {
      return await this.#limited(timeoutMs, use(cluster))
    } finally {
      cluster.close()
    }
  }

  /** A client that meets the faults as a test's client does, but asks the working nodes first. */
  #newClient(requestTimeoutMs: number): Cluster {
    const nodes = this.#nodes
    const bootstrap = (nodes.working.length > 0 ? nodes.working : nodes.ids).map((id) => nodes.kafkaAddress(id))
    return new Cluster(this.#env, { ...TEST_CLIENT_OPTIONS, bootstrap, requestTimeoutMs })
  }

  /** Runs `use` on a cluster without faults. */
  async #setUp(use: (cluster: Cluster) => Promise<void>): Promise<void> {
    try {
      await this.#limited(SETUP_MS_MAX, use(this.#clients.of(1)))
    } catch (error) {
      this.#clients.closeAll()
      if (!(error instanceof KafkaError && error.error.endsWith('_AUTHORIZATION_FAILED'))) throw error
      throw new Error(`${error.message} With an authorizer, add 'super.users': 'User:ANONYMOUS' to config`, {
        cause: error,
      })
    }
  }

  /** Ends the wait after the timeout or at a reset, and names the faults in an error. */
  async #limited<T>(timeoutMs: number, work: Promise<T>): Promise<T> {
    const { promise: interrupted, reject } = Promise.withResolvers<never>()
    this.#interrupts.add(reject)
    try {
      const outcome = Promise.race([work, interrupted]).then((result) => ({ result }))
      const done = await raceTimeout(this.#env.timers, outcome, timeoutMs + GRACE_MS)
      if (done === undefined) throw new Error(`the cluster did not complete the call within ${timeoutMs} ms`)
      return done.result
    } catch (error) {
      const { faults } = this.#nodes
      throw faults.length === 0 ? error : new Error(`${messageOfError(error)} (${faults.join(', ')})`, { cause: error })
    } finally {
      this.#interrupts.delete(reject)
    }
  }

  async #whenLed(cluster: Cluster, { topic, partition }: Argument<'leader'>): Promise<PartitionInfo> {
    const isLed = ({ leader }: PartitionInfo): boolean => this.#nodes.working.includes(leader)
    const policy = { delay: 20, timeoutMs: cluster.requestTimeoutMs, until: isLed }
    const found = await poll(this.#env, policy, async () => {
      const { topics } = await retryKafkaRequest(cluster, policy, () => cluster.refresh([topic]))
      const info = topics[0]?.partitions[partition]
      if (info === undefined) throw new Error(`there is no partition ${topic}-${partition}`)
      return info
    })
    if (!isLed(found)) throw new Error(`${topic}-${partition} has no leader`)
    return found
  }
}
