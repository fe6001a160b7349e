// The registry simulation: clients change and read the schema registry through all nodes, and produce to a topic that validates ids.

import { SCHEMAS_TOPIC } from '../../../../src/controller/internal-topics.ts'
import { tieredConfigs } from '../../cluster/bucket.ts'
import type { SeedOptions, SeedResult } from '../../runner/summary.ts'
import type { Client } from '../../client/client.ts'
import { LogCopy } from '../../client/log-copy.ts'
import { runWorkload, STAGE_MS_MAX, stuck, type Workload } from '../../world/feature.ts'
import type { WorkloadWorld } from '../../world/world.ts'
import { RegistryEndpoints } from './endpoints.ts'
import { SchemaLedger } from './ledger.ts'
import { OwnedSubject } from './owned-subject.ts'
import { failSomeIdChecks, VALIDATED_TOPIC, ValidatedProducer } from './producer.ts'
import { SharedSubject } from './shared-subject.ts'

export function runRegistrySeed(options: SeedOptions): Promise<SeedResult> {
  const endpoints = new RegistryEndpoints()
  // No released build has the registry.
  return runWorkload(
    { ...options, builds: 'one' },
    {
      moments: ['check', 'check', 'change done', 'produce'],
      counters: [
        ...['registrations', 'incompatible schemas', 'soft deletions', 'permanent deletions'],
        ...['config changes', 'refused imports', 'unknown outcomes', 'refused batches'],
        ...['unchecked batches', 'compacted registry records'],
      ],
      configs: {
        'log.roll.ms': '400',
        'log.cleaner.backoff.ms': '300',
        'log.cleaner.delete.retention.ms': options.seed % 2 === 0 ? '0' : '500',
      },
      instrument: (world) => [endpoints.attach(world), failSomeIdChecks(world)],
      create: (world) => new RegistryWorkload(world, new SchemaLedger(world, endpoints)),
    },
  )
}

class RegistryWorkload implements Workload {
  readonly topics: Workload['topics']
  readonly #world: WorkloadWorld
  readonly #ledger: SchemaLedger
  readonly #shared: SharedSubject
  readonly #owned: OwnedSubject[] = []
  readonly #producer: ValidatedProducer
  readonly #clients: Promise<void>[] = []

  constructor(world: WorkloadWorld, ledger: SchemaLedger) {
    const chance = world.simulation.chance.split('workload')
    const tiered = world.plan.tiering === undefined ? {} : tieredConfigs(chance)
    this.topics = [{ ...VALIDATED_TOPIC, configs: { ...VALIDATED_TOPIC.configs, ...tiered } }]
    this.#world = world
    this.#ledger = ledger
    this.#shared = new SharedSubject(ledger, `${VALIDATED_TOPIC.name}-value`)
    this.#producer = new ValidatedProducer(ledger, this.#shared)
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

  async finish(): Promise<void> {
    const world = this.#world
    world.phase = 'ending'
    if (!(await world.stage(Promise.all(this.#clients), STAGE_MS_MAX, stuck('the clients')))) return
    const check = (where: string): Promise<boolean> => {
      const checked = world.spawn('checker', (client) => this.#check(client))
      return world.stage(checked, STAGE_MS_MAX, stuck(where))
    }
    if (!(await check('the check'))) return
    // Every table is rebuilt from what compaction has left.
    for (const node of world.rig.nodes) node.powerCut(20)
    await check('the check after a power cut')
  }

  #repeat(role: string, step: (client: Client) => Promise<void>): void {
    const world = this.#world
    const main = async (client: Client): Promise<void> => {
      while (world.phase !== 'ending') {
        await step(client)
        await client.backOff()
      }
    }
    this.#clients.push(world.spawn(role, main))
  }

  async #own(client: Client): Promise<void> {
    const subject = new OwnedSubject(this.#ledger, `owned-${this.#owned.length}-value`)
    this.#owned.push(subject)
    while (subject.isCertain && this.#world.phase !== 'ending') {
      await subject.step(client)
      await client.sleep(client.chance.pick([1, 10, 60]))
    }
  }

  async #check(client: Client): Promise<void> {
    const world = this.#world
    await world.until(() => world.rig.nodes.every(({ isUp }) => isUp))
    await this.#shared.registerOne(client)
    for (const subject of [this.#shared, ...this.#owned]) {
      for (const { id } of world.rig.nodes) {
        while (!(await subject.check(client, id))) await client.backOff()
      }
    }
    await this.#producer.check(client)
    const log = new LogCopy({ topic: SCHEMAS_TOPIC, partition: 0 })
    await log.catchUp(client)
    const kept = log.batches.flatMap(({ entries }) => entries).length
    world.count('compacted registry records', log.nextOffset - kept)
  }
}
