// An operator who rewrites tables beside the writers: erases a key, perhaps with a purge, and decodes rows whose schema has turned up.
// The process may be killed, and the command is then repeated.

import { Failure } from '#foundation/base/failure.ts'
import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import type { Env } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { Converter, RowChange } from '#side-processes/iceberg/convert/converter.ts'
import { purgeTable } from '#side-processes/iceberg/rewrite/purge.ts'
import { SharedTable } from '#side-processes/iceberg/rewrite/shared-table.ts'
import { TableRewrite } from '#side-processes/iceberg/rewrite/table-rewrite.ts'
import type { TableCheckpoint } from '#side-processes/iceberg/table/checkpoint.ts'
import { IcebergTableError } from '#side-processes/iceberg/table/table-error.ts'
import { MemoryConverter } from '#side-processes/iceberg/testing/memory-converter.ts'
import { ClaimLost } from '#side-processes/iceberg/writer/table-contexts.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { isRequestFailure } from '#clients/client/client-error.ts'
import type { Lakehouse } from './lakehouse.ts'
import { ORDERS, TIMELINE_MS, TRIMMED } from './plan.ts'
import { SCHEMAS } from './records.ts'

/** The only key that is erased. */
export const ERASED_KEY = '0'
const ATTEMPTS_MAX = 6

/** A rewrite that has reported success. */
export interface FinishedRewrite {
  readonly uuid: string
  readonly kind: RowChange['kind']
  /** From this commit on, no row below the checkpoint has the key, or an error. */
  readonly commitCount: number
  readonly checkpoint: TableCheckpoint
}

const ERASE: RowChange = { kind: 'erase', keys: new Set([Buffer.from(ERASED_KEY).toString('hex')]) }
/** This registry also has the schema that the writers' lacks. */
const DECODE: RowChange = {
  kind: 'decode',
  topic: ORDERS,
  mode: 'schema',
  registry: {
    byId: (schemaId) => Promise.resolve(('id' in schemaId ? SCHEMAS.get(schemaId.id) : undefined) ?? SCHEMAS.get(4)!),
    versions: () => Promise.resolve([]),
  },
}

export class Rewrites {
  readonly finished: FinishedRewrite[] = []
  /** The objects that a purge has deleted, without waiting for queries. */
  readonly purged = new Set<string>()
  readonly #lake: Lakehouse
  readonly #chance: Prng
  #processes = 0

  constructor(lake: Lakehouse) {
    this.#lake = lake
    this.#chance = lake.world.simulation.chance.split('iceberg rewrites')
  }

  async run(): Promise<void> {
    await Promise.all([this.#repeat(ORDERS, DECODE), this.#repeat(this.#chance.pick([ORDERS, TRIMMED]), ERASE)])
  }

  async #repeat(topic: string, change: RowChange): Promise<void> {
    const { world } = this.#lake
    const chance = this.#chance
    await world.sleep(chance.between(2_000, TIMELINE_MS - 1_000))
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const host = world.simulation.host(`rewrite-${++this.#processes}`)
      const ended = this.#rewrite(host.boot(), topic, change).catch((error: unknown) => {
        const isExpected = [Failure, ClaimLost, IcebergTableError, ObjectStoreError].some(
          (type) => error instanceof type,
        )
        if (!isExpected && !isRequestFailure(error)) throw error
        world.note(`a rewrite has failed: ${String(error)}`)
        return false
      })
      const killed = chance.chance(0.3) ? [world.sleep(chance.below(1_500)).then(() => undefined)] : []
      const isDone = await Promise.race([ended, ...killed])
      host.kill()
      if (isDone === true) return
      if (isDone === undefined) world.count('rewrites killed')
      await world.sleep(500)
    }
  }

  async #rewrite(env: Env, topic: string, change: RowChange): Promise<boolean> {
    const lake = this.#lake
    const chance = this.#chance
    const cluster = lake.cluster.client(env, { requestTimeoutMs: 2_000 })
    const { clusterId, tables } = await describeIceberg(cluster)
    const state = tables.find((table) => table.topic === topic)
    if (state === undefined) return false
    const shared = await SharedTable.open({
      cluster,
      state,
      clusterId,
      openWarehouse: () => this.#storeOf(env),
      signal: new AbortController().signal,
      warehouseLeaseMs: lake.plan.limits.warehouseLeaseMs,
    })
    const memory = new MemoryConverter()
    // Slow, so that the writer merges files meanwhile.
    const converter: Pick<Converter, 'rewrite'> = {
      rewrite: (request) => sleepFor(env.timers, chance.below(400)).then(() => memory.rewrite(request)),
    }
    const options = { converter, change, filesPerCommitMax: chance.pick([1, 3, 100]), onProgress: () => {} }
    const rewrite = new TableRewrite(shared, options)
    const { uuid, checkpoint } = await rewrite.run()
    const commitCount = await shared.withCurrent((table) => Promise.resolve(table.commitCount))
    this.finished.push({ uuid, kind: change.kind, commitCount, checkpoint })
    lake.world.count('files rewritten', rewrite.counts.rewrittenFiles)
    if (change.kind === 'erase' && chance.chance(0.5)) {
      lake.world.count('files purged', (await purgeTable(shared, () => {})).deletedFiles)
    }
    return true
  }

  #storeOf(env: Env): ObjectStore {
    const store = this.#lake.warehouse.storeOf(env, () => undefined)
    return {
      ...store,
      delete: (names) => {
        for (const name of names) this.purged.add(name)
        return store.delete(names)
      },
    }
  }
}
