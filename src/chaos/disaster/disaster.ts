// A cluster that is lost with all its disks, and one of another size that is filled from its backup: what the scenario does, and what of
// it the checks must know.

import path from 'node:path'
import { OpenBackup } from '../../backup/open-backup.ts'
import { hostPort } from '../../base/hosts.ts'
import { ClientError } from '../../client/client-error.ts'
import type { Env } from '../../env/env.ts'
import { DirectoryStore } from '../../objects/directory-store.ts'
import { withClusterAt } from '../clients/addresses.ts'
import type { Driver } from '../clients/driver.ts'
import { nowMs } from '../clients/load.ts'
import { fetchRaw } from '../clients/reading.ts'
import type { Recorder } from '../history/recorder.ts'
import type { Break } from '../journal.ts'
import type { Opening } from '../opening.ts'
import type { ChaosOptions } from '../options.ts'
import { CommandProcess } from '../processes/command-process.ts'
import { over } from '../processes/over.ts'
import { PORTS } from '../processes/nodes.ts'
import { NotRecovered, type Stage, type StageParts } from '../stage.ts'
import { kafkaAddresses } from '../subject.ts'
import type { LossFacts } from './forgone.ts'
import { storeOf } from './store.ts'
import { realTime } from '../processes/process.ts'
import { Deadline } from '../../env/retry.ts'
import { GroupReader } from './group-reader.ts'

/** What was lost, and when it was back. Times are in milliseconds since 1970. */
export interface Loss extends LossFacts {
  /** The first of the nodes. */
  readonly fault: Break
  readonly struckMs: number
  /** Undefined: it did not come so far. */
  firstReadMs: number | undefined
  restoredMs: number | undefined
  /** Who writes to the next cluster. */
  nextDriver: Driver | undefined
}

export interface DisasterOptions {
  readonly env: Env
  readonly recorder: Recorder
  readonly options: ChaosOptions
  readonly opening: Opening
  readonly parts: StageParts
  /** Whoever reads all the time begins anew. */
  readonly moved: () => Promise<void>
}

/** What was acknowledged longer ago is in the backup. */
export const BEHIND_MS_MAX = 10_000

const SIZES = [1, 3, 5]
const COPY_MS_MAX = 60_000
const RESTORE_MS_MAX = 120_000
/** What has arrived at a client when its cluster is lost is still told. */
const LAST_WORDS_MS = 200
const LOOK_MS = 20

export class Disaster {
  readonly losses: Loss[] = []
  readonly #options: DisasterOptions
  #backup: CommandProcess | undefined
  #restore: CommandProcess | undefined
  #reader: GroupReader

  constructor(options: DisasterOptions) {
    this.#options = options
    this.#reader = this.#readAsGroup()
  }

  get #store(): string {
    return storeOf(this.#options.options)
  }

