// Checks law R15.8 with real librdkafka: it finds no truncation after ordinary leader changes, and still finds a real loss.
// The consumers belong to no group, so that no coordinator corrects their positions.

import { cpSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { pythonWithNewestClients } from '../../../harness/install/provide.ts'
import { CHRONIK } from '../../../harness/paths.ts'
import type { Program } from '../../../harness/program.ts'
import { waitFor } from '../../../harness/wait.ts'
import { createTopic, describeTopics } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { addressesOf } from '#commands/testbed/clients/addresses.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { run } from '#commands/testbed/processes/process.ts'
import { ROLLED_BACK_FILE } from '#foundation/base/features/rollback-terms.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { equal } from '../clients/host.ts'
import type { Suite, SuiteContext } from '../suite.ts'

const CONSUMER = path.join(import.meta.dirname, '../clients/positions.py')
const WAIT_MS = 120_000
const RECORDS_PER_EPOCH = 5

export const truncationSuite: Suite = {
  name: 'truncation',
  needs: ['python-newest'],
  async tests(context) {
    if (context.server.kind !== 'chronik') return []
    const nodes = new ClusterProcesses({
      directory: path.join(context.directory, 'truncation'),
      nodes: 3,
      portBase: await context.freePorts(PORTS_PER_CLUSTER),
      settings: ['--set', 'chronik.health.demotion.enable=false', '--set', 'auto.leader.rebalance.enable=false'],
    })
    context.afterSuite(() => nodes.close())
    await nodes.open()
    const topic = (name: string): Promise<ModelledTopic> => new ModelledTopic(context, nodes, name).create()
    return [
      {
        name: 'librdkafka keeps a position beyond the end of its epoch',
        run: async () => keepsPosition(await topic('intact')),
        timeoutMs: WAIT_MS,
      },
      {
        name: 'librdkafka resumes at each of two losses, with leader changes before and after them',
        run: async () => resumesAtLosses(await topic('lossy'), nodes),
        timeoutMs: 3 * WAIT_MS,
      },
    ]
  },
}

/** A seek gives the client the mismatch of epoch and offset that a late Fetch response otherwise causes by chance. */
async function keepsPosition(topic: ModelledTopic): Promise<void> {
  const firstEpoch = await topic.leaderEpoch()
  await topic.writeEpochs('intact', 3)
  const offset = topic.records.length - 2
  const consumer = topic.follow(String(offset), String(firstEpoch))
  await receives(consumer, [topic.records[0]!, ...topic.records.slice(offset)])
}

async function resumesAtLosses(topic: ModelledTopic, nodes: ClusterProcesses): Promise<void> {
  const consumer = topic.follow()
  const expected: string[] = []
  const onAll = (step: (id: number) => Promise<unknown>) => Promise.all(nodes.ids.map(step))
  expected.push(...(await topic.writeEpochs('first', 2)))
  // The consumer's position is in an epoch that the snapshot holds, and then in one that it lacks.
  for (const round of [1, 2]) {
    const kept = await waitFor('a snapshot that causes no election', WAIT_MS, async () => {
      const epoch = await topic.leaderEpoch()
      for (const id of nodes.ids) nodes.pause(id)
      for (const id of nodes.ids) copyDirectory(nodes.dataOf(id), `${nodes.dataOf(id)}.snapshot`)
      for (const id of nodes.ids) nodes.resume(id)
      return (await topic.leaderEpoch()) === epoch && topic.records.length
    })
    expected.push(...(await topic.writeEpochs(`lost-${round}`, round)))
    await receives(consumer, expected)

    // The consumer sleeps until the log has grown past its position, so that only the epochs show the loss.
    consumer.signal('SIGSTOP')
    await onAll((id) => nodes.kill(id))
    for (const id of nodes.ids) {
      copyDirectory(`${nodes.dataOf(id)}.snapshot`, nodes.dataOf(id))
      writeFileSync(path.join(nodes.dataOf(id), ROLLED_BACK_FILE), '')
    }
    const accepted = waitFor('the loss to be accepted', WAIT_MS, () =>
      topic.succeeds('cluster accept-loss --all --yes'),
    )
    await Promise.all([onAll((id) => nodes.start(id)), accepted])
    topic.records.length = kept
    expected.push(...(await topic.writeEpochs(`new-${round}`, 3)))
    consumer.signal('SIGCONT')
    await receives(consumer, expected)
  }
}

function copyDirectory(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true })
  cpSync(from, to, { recursive: true })
}

async function receives(consumer: Program, expected: readonly string[]): Promise<void> {
  await consumer.says(new RegExp(`^${expected.at(-1)}$`, 'm'), WAIT_MS)
  equal(consumer.stdout.trim().split('\n'), expected, 'the records that the consumer received')
}

/** A topic of one partition, and what it must hold. */
class ModelledTopic {
  /** As the consumer prints them. */
  readonly records: string[] = []
  readonly #context: SuiteContext
  readonly #nodes: ClusterProcesses
  readonly #name: string

  constructor(context: SuiteContext, nodes: ClusterProcesses, name: string) {
    this.#context = context
    this.#nodes = nodes
    this.#name = name
  }

  async create(): Promise<this> {
    await this.#connected((cluster) => createTopic(cluster, { name: this.#name, partitions: 1, replicationFactor: 3 }))
    await this.#awaitSync()
    return this
  }

  follow(...position: string[]): Program {
    return this.#context.start(pythonWithNewestClients, [CONSUMER, this.#nodes.bootstrap(), this.#name, ...position])
  }

  async leaderEpoch(): Promise<number> {
    await this.#awaitSync()
    const [described] = await this.#connected((cluster) => describeTopics(cluster, [this.#name]))
    return described!.partitions[0]!.leaderEpoch
  }

  /** Moves the leader after the records of each epoch. Returns the new records. */
  async writeEpochs(value: string, epochs: number): Promise<string[]> {
    const from = this.records.length
    for (let i = 0; i < epochs; i++) {
      await this.#awaitSync()
      await this.#connected(async (cluster) => {
        const producer = new Producer(cluster)
        for (let n = 0; n < RECORDS_PER_EPOCH; n++) {
          await producer.send({ topic: this.#name, partition: 0, key: null, value: Buffer.from(value) })
          this.records.push(`${this.records.length} ${value}`)
        }
        await producer.close()
      })
      await waitFor('a new leader', WAIT_MS, () => this.succeeds(`cluster transfer-leader ${this.#name} 0`))
    }
    return this.records.slice(from)
  }

  async succeeds(command: string): Promise<boolean> {
    const args = [...command.split(' '), '--http', `127.0.0.1:${this.#nodes.httpPort(1)}`]
    return (await run(CHRONIK, args, { timeoutMs: WAIT_MS })).code === 0
  }

  async #awaitSync(): Promise<void> {
    await waitFor('all replicas to be in sync', WAIT_MS, () => this.succeeds('cluster wait'))
  }

  async #connected<T>(use: (cluster: Cluster) => Promise<T>): Promise<T> {
    const bootstrap = addressesOf(this.#nodes.bootstrap())
    const cluster = new Cluster(nodeEnv({ log: { level: 'silent' } }), { bootstrap })
    try {
      return await use(cluster)
    } finally {
      cluster.close()
    }
  }
}
