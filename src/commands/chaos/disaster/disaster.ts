// The steps of `chronik chaos disaster`: it backs up a cluster under load, destroys it with all its disks, and restores
// the backup into a cluster of a different size. It records the backup's recovery point, so that the checks know which
// records were allowed to be lost. The `subject` is the cluster under test, a load driver is a producer process, and
// the tail is a consumer that follows the topic. `journal.breaks` lists the injected faults.

import path from 'node:path'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { ClientError, isTransient } from '#clients/client/client-error.ts'
import { DirectoryStore } from '#foundation/objects/directory-store.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import type { LoadDriver } from '#commands/testbed/clients/driver.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import { fetchRaw } from '#commands/testbed/clients/reading.ts'
import type { InjectedFault } from '../journal.ts'
import { BackgroundCliProcess } from '#commands/testbed/processes/command-process.ts'
import { consumerFailure, NotRecovered } from '../run-errors.ts'
import type { ScenarioContext, ScenarioDependencies } from '../scenario-context.ts'
import { kafkaAddresses } from '../chaos-cluster.ts'
import type { BackupRecoveryPoint } from './permitted-loss.ts'
import { objectStoreDirectory } from './store.ts'
import { realClockAndTimers } from '#commands/testbed/processes/process.ts'
import { Deadline } from '#foundation/env/retry.ts'
import { GroupReader } from './group-reader.ts'

/** One cluster loss and its recovery. Times are Unix times in milliseconds. */
export interface ClusterLoss extends BackupRecoveryPoint {
  /** The injected fault that destroyed the cluster's first node. */
  readonly fault: InjectedFault
  readonly struckMs: number
  /** Undefined if the run did not get that far. */
  firstReadMs: number | undefined
  restoredMs: number | undefined
  /** The load driver that writes to the replacement cluster. */
  nextDriver: LoadDriver | undefined
}

/** The backup must contain everything that was acknowledged longer ago than this. */
export const BACKUP_LAG_MS_MAX = 10_000
/**
 * The same limit for committed offsets. The backup reads them every 5 s, and stores them only after the records that
 * they refer to, which can take two more uploads of 3 s each.
 */
const OFFSETS_LAG_MS_MAX = 15_000

const SIZES = [1, 3, 5]
const COPY_MS_MAX = 60_000
const RESTORE_MS_MAX = 120_000
/**
 * How long to wait after destroying the cluster, so that the client can report responses that it has already received.
 */
const DRAIN_MS = 200
const POLL_MS = 20

export class DisasterRecoveryDrill {
  readonly losses: ClusterLoss[] = []
  readonly #parts: ScenarioDependencies
  #backup: BackgroundCliProcess | undefined
  #backupStartedMs = 0
  #restore: BackgroundCliProcess | undefined
  #reader: GroupReader

  constructor(parts: ScenarioDependencies) {
    this.#parts = parts
    this.#reader = this.#readAsGroup()
  }

  get #store(): string {
    return objectStoreDirectory(this.#parts.options)
  }

