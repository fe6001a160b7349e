// Runs Apache Kafka nodes as local processes, behind the same interface as Chronik's `ClusterProcesses`. Each node is both broker and
// controller, as is usual in three-node clusters.

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { KAFKA_JVM_FLAGS, KafkaServer } from './kafka-server.ts'

export interface KafkaOptions {
  readonly directory: string
  readonly nodes: number
  /** The first of the 20 ports that the nodes use. */
  readonly portBase: number
  /** Additional lines for server.properties. */
  readonly settings: readonly string[]
  /** Additional lines for one node, which override all others. */
  readonly settingsOf?: (id: number) => readonly string[]
  /** Listeners in addition to the plaintext one, as NAME://host:port. */
  readonly moreListeners?: readonly string[]
  readonly jvmFlags?: readonly string[]
  readonly startMsMax?: number
}

/** The non-default Kafka configs of a three-node cluster. */
export const clusterSettings: readonly string[] = [
  'default.replication.factor=3',
  'min.insync.replicas=2',
  'num.replica.fetchers=2',
  'offsets.topic.replication.factor=3',
  'transaction.state.log.replication.factor=3',
  'transaction.state.log.min.isr=2',
  'share.coordinator.state.topic.replication.factor=3',
]

export class KafkaProcesses {
  readonly ids: readonly number[]
  readonly #portBase: number
  readonly #servers: ReadonlyMap<number, KafkaServer>

  constructor({
    directory,
    nodes,
    portBase,
    settings,
    settingsOf = () => [],
    moreListeners = [],
    jvmFlags = KAFKA_JVM_FLAGS,
    startMsMax,
  }: KafkaOptions) {
    this.#portBase = portBase
    this.ids = Array.from({ length: nodes }, (_, i) => i + 1)
    const voters = this.ids.map((id) => `${id}@127.0.0.1:${this.kafkaPort(id) + 1}`).join(',')
    const together = [`controller.quorum.voters=${voters}`, ...clusterSettings]
    this.#servers = new Map(
      this.ids.map((id) => {
        const home = path.join(directory, `node-${id}`)
        mkdirSync(home, { recursive: true })
        const all = [...(nodes > 1 ? together : []), ...settings, ...settingsOf(id)]
        const port = this.kafkaPort(id)
        const options = { directory: home, port, nodeId: id, settings: all, moreListeners, jvmFlags, startMsMax }
        return [id, new KafkaServer(options)]
      }),
    )
    process.once('exit', this.#killAll)
  }

  kafkaPort(id: number): number {
    return this.#portBase + 2 * id
  }

  pidOf(id: number): number | undefined {
    return this.#servers.get(id)?.pid
  }

  bootstrap(ids: readonly number[] = this.ids): string {
    return ids.map((id) => `127.0.0.1:${this.kafkaPort(id)}`).join(',')
  }

  async open(): Promise<void> {
    await Promise.all(this.ids.map((id) => this.start(id)))
  }

  async start(id: number): Promise<number> {
    return this.#server(id).start()
  }

  async kill(id: number): Promise<void> {
    await this.#server(id).kill()
  }

  async stop(id: number): Promise<void> {
    await this.#server(id).stop()
  }

  pause(id: number): void {
    this.#server(id).signal('SIGSTOP')
  }

  resume(id: number): void {
    this.#server(id).signal('SIGCONT')
  }

  #server(id: number): KafkaServer {
    const server = this.#servers.get(id)
    if (server === undefined) throw new Error(`there is no node ${id}`)
    return server
  }

  tail(id: number): string {
    return this.#server(id).tail()
  }

  readonly #killAll = (): void => {
    for (const server of this.#servers.values()) server.signal('SIGKILL')
  }

  async close(): Promise<void> {
    process.off('exit', this.#killAll)
    await Promise.all(this.ids.map((id) => this.kill(id)))
  }
}
