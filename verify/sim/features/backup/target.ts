// The new cluster into which the backup is restored, and the comparison of its topics and groups with the backup.

import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { dumpLog } from '#node/server/testing/linked.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { formatTopicPartition } from '../../client/client.ts'
import { type Command, COMMAND_CLIENT_OPTIONS, describeOutcome, runCommand } from '../../client/command.ts'
import { groupOffsetOf } from '../../client/group-offsets.ts'
import { restoreOnce } from '../../client/restore.ts'
import { bucketConfig } from '../../cluster/bucket.ts'
import { RESTART_CHECK_INTERVAL_MS, SecondaryCluster } from '../../cluster/side-cluster.ts'
import { recoveryOfCluster } from '../../world/recovery.ts'
import type { World } from '../../world/world.ts'
import { formatGroupOffset, type SourceHistory } from './check-point.ts'
import { findRestoreFault, type RestoredPartition, tornRecordsOf } from './check-restored.ts'
import { BACKUP_NAME, type BackedUpPartition, backupStoreOf, type RestoredPoint } from './store.ts'

const CONFIG = {
  ...SMALL_INTERNAL_TOPICS,
  'log.segment.bytes': '4096',
  // The comparison must see what the backup held, so nothing is compacted here.
  'log.cleaner.backoff.ms': '3600000',
}
const RETRY_MS = 200
/** How long the leaders may take to abort the transactions that the backup left open. */
const ABORT_MS_MAX = 5_000

export class RestoreTarget {
  readonly #world: World
  readonly #chance: Prng
  readonly #cluster: SecondaryCluster

  constructor(world: World) {
    const { tiering, configs } = world.plan
    // A restore brings the groups' configs, which must be within this cluster's bounds.
    const groupBounds = Object.fromEntries(
      Object.entries(configs).filter(([name]) => /^group\.\w+\.m(in|ax)\./.test(name)),
    )
    this.#world = world
    this.#chance = world.simulation.chance.split('restore target')
    this.#cluster = new SecondaryCluster(world, {
      hostPrefix: 'restored',
      nodes: this.#chance.chance(0.1) ? 3 : 1,
      config: { ...(tiering && bucketConfig(tiering)), ...groupBounds, ...CONFIG },
      // Batches go directly to segments, so that segments are sealed and uploaded during the restore.
      bounds: { storage: { directBytesMin: 1 }, ...(tiering && { tiering: tiering.bounds }) },
    })
  }

  get cluster(): SecondaryCluster {
    return this.#cluster
  }

  /** Starts the cluster, and runs `chronik restore` until it is complete. The first attempt may be killed, or lose a node. */
  async restore(atMs: number | undefined, { partitions, mode }: RestoredPoint): Promise<void> {
    const [world, chance, cluster] = [this.#world, this.#chance, this.#cluster]
    const names = [...new Set(Array.from(partitions.values(), ({ topic }) => topic))]
    const isDisturbed = chance.chance(0.5)
    this.#supervise()
    for (let attempt = 1; ; attempt++) {
      await world.until(() => cluster.isServing)
      const command = runCommand(world, { host: `restore.${attempt}`, cluster }, async (client, env) => {
        const store = backupStoreOf(world, env)
        const backup = (await PointInTimeBackupView.open(store, { backup: BACKUP_NAME, atMs }))!
        const options = {
          env,
          cluster: client,
          store,
          backup,
          topics: undefined,
          sealer: undefined,
          transactions: mode,
        }
        await restoreOnce(options, { names, isRepeated: attempt > 1 })
      })
      if (attempt === 1 && isDisturbed) await this.#disturb(command)
      const outcome = await command.outcome
      world.note(`restore: ${describeOutcome(outcome)}`)
      if (outcome.kind === 'done') return
      if (!isDisturbed) throw new Error(`a restore without faults ${describeOutcome(outcome)}`)
      world.count('restores resumed')
      await world.sleep(RETRY_MS)
    }
  }

  async check(point: RestoredPoint, { logs }: SourceHistory): Promise<void> {
    const world = this.#world
    const client = this.#cluster.client(world.simulation.host('restore-auditor').boot(), COMMAND_CLIENT_OPTIONS)
    await world.until(() => this.#cluster.isServing)
    for (const [where, partition] of point.partitions) {
      const [restored, source] = [await this.#read(client, partition), logs.get(where)!]
      const text = findRestoreFault(restored, partition, { ...point, source })
      if (text !== undefined) return world.report({ name: 'restore-differs', where, text })
      world.count('restored records compared', restored.uncommitted.records.length)
      world.count('committed records aborted by a restore', tornRecordsOf(partition, source).length)
    }
    for (const stored of point.offsets) {
      const partition = point.partitions.get(formatTopicPartition(stored))
      if (partition === undefined) continue
      const [found, wanted] = [
        await groupOffsetOf(client, stored.group, stored),
        stored.offset >= (partition.emptyFrom ?? Infinity) ? partition.end : Math.min(stored.offset, partition.end),
      ]
      world.count('restored offsets compared')
      if (found === wanted) continue
      world.report({ name: 'restore-differs', where: formatGroupOffset(stored), text: `${found} instead of ${wanted}` })
    }
    if (!point.isWhole) return
    const recovery = recoveryOfCluster(client, (place) => point.partitions.get(formatTopicPartition(place))?.emptyFrom)
    await world.checkRecovery('the restored cluster', recovery)
    world.count('restores with a cut')
  }

  /** Switches the cluster off, because even an idle one costs CPU time. */
  stop(): void {
    for (const id of this.#cluster.ids) this.#cluster.crash(id, 'kill', Infinity)
  }

  /** Kills the restore or crashes a node, within about the time that a restore takes. */
  async #disturb(command: Command<void>): Promise<void> {
    const [world, chance, cluster] = [this.#world, this.#chance, this.#cluster]
    world.featureFaults += 1
    await world.sleep(chance.between(1, 200))
    if (chance.chance(0.7)) return command.kill()
    const [id, how] = [chance.pick(cluster.ids), chance.pick(['kill', 'cut'] as const)]
    world.note(`${how} node ${id} of the restored cluster`)
    cluster.crash(id, how, 100)
  }

  /** Reads the partition once no transaction is open, or the time for that is up. */
  async #read(client: Cluster, place: BackedUpPartition): Promise<RestoredPartition> {
    const world = this.#world
    for (const untilMs = world.nowMs + ABORT_MS_MAX; ; await world.sleep(RETRY_MS)) {
      const [committed, uncommitted] = [await dumpLog(client, place, 'read_committed'), await dumpLog(client, place)]
      if (committed.end === uncommitted.end || world.nowMs >= untilMs) return { committed, uncommitted }
    }
  }

  #supervise(): void {
    this.#cluster.supervise()
    this.#world.simulation.after(RESTART_CHECK_INTERVAL_MS, () => this.#supervise())
  }
}
