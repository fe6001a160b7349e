// A cluster, its warehouse and its Iceberg writers, with the faults that hit them.

import { alterConfig } from '#clients/client/admin/configs.ts'
import { describeIceberg, dropIcebergTable } from '#clients/client/admin/iceberg.ts'
import { isRequestFailure, RequestError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { Env, Logger } from '#foundation/env/env.ts'
import type { OutgoingHttp } from '#foundation/env/outgoing-http.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { SimHost } from '#foundation/env/sim/sim-host.ts'
import { RestCatalogClient } from '#side-processes/iceberg/catalog/rest/rest-client.ts'
import { answerOf, FAKE_CATALOG_URL, type FakeRestCatalog } from '#side-processes/iceberg/testing/fake-rest-catalog.ts'
import { MemoryConverter } from '#side-processes/iceberg/testing/memory-converter.ts'
import { IcebergWriter } from '#side-processes/iceberg/writer/iceberg-writer.ts'
import { ControllerPointer } from '#side-processes/iceberg/writer/table-contexts.ts'
import type { SchemaSource } from '#side-processes/query/query.ts'
import type { ClusterHandle } from '../../cluster/handle.ts'
import { RESTART_CHECK_INTERVAL_MS } from '../../cluster/side-cluster.ts'
import { formatErrorStack, type ProblemName } from '../../world/problems.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import { type IcebergFault, type IcebergPlan, ORDERS, TRIMMED } from './plan.ts'
import { SCHEMAS } from './records.ts'
import { SimWarehouse } from './warehouse.ts'

const CLIENT = { requestTimeoutMs: 2_000 }

export interface WriterProcess {
  readonly host: SimHost
  readonly env: Env
  readonly writer: IcebergWriter
  readonly converter: MemoryConverter
  readonly ended: Promise<void>
}

/** For one of several clusters that use the same warehouse. */
export interface SharedLake {
  readonly name: string
  readonly warehouse: SimWarehouse | undefined
  readonly catalog: FakeRestCatalog | undefined
}

export class Lakehouse {
  readonly world: World
  readonly plan: IcebergPlan
  readonly chance: Prng
  readonly cluster: ClusterHandle
  /** The operator's. */
  readonly env: Env
  readonly client: Cluster
  readonly warehouse: SimWarehouse
  /** Without those that were killed or told to stop. */
  readonly writers = new Set<WriterProcess>()
  /** The topics whose tables the fault `drop-table` may drop. */
  readonly droppable: string[] = []
  /** The process that wrote each object. */
  readonly #authors = new Map<string, WriterProcess>()
  readonly #shared: SharedLake | undefined
  #registryOutages = 0
  #processes = 0

  constructor(world: World, plan: IcebergPlan, cluster: ClusterHandle, shared?: SharedLake) {
    const env = world.simulation.host(`${shared?.name ?? 'lake'}-operator`).boot()
    this.#shared = shared
    this.env = env
    this.world = world
    this.plan = plan
    this.chance = world.simulation.chance.split(shared?.name ?? 'iceberg')
    this.cluster = cluster
    this.client = this.cluster.client(env, CLIENT)
    this.warehouse = shared?.warehouse ?? new SimWarehouse(world, env)
  }

  report(name: ProblemName, where: string, text: string): void {
    this.world.report({ name, where, text })
  }

  guarded(work: Promise<unknown>): Promise<void> {
    return work.then(
      () => undefined,
      (error: unknown) => this.report('client-failed', 'the Iceberg scenario', formatErrorStack(error)),
    )
  }

  untilServing(): Promise<void> {
    return this.world.until(() => this.cluster.isServing, RESTART_CHECK_INTERVAL_MS)
  }

  /** Repeats an operator's request until the cluster has carried it out. */
  async insist<T>(request: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await request()
      } catch (error) {
        if (!isRequestFailure(error)) throw error
        this.world.note(`repeating a request: ${String(error)}`)
        await this.world.sleep(200)
      }
    }
  }

  /** A late start leaves a backlog, and a log that compaction and DeleteRecords have already changed. */
  startWriters(withinMs: number): void {
    for (let i = 0; i < this.plan.writers; i++)
      this.world.simulation.after(this.chance.below(withinMs), () => this.startWriter())
  }

  startWriter(): void {
    const { world, plan } = this
    const host = world.simulation.host(`${this.#shared?.name ?? ''}writer-${++this.#processes}`)
    const env = host.boot()
    const converter = new MemoryConverter({ bytesMax: plan.conversionBytesMax })
    const writer = new IcebergWriter({
      ...this.accessOf(env, { onPut: (name) => this.#authors.set(name, process) }),
      log: this.#logOf(host.name, env.log),
      name: host.name,
      converter,
      limits: plan.limits,
      maintenanceLimits: plan.maintenanceLimits,
    })
    const ended = writer
      .run()
      .catch((error: unknown) => this.report('client-failed', host.name, formatErrorStack(error)))
    const process: WriterProcess = { host, env, writer, converter, ended }
    this.writers.add(process)
    world.operations += 1
  }

  /** How a process reaches the cluster, the registry, the warehouse and the catalog. */
  accessOf(env: Env, hooks: { onPut?: (name: string) => void; onRequest?: () => void } = {}) {
    const catalog = this.#shared?.catalog
    const pause = (): Promise<unknown> => sleepFor(env.timers, this.chance.below(20))
    const send: OutgoingHttp['send'] = async (request) => {
      hooks.onRequest?.()
      await pause()
      const response = await catalog!.send(request)
      await pause()
      const isCommit = request.body !== undefined && request.url.endsWith(ORDERS)
      return isCommit && this.chance.chance(0.1) ? answerOf(503, {}) : response
    }
    const url = FAKE_CATALOG_URL
    return {
      cluster: this.cluster.client(env, CLIENT),
      registry: this.#registryOf(env),
      openWarehouse: () => this.warehouse.storeOf(env, hooks.onPut ?? (() => undefined), hooks.onRequest),
      externalCatalog: catalog && {
        url,
        client: new RestCatalogClient({ env: { clock: env.clock, outgoingHttp: { send } }, url, properties: {} }),
      },
    }
  }

  /** Stops the writer as a signal would. */
  async stopWriter(process: WriterProcess): Promise<void> {
    this.writers.delete(process)
    process.writer.stop()
    await process.ended
    this.#end(process)
  }

  async dropTable(topic: string): Promise<void> {
    const table = (await this.insist(() => describeIceberg(this.client))).tables.find((one) => one.topic === topic)
    if (table === undefined) return
    await this.insist(() => dropIcebergTable(this.client, table))
    this.world.count('tables dropped')
  }

  async inject({ name, atMs, forMs }: IcebergFault): Promise<void> {
    const { world, chance, cluster, warehouse } = this
    await world.sleep(atMs)
    world.note(`${name} for ${forMs} ms`)
    const running = [...this.writers].filter(({ host }) => !host.paused)
    const victim = running.length === 0 ? undefined : chance.pick(running)
    const lasting = async (change: (by: 1 | -1) => unknown): Promise<void> => {
      await change(1)
      await world.sleep(forMs)
      await change(-1)
    }
    const strikes: Record<IcebergFault['name'], () => Promise<void> | undefined | void> = {
      'kill-writer': () => victim && this.#kill(victim, forMs),
      'stop-writer': () => victim && this.stopWriter(victim).then(() => this.startWriter()),
      'pause-writer': () => victim && this.#pause(victim, forMs),
      'crash-node': () => cluster.crash(chance.pick(cluster.ids), chance.pick(['cut', 'kill'] as const), forMs),
      'isolate-node': () => this.#isolate(forMs),
      'store-down': () => lasting((by) => (warehouse.faults.down += by)),
      'store-flaky': () => lasting((by) => (warehouse.faults.flaky += by)),
      'store-slow': () => lasting((by) => (warehouse.faults.slow += by)),
      'registry-down': () => lasting((by) => (this.#registryOutages += by)),
      'mode-off': () => lasting((by) => this.#setMode(TRIMMED, by > 0 ? 'off' : 'raw')),
      'drop-table': () => this.dropTable(chance.pick(this.droppable)),
    }
    await strikes[name]()
  }

  /** Hits commits at the moment that matters most. Returns the function that ends it. */
  disturbCommits(): () => void {
    const { world, chance, plan } = this
    /** The requests that their writers have given up on. Each arrives just before the next commit through the same pointer. */
    const abandoned = new Map<ControllerPointer, () => Promise<unknown>>()
    return replaceMethod(ControllerPointer.prototype, 'swap', async (self, swap, [change]) => {
      const late = abandoned.get(self)
      if (abandoned.delete(self)) await Promise.allSettled([late!()])
      const author = this.#authors.get(change.metadataName)
      // A rewrite's process is not a writer's.
      if (author === undefined)
        return swap(change).then((outcome) => (chance.chance(plan.commitFaults) ? 'unknown' : outcome))
      if (!world.isFaulty || !this.writers.has(author) || !chance.chance(plan.commitFaults)) return swap(change)
      const fault = chance.pick(['lost', 'lost', 'delayed', 'abandoned', 'killed', 'paused'] as const)
      world.note(`the commit of ${change.metadataName} is ${fault}`)
      world.count(`commits ${fault}`)
      world.featureFaults += 1
      if (fault === 'lost') return swap(change).then(() => 'unknown' as const)
      if (fault === 'abandoned') {
        abandoned.set(self, () => swap(change))
        throw new RequestError('timed-out', 'neither the commit nor the reload got a response')
      }
      if (fault === 'delayed') {
        // Nobody waits for this request any more, so nobody learns its error either.
        author.env.timers.after(chance.pick([5, 20, 1_500]), () => void Promise.allSettled([swap(change)]))
        return 'unknown'
      }
      if (fault === 'killed')
        world.simulation.after(chance.below(4), () => void this.#kill(author, chance.below(1_000)))
      else void this.#pause(author, chance.between(100, 3_000))
      await sleepFor(author.env.timers, 0)
      return swap(change)
    })
  }

  #setMode(name: string, mode: string): Promise<void> {
    return this.insist(() => alterConfig(this.client, { type: 'topic', name }, { 'chronik.iceberg.mode': mode }))
  }

  async #kill(process: WriterProcess, downMs: number): Promise<void> {
    if (!this.writers.delete(process)) return
    this.#end(process)
    this.world.count('writers killed')
    await this.world.sleep(downMs)
    this.startWriter()
  }

  #end({ host, writer }: WriterProcess): void {
    const { commits, mergedFiles, deletedObjects } = writer.progress
    host.kill()
    this.world.count('commits', commits)
    this.world.count('files merged', mergedFiles)
    this.world.count('objects deleted', deletedObjects)
  }

  /** If the pause outlasts the lease, another writer takes over, and this one resumes as a zombie. */
  async #pause(process: WriterProcess, forMs: number): Promise<void> {
    if (process.host.paused) return
    process.host.pause()
    await this.world.sleep(forMs)
    if (process.host.alive) process.host.resume()
  }

  /** Partitions a node from its peers while clients can still reach it, so that it acts as a stale leader. */
  async #isolate(forMs: number): Promise<void> {
    const { network } = this.world.simulation
    const names = this.cluster.ids.map((id) => this.cluster.host(id).name)
    const one = this.chance.pick(names)
    const pairs = names.filter((name) => name !== one).flatMap((name) => [[one, name] as const, [name, one] as const])
    for (const [a, b] of pairs) network.block(a, b)
    await this.world.sleep(forMs)
    for (const [a, b] of pairs) network.unblock(a, b)
  }

  #registryOf({ timers }: Env): SchemaSource {
    const respond = async <T>(response: T): Promise<T> => {
      await sleepFor(timers, this.#registryOutages > 0 ? 300 : 2)
      if (this.#registryOutages === 0 && !(this.world.isFaulty && this.chance.chance(0.1))) return response
      this.world.count('registry requests failed')
      throw new Error('the registry is down')
    }
    return {
      byId: (schemaId) => respond(('id' in schemaId ? SCHEMAS.get(schemaId.id) : undefined) ?? 'no such schema'),
      versions: () => respond([...SCHEMAS.values()]),
    }
  }

  /** A writer survives an unexpected error of one table, so its log is the only place where one shows. */
  #logOf(name: string, log: Logger): Logger {
    return {
      debug: (message, fields) => log.debug(message, fields),
      info: (message, fields) => log.info(message, fields),
      warn: (message, fields) => {
        if (String(fields?.['reason']).includes('still open')) this.world.count('open transactions reported')
        log.warn(message, fields)
      },
      error: (message, fields) => this.report('client-failed', name, `${message}: ${JSON.stringify(fields)}`),
      child: (fields) => this.#logOf(name, log.child(fields)),
    }
  }
}
