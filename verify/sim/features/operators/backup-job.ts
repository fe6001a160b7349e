// A simulated backup job that runs `chronik backup` repeatedly. It also checks that data which a backup reported as complete stays
// restorable.

import { BackupRun } from '#side-processes/backup/backup-run.ts'
import { describeBackupBases } from '#side-processes/backup/bases.ts'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import type { OutgoingHttp } from '#foundation/env/outgoing-http.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { metadataSourceOf, valuesInBackup } from '#node/server/testing/backed-up.ts'
import { type Command, describeOutcome } from '../../client/command.ts'
import { describeMissing } from './topic-history.ts'
import type { TrackedCluster } from './site.ts'
import type { OperatorClusters } from './deployment.ts'

export const BACKUP_NAME = 'nightly'
/** The key prefix of the backups, which share the bucket with tiered storage. */
const PREFIX = 'copies/'

export const backupStoreOptions = (deployment: OperatorClusters) => ({
  prefix: PREFIX,
  partBytes: deployment.plan.uploadPartBytes * 4,
})

export class BackupJob {
  /** The cluster that currently serves at the job's bootstrap addresses. */
  site: TrackedCluster
  /** The number of runs that have ended, successfully or not. */
  runs = 0
  /** The outcome of the last run. */
  last = 'none has ended'
  readonly #deployment: OperatorClusters
  readonly #primary: TrackedCluster
  readonly #chance: Prng
  #running: { readonly command: Command<void>; readonly report: () => void } | undefined
  #isStopped = false
  #requestsUntilKill = Infinity
  /** The backup has reported that it has everything that the primary cluster acknowledged before this time. */
  #reportedMs = -1
  #clusterId: string | undefined
  /** The largest number of complete backups of the primary cluster that the bucket has held at once. */
  #copiesMax = 0

  constructor(deployment: OperatorClusters, primary: TrackedCluster) {
    this.site = primary
    this.#deployment = deployment
    this.#primary = primary
    this.#chance = deployment.world.simulation.chance.split('backup')
  }

  get reportedMs(): number {
    return this.#reportedMs
  }

  async run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#deployment.world.sleep(this.#chance.between(50, 500))
      await this.#runOnce()
      await this.audit()
      this.runs += 1
    }
  }

  kill(): void {
    this.#running?.report()
    this.#running?.command.kill()
  }

  /** Kills the process at its `count`th request from now, after the request is sent and before the response is read. */
  killAtRequest(count: number): void {
    this.#requestsUntilKill = count
  }

  /** Kills the process, and starts no other. */
  stop(): void {
    this.#isStopped = true
    this.kill()
  }

  async #runOnce(): Promise<void> {
    if (this.#isStopped) return
    const [deployment, chance, { site }] = [this.#deployment, this.#chance, this]
    const { keep } = deployment.plan
    const [isOnce, isNewBase] = [chance.chance(0.7), chance.chance(0.6)]
    let backup: BackupRun | undefined
    // Records the progress that the backup prints when it ends, and exposes as a metric while it runs.
    const report = (): void => {
      if (site !== this.#primary) return
      this.#reportedMs = Math.max(this.#reportedMs, backup?.upToMs ?? -1)
    }
    const command = deployment.command('backup', site, (cluster, env) => {
      const send: OutgoingHttp['send'] = (request) => {
        if (--this.#requestsUntilKill === 0) env.timers.soon(() => this.kill())
        return env.outgoingHttp.send(request)
      }
      const run = new BackupRun({
        env,
        cluster,
        isNewBase,
        keep,
        name: BACKUP_NAME,
        renewMs: Infinity,
        store: deployment.world.store.storeOf({ ...env, outgoingHttp: { send } }, backupStoreOptions(deployment)),
        metadata: metadataSourceOf(site.cluster),
        metrics: new Metrics(),
      })
      backup = run
      if (isOnce) return run.once()
      env.timers.after(chance.between(3_500, 7_000), () => run.end())
      return run.continuously()
    })
    this.#running = { command, report }
    const outcome = await command.outcome
    this.#running = undefined
    if (outcome.kind === 'done') report()
    this.last = describeOutcome(outcome)
    const flags = `${isOnce ? ' --once' : ''}${isNewBase ? ' --new-base' : ''}`
    deployment.world.note(`backup${flags} of ${site.name}, keeping ${keep ?? 'all'}: ${this.last}`)
  }

  /** Checks the backups that are in the bucket now, bypassing the store's faults. */
  async audit(): Promise<void> {
    if (this.#reportedMs < 0) return
    const store = new MemoryStore()
    for (const [name, { bytes }] of this.#deployment.world.store.server.objects) {
      if (name.startsWith(PREFIX)) store.objects.set(name.slice(PREFIX.length), bytes)
    }
    const text = await this.#faultOf(store).catch((error: unknown) => String(error))
    if (text !== undefined) this.#deployment.world.report({ name: 'backup-lost', where: BACKUP_NAME, text })
  }

  async #faultOf(store: MemoryStore): Promise<string | undefined> {
    const backup = await PointInTimeBackupView.open(store, { backup: BACKUP_NAME })
    if (backup === undefined) return 'there is no complete backup'
    this.#clusterId ??= backup.clusterId
    const copies = (await describeBackupBases(store)).filter(
      ({ clusterId, upToMs }) => clusterId === this.#clusterId && upToMs !== null,
    ).length
    this.#copiesMax = Math.max(this.#copiesMax, copies)
    const wanted = Math.min(this.#copiesMax, this.#deployment.plan.keep ?? Infinity)
    if (copies < wanted) return `${copies} complete copies are left, and ${wanted} were to be kept`
    if (backup.clusterId !== this.#clusterId) return 'a restore would take the copy of another cluster'
    const [{ topics }, values] = [await backup.metadata(), await valuesInBackup(store, backup)]
    const times = { upToMs: Math.max(this.#reportedMs, backup.upToMs), atMs: backup.atMs }
    for (const { name, partitions, history } of this.#primary.topics.values()) {
      const topicId = topics.get(name)?.id
      if (topicId === undefined) return `topic ${name} is not in the backup`
      for (let partition = 0; partition < partitions; partition++) {
        const found = values.get(fetchPositionKey({ topicId, partition })) ?? new Map<number, string>()
        const missing = history.missing(partition, found, times)
        if (missing.length > 0) return `${name}-${partition}: ${describeMissing(missing)}`
      }
    }
    return undefined
  }
}