  /** Another one for each cluster. */
  get #name(): string {
    return `cluster-${this.losses.length + 1}`
  }

  /** No cluster is there, or it does not have everything yet. */
  get isOpen(): boolean {
    const last = this.losses.at(-1)
    return last !== undefined && last.restoredMs === undefined
  }

  /** Resolves when the first copy is complete; the backup goes on. */
  async backUp(): Promise<void> {
    const { parts } = this.#options
    const http = [...parts.subject.http.values()].map(hostPort).join(',')
    const backup = this.#run('backup', ['--http', http])
    this.#backup = backup
    const deadline = new Deadline(realTime.clock, COPY_MS_MAX)
    while ((await this.#upToMs()) === undefined) {
      await checkRunning(backup)
      if (deadline.isExpired) throw new Error('the first backup is not complete after a minute')
      await parts.stopping.sleep(LOOK_MS * 10)
    }
  }

  /** All nodes, their disks and the backup's process are gone at once. Returns how many milliseconds the backup does not have. */
  async strike(stage: Stage): Promise<number> {
    const { parts } = this.#options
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
    const committedUpToMs = Math.min(upToMs, fault.fromMs - BEHIND_MS_MAX)
    const open = { firstReadMs: undefined, restoredMs: undefined, nextDriver: undefined }
    const had = { upToMs, committedUpToMs, driver, commits }
    this.losses.push({ fault, struckMs: fault.fromMs, ...had, ...open })
    parts.load = undefined
    await parts.stopping.sleep(LAST_WORDS_MS)
    await driver.close()
    this.#reader.abandon()
    return fault.fromMs - upToMs
  }

  /** Starts a cluster of another size and restores the backup into it, where the load goes on. */
  async restore(stage: Stage): Promise<void> {
    const { parts, opening, options } = this.#options
    const loss = this.losses.at(-1)
    if (loss === undefined) throw new Error('nothing was lost')
    const name = `cluster-${this.losses.length}`
    const sizes = SIZES.filter((size) => size !== stage.ids.length)
    const portBase = options.portBase + (this.losses.length % 2) * (PORTS / 2)
    const place = { nodes: parts.chance.pick(sizes), firstId: Math.max(...stage.ids) + 1, portBase }
    Object.assign(parts, await opening.openAnother(place))
    const restore = this.#run('restore', [], name)
    this.#restore = restore
    await Promise.all([this.#end(loss, restore), this.#follow(loss, restore)])
    for (const one of parts.journal.open) one.toMs = loss.restoredMs
    this.#reader = this.#readAsGroup()
    await this.#options.moved()
    await stage.whole()
  }

  /** Until everything is there. */
  async #end(loss: Loss, restore: CommandProcess): Promise<void> {
    const { stopping } = this.#options.parts
    const timer = setTimeout(() => void over(restore.kill()), RESTORE_MS_MAX)
    try {
      const why = await stopping.before(restore.failure())
      if (why !== undefined) throw new NotRecovered(`chronik restore ${why}`)
      loss.restoredMs = nowMs()
    } finally {
      clearTimeout(timer)
    }
  }

  /** As soon as the topic is there, somebody reads it and the load goes on. */
  async #follow(loss: Loss, restore: CommandProcess): Promise<void> {
    const { parts, opening, recorder } = this.#options
    const isThere = (): boolean => parts.partitions.every((which) => parts.monitor.leader(which) > 0)
    while (!isThere()) {
      if (restore.hasFailed) return
      await parts.stopping.sleep(LOOK_MS)
    }
    const first = this.#firstRead(restore)
    const driver = await opening.openDriver(parts.subject, recorder)
    parts.driver = driver
    parts.load = driver.start(driver.rate)
    loss.nextDriver = driver
    loss.firstReadMs = await first
  }

  /** When the first record of any partition was read; undefined: the restore failed before. */
  async #firstRead(restore: CommandProcess): Promise<number | undefined> {
    const { env, options, parts } = this.#options
    const { topic } = options
    return withClusterAt(env, kafkaAddresses(parts.subject), async (cluster) => {
      while (!restore.hasFailed) {
        for (const partition of parts.partitions) {
          try {
            const { records } = await fetchRaw(cluster, { topic, partition, offset: 0 })
            if (records.length > 0) return nowMs()
          } catch (error) {
            if (!(error instanceof ClientError)) throw error
          }
        }
        await parts.stopping.sleep(LOOK_MS)
      }
      return undefined
    })
  }

  #readAsGroup(): GroupReader {
    const { env, recorder, options, parts } = this.#options
    const { topic, partitions } = options
    const bootstrap = kafkaAddresses(parts.subject)
    return new GroupReader(env, recorder, { bootstrap, topic, partitions })
  }

  #run(command: 'backup' | 'restore', more: readonly string[], name = this.#name): CommandProcess {
    const { options, parts } = this.#options
    const where = ['--store', this.#store, '--name', name]
    const args = [command, ...where, '--bootstrap', kafkaAddresses(parts.subject), ...more]
    const logFile = path.join(options.directory, `${command}.out`)
    return new CommandProcess([...options.program, ...args], logFile)
  }

  /** Of the backup; undefined: it is not complete. */
  async #upToMs(): Promise<number | undefined> {
    const store = new DirectoryStore(this.#store, this.#options.env)
    return (await OpenBackup.open(store, { backup: this.#name }))?.upToMs
  }

  /** Fails where the group could not go on. */
  async close(): Promise<void> {
    await this.#backup?.kill()
    await this.#restore?.kill()
    if (this.isOpen) this.#reader.abandon()
    else await this.#reader.close()
  }
}

async function checkRunning(backup: CommandProcess): Promise<void> {
  if (backup.isRunning) return
  throw new Error(`chronik backup ${(await backup.failure()) ?? 'exited unexpectedly'}`)
}
