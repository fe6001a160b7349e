// Three nodes of Chronik or of Apache Kafka behind proxies, with the operations that reproduce a client's defect on either.

import { KafkaProcesses } from '../../../harness/kafka/kafka-processes.ts'
import { waitFor } from '../../../harness/wait.ts'
import { addressesOf } from '#commands/testbed/clients/addresses.ts'
import { readEntireTopic } from '#commands/testbed/clients/whole-log.ts'
import { ClusterProcesses } from '#commands/testbed/processes/nodes.ts'
import { increasePartitionCount, createTopic, describeTopics } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { fetchCommitted } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { OFFSETS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import { TcpProxies } from '../../cluster/taps.ts'
import { moveLeader, NO_DEMOTION } from '../move-leader.ts'
import { Responses, WAIT_MS_MAX } from './responses.ts'

export const SYSTEMS = ['kafka', 'chronik'] as const

export interface Reproduction {
  /** Runs an application with or without the manual's remedy, and describes the outcome. */
  run(site: Site, withRemedy: boolean): Promise<string>
  readonly outcome: string
  /** The outcome without the remedy, if Chronik prevents the loss or turns it into an error. */
  readonly outcomeOnChronik?: string
  readonly outcomeWithRemedy: string
}

const IDS = [1, 2, 3]
const TAPS_AT = 100
const START_MS_MAX = 300_000
/** For a quick start rather than throughput. */
const JVM_FLAGS = ['-Xmx512m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
const SETTINGS = [
  'auto.create.topics.enable=false',
  'auto.leader.rebalance.enable=false',
  'group.initial.rebalance.delay.ms=0',
  'offsets.topic.num.partitions=1',
  'transaction.state.log.num.partitions=1',
]

export class Site {
  readonly bootstrap: string
  readonly responses = new Responses()
  readonly #env = nodeEnv({ log: { level: 'silent' } })
  readonly #nodes: KafkaProcesses | ClusterProcesses
  readonly #taps: TcpProxies
  readonly #cluster: Cluster
  #topics = 0

  constructor(system: (typeof SYSTEMS)[number], directory: string, portBase: number) {
    const tapPort = (id: number) => portBase + TAPS_AT + id
    const address = (id: number) => `127.0.0.1:${tapPort(id)}`
    const place = { directory, portBase, nodes: IDS.length, startMsMax: START_MS_MAX }
    if (system === 'kafka') {
      const settingsOf = (id: number) => [`advertised.listeners=PLAINTEXT://${address(id)}`]
      this.#nodes = new KafkaProcesses({ ...place, settings: SETTINGS, settingsOf, jvmFlags: JVM_FLAGS })
    } else {
      this.#nodes = new ClusterProcesses({ ...place, settings: SETTINGS.flatMap((one) => ['--set', one]) })
      for (const id of IDS) this.#nodes.configure(id, ['--advertised-kafka', address(id), ...NO_DEMOTION])
    }
    const ports = { tapPort, kafkaPort: (id: number) => this.#nodes.kafkaPort(id) }
    this.#taps = new TcpProxies(IDS, ports, (node, client) => this.responses.watch(node, client))
    this.bootstrap = IDS.map(address).join()
    this.#cluster = new Cluster(this.#env, { bootstrap: addressesOf(this.bootstrap) })
  }

  async open(): Promise<void> {
    await this.#taps.open()
    await this.#nodes.open()
    await this.#awaitBrokers(IDS.length)
    await this.committed('creates-the-offsets-topic')
  }

  async close(): Promise<void> {
    this.#cluster.close()
    await this.#nodes.close()
    await this.#taps.close()
  }

  /** Creates a topic with a partition for each of these leaders, and returns its name. */
  async createTopic(leaders: readonly number[], replicationFactor = IDS.length): Promise<string> {
    const name = `topic-${++this.#topics}`
    await createTopic(this.#cluster, { name, partitions: leaders.length, replicationFactor })
    await waitFor(`the metadata of ${name}`, WAIT_MS_MAX, async () => {
      const { topics } = await this.#cluster.refresh([name])
      return topics.some((topic) => topic.name === name && topic.errorCode === 0)
    })
    for (const [partition, leader] of leaders.entries()) {
      await this.#reassign(name, partition, ledBy(leader).slice(0, replicationFactor))
    }
    return name
  }

  /** Moves the leadership of partition 0. */
  moveLeader(topic: string, leader: number): Promise<void> {
    return this.#reassign(topic, 0, ledBy(leader))
  }

  async moveCoordinator(node: number): Promise<void> {
    await this.moveLeader(OFFSETS_TOPIC, node)
    await this.committed('waits-for-the-coordinator')
  }

  /** Kills a node, runs `body` once Metadata omits it, and restarts it. */
  async without<T>(node: number, body: () => Promise<T>): Promise<T> {
    await this.#nodes.kill(node)
    await this.#awaitBrokers(IDS.length - 1)
    const result = await body()
    await this.#nodes.start(node)
    await this.#awaitBrokers(IDS.length)
    return result
  }

  async growTopic(topic: string, partitions: number): Promise<void> {
    await increasePartitionCount(this.#cluster, topic, partitions)
  }

  async write(topic: string, count: number, partition = 0): Promise<void> {
    await describeTopics(this.#cluster, [topic])
    const producer = new Producer(this.#cluster)
    const record = { topic, partition, key: null, value: Buffer.from('value') }
    await Promise.all(Array.from({ length: count }, () => producer.send(record)))
    await producer.close()
  }

  /** The values in partition 0. */
  async read(topic: string): Promise<string[]> {
    const [partition] = await readEntireTopic(this.#env, { bootstrap: this.bootstrap, topic, partitions: 1 })
    return partition!.records.map(({ token }) => token)
  }

  /** The group's committed offset in partition 0. */
  async committed(group: string): Promise<number | undefined> {
    const offsets = await fetchCommitted(new Coordinator(this.#cluster, group), group, null, WAIT_MS_MAX)
    return offsets.find(({ partition }) => partition === 0)?.offset
  }

  /** Resolves when every node names the new leader, so that it does not matter which one the client asks. */
  async #reassign(topic: string, partition: number, replicas: readonly number[]): Promise<void> {
    await moveLeader(this.#cluster, { topic, partition }, replicas)
    const everywhere = addressesOf(this.bootstrap).map((address) =>
      waitFor(`the new leader of ${topic}-${partition} on port ${address.port}`, WAIT_MS_MAX, async () => {
        const connection = await this.#cluster.connectionTo(address)
        const { topics } = await connection.request(metadata, () => ({ topics: [{ name: topic }] }))
        return topics[0]?.partitions.some((one) => one.partitionIndex === partition && one.leaderId === replicas[0])
      }),
    )
    await Promise.all(everywhere)
  }

  async #awaitBrokers(count: number): Promise<void> {
    await waitFor(`${count} brokers`, WAIT_MS_MAX, async () => {
      const refresh = () => this.#cluster.refresh([])
      const { nodes } = await retryKafkaRequest(this.#cluster, { timeoutMs: WAIT_MS_MAX }, refresh)
      return nodes.length === count
    })
  }
}

const ledBy = (leader: number): number[] => [leader, ...IDS.filter((id) => id !== leader)]
