// The schema registry: clients change and read it through all nodes, and produce to a topic that validates ids.

import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { tieredConfigs } from '../../cluster/bucket.ts'
import type { Client } from '../../client/client.ts'
import { PartitionBatchArchive } from '../../client/log-copy.ts'
import type { Feature, FeatureHooks, FeatureTopic } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { setConfigs, TOPIC_RESOURCE_TYPE } from '../../client/admin.ts'
import { REGISTRY_BUGS } from './bugs.ts'
import { callRegistry, withSlowSchemaWorkers } from './endpoints.ts'
import { schemaRequestBody, SchemaHistory } from './schema-history.ts'
import { SingleWriterSubject } from './owned-subject.ts'
import { failSomeIdChecks, VALIDATED_TOPIC, SchemaValidatedProducer } from './producer.ts'
import { MultiWriterSubject } from './shared-subject.ts'

export const registry: Feature = {
  name: 'registry',
  bugs: REGISTRY_BUGS,
  moments: ['check', 'check', 'change done', 'produce'],
  counters: [
    'registrations',
    'incompatible schemas',
    'soft deletions',
    'permanent deletions',
    'config changes',
    'refused imports',
    'unknown outcomes',
    'refused batches',
    'unchecked batches',
    'compacted registry records',
  ],
  configs: ({ seed }) => ({
    'log.roll.ms': '400',
    'log.cleaner.backoff.ms': '300',
    'log.cleaner.delete.retention.ms': seed % 2 === 0 ? '0' : '500',
  }),
  create(world) {
    world.cluster.wraps.push((env, nodeId) => withSlowSchemaWorkers(world, env, nodeId))
    world.instrument(failSomeIdChecks(world))
    return new RegistryWorkload(world, new SchemaHistory(world))
  },
}

class RegistryWorkload implements FeatureHooks {
  readonly topics: readonly FeatureTopic[]
  readonly #world: World
  readonly #history: SchemaHistory
  readonly #shared: MultiWriterSubject
  readonly #owned: SingleWriterSubject[] = []
  readonly #producer: SchemaValidatedProducer
  readonly #clients: Promise<void>[] = []

  constructor(world: World, history: SchemaHistory) {
    const chance = world.simulation.chance.split('workload')
    const tiered = world.plan.tiering === undefined ? {} : tieredConfigs(chance)
    this.topics = [{ ...VALIDATED_TOPIC, configs: { ...VALIDATED_TOPIC.configs, ...tiered } }]
    this.#world = world
    this.#history = history
    this.#shared = new MultiWriterSubject(history, `${VALIDATED_TOPIC.name}-value`)
    this.#producer = new SchemaValidatedProducer(history, this.#shared)
  }

  /** Registers one shared schema for the other features' topics, so that they validate schema ids too. */
  async setUp(): Promise<void> {
    const world = this.#world
    const topics = world.topics.filter(({ hasSchema }) => hasSchema)
    if (topics.length === 0) return
    await world.spawn('registrar', async (client) => {
      const schema = this.#history.newSchema(client.chance)
      for (const { name } of topics) {
        const call = { line: `POST /subjects/${name}-value/versions`, body: schemaRequestBody(schema) }
        let reply = await callRegistry(client, call)
        for (; reply.kind !== 'ok'; reply = await callRegistry(client, call)) await client.backOff()
        world.schemaId = this.#history.acknowledge(reply.json, schema).id
        await setConfigs(client, TOPIC_RESOURCE_TYPE, name, VALIDATED_TOPIC.configs)
      }
    })
  }

  start(): void {
    for (let i = 0; i < 2; i++) {
      this.#repeat('registrar', (client) => this.#shared.step(client))
      this.#repeat('owner', (client) => this.#own(client))
    }
    this.#repeat('producer', (client) => this.#producer.sendValid(client))
    this.#repeat('careless', (client) => this.#producer.sendInvalid(client))
    this.#repeat('reader', (client) => this.#producer.follow(client))
  }

  async check(): Promise<void> {
    const world = this.#world
    if (!(await world.stage(Promise.all(this.#clients), 'the clients'))) return
    const check = (where: string): Promise<boolean> => {
      const checked = world.spawn('checker', (client) => this.#check(client))
      return world.stage(checked, where)
    }
    if (!(await check('the check'))) return
    // Cut the power, so that each node rebuilds its registry state from the compacted topic.
    for (const node of world.cluster.nodes) node.powerCut(20)
    await check('the check after a power cut')
  }

  #repeat(role: string, step: (client: Client) => Promise<void>): void {
    const world = this.#world
    const main = async (client: Client): Promise<void> => {
      while (world.phase !== 'ending') {
        await step(client)
        await client.sleep(client.chance.pick([5, 40, 120]) * world.plan.leisure)
      }
    }
    this.#clients.push(world.spawn(role, main))
  }

  async #own(client: Client): Promise<void> {
    const subject = new SingleWriterSubject(this.#history, `owned-${this.#owned.length}-value`)
    this.#owned.push(subject)
    while (subject.isCertain && this.#world.phase !== 'ending') {
      await subject.step(client)
      await client.sleep(client.chance.pick([1, 10, 60]) * this.#world.plan.leisure)
    }
  }

  async #check(client: Client): Promise<void> {
    const world = this.#world
    await world.until(() => world.cluster.isServing)
    await this.#shared.registerOne(client)
    for (const subject of [this.#shared, ...this.#owned]) {
      for (const id of world.cluster.ids) {
        while (!(await subject.check(client, id))) await client.backOff()
      }
    }
    await this.#producer.check(client)
    const log = new PartitionBatchArchive({ topic: SCHEMAS_TOPIC, partition: 0 })
    await log.catchUp(client)
    const kept = log.batches.flatMap(({ entries }) => entries).length
    world.count('compacted registry records', log.nextOffset - kept)
  }
}