  /** The backup name, which differs for each cluster. */
  get #name(): string {
    return `cluster-${this.losses.length + 1}`
  }

  /** True from the loss of a cluster until its restore is complete. */
  get isUnrestored(): boolean {
    const last = this.losses.at(-1)
    return last !== undefined && last.restoredMs === undefined
  }

  /** Starts the continuous backup and resolves once its first copy, the initial full backup, is complete. */
  async backUp(): Promise<void> {
    const parts = this.#parts
    const http = [...parts.subject.http.values()].map(hostPort).join(',')
    this.#backupStartedMs = nowMs()
    const backup = this.#run('backup', ['--http', http])
    this.#backup = backup
    const deadline = new Deadline(realClockAndTimers.clock, COPY_MS_MAX)
    while ((await this.#upToMs()) === undefined) {
      await checkRunning(backup)
      if (deadline.isExpired) throw new Error('the first backup is not complete after a minute')
      await parts.stopping.sleep(POLL_MS * 10)
    }
  }

  /**
   * Destroys all nodes and their disks, and kills the backup process. Returns how many milliseconds the backup is
   * behind.
   */
  async destroyCluster(stage: ScenarioContext): Promise<number> {
    const parts = this.#parts
    const { driver, journal } = parts
    const backup = this.#backup
    if (backup === undefined) throw new Error('there is no backup')
    await checkRunning(backup)
    const before = journal.breaks.length
    await Promise.all([backup.kill(), stage.break('destroy', ...stage.ids)])
    const fault = journal.breaks[before]
    const upToMs = await this.#upToMs()
    if (fault === undefined || upToMs === undefined) throw new Error('there is nothing to restore')
    const { commits } = this.#reader
    // A complete copy has at least the offsets that were committed before the backup started.
    const committedUpToMs = Math.max(this.#backupStartedMs, Math.min(upToMs, fault.fromMs - OFFSETS_LAG_MS_MAX))
    const open = { firstReadMs: undefined, restoredMs: undefined, nextDriver: undefined }
    const had = { upToMs, committedUpToMs, driver, commits }
    this.losses.push({ fault, struckMs: fault.fromMs, ...had, ...open })
    await parts.stopping.sleep(DRAIN_MS)
    await driver.close()
    this.#reader.abandon()
    await parts.resources.abandonTail()
    return fault.fromMs - upToMs
  }

  /** Starts a cluster of a different size, restores the backup into it and resumes the load there. */
  async restore(stage: ScenarioContext): Promise<void> {
    const parts = this.#parts
    const loss = this.losses.at(-1)
    if (loss === undefined) throw new Error('nothing was lost')
    const name = `cluster-${this.losses.length}`
    const sizes = SIZES.filter((size) => size !== stage.ids.length)
    const place = { nodes: parts.chance.pick(sizes), firstId: Math.max(...stage.ids) + 1 }
    Object.assign(parts, await parts.resources.openAnother(place))
    // The checks judge how far the backup was behind.
    const restore = this.#run('restore', ['--allow-stale'], name)
    this.#restore = restore
    await Promise.all([this.#end(loss, restore), this.#follow(loss, restore)])
    for (const fault of parts.journal.open) fault.toMs = loss.restoredMs
    this.#reader = this.#readAsGroup()
    parts.resources.startTail(parts.subject)
    await stage.waitForFullIsr()
  }

  async #end(loss: ClusterLoss, restore: BackgroundCliProcess): Promise<void> {
    const { stopping } = this.#parts
    const timer = setTimeout(() => void this.#parts.errors.startTask(() => restore.kill()), RESTORE_MS_MAX)
    try {
      const why = await stopping.before(restore.failure())
      if (why !== undefined) throw new NotRecovered(`chronik restore ${why}`)
      loss.restoredMs = nowMs()
    } finally {
      clearTimeout(timer)
    }
  }

  /** Starts reading and resumes the load as soon as all partitions have a leader. */
  async #follow(loss: ClusterLoss, restore: BackgroundCliProcess): Promise<void> {
    const parts = this.#parts
    const isThere = (): boolean => parts.partitions.every((which) => parts.monitor.leader(which) > 0)
    while (!isThere()) {
      if (restore.hasFailed) return
      await parts.stopping.sleep(POLL_MS)
    }
    const resumeLoad = async (): Promise<void> => {
      parts.driver = await parts.resources.openDriver(parts.subject)
      parts.driver.start(parts.driver.rate)
      loss.nextDriver = parts.driver
    }
    const [firstReadMs] = await Promise.all([this.#firstRead(restore), resumeLoad()])
    loss.firstReadMs = firstReadMs
  }

  /**
   * Returns the time at which a record was first readable in any partition, or undefined if the restore failed first.
   */
  async #firstRead(restore: BackgroundCliProcess): Promise<number | undefined> {
    const parts = this.#parts
    const { topic } = parts.options
    return withClusterAt(parts.env, kafkaAddresses(parts.subject), async (cluster) => {
      while (!restore.hasFailed) {
        for (const partition of parts.partitions) {
          try {
            const { records } = await fetchRaw(cluster, { topic, partition, offset: 0 })
            if (records.length > 0) return nowMs()
          } catch (error) {
            if (!(error instanceof ClientError) && !isTransient(error)) throw error
          }
        }
        await parts.stopping.sleep(POLL_MS)
      }
      return undefined
    })
  }

  #readAsGroup(): GroupReader {
    const { env, recorder, options, subject, errors } = this.#parts
    const { topic, partitions } = options
    const bootstrap = kafkaAddresses(subject)
    return new GroupReader(env, recorder, { bootstrap, topic, partitions }, (error) =>
      errors.add(consumerFailure(error)),
    )
  }

  #run(command: 'backup' | 'restore', more: readonly string[], name = this.#name): BackgroundCliProcess {
    const { options, subject } = this.#parts
    const where = ['--store', this.#store, '--name', name]
    const args = [command, ...where, '--bootstrap', kafkaAddresses(subject), ...more]
    const logFile = path.join(options.directory, `${command}.out`)
    return new BackgroundCliProcess([...options.program, ...args], logFile)
  }

  /** The time up to which the backup is complete, or undefined if it has no complete copy yet. */
  async #upToMs(): Promise<number | undefined> {
    const store = new DirectoryStore(this.#store, this.#parts.env)
    const upToMs = (await PointInTimeBackupView.open(store, { backup: this.#name }))?.upToMs ?? -1
    return upToMs < 0 ? undefined : upToMs
  }

  async close(): Promise<void> {
    await this.#backup?.kill()
    await this.#restore?.kill()
    if (this.isUnrestored) this.#reader.abandon()
    else await this.#reader.close()
  }
}

async function checkRunning(backup: BackgroundCliProcess): Promise<void> {
  if (backup.isRunning) return
  throw new Error(`chronik backup ${(await backup.failure()) ?? 'exited unexpectedly'}`)
}
