// The directory of one index's runs. A run appears under its name only once it is complete and fsynced. Its operations
// throw DiskError.

import { type Disk, DiskError } from '#foundation/env/disk.ts'
import type { Env } from '#foundation/env/env.ts'
import { nextTurn } from '#foundation/env/turns.ts'
import { RunBuilder } from './run-builder.ts'
import { DamagedRunError, encodeRunFooter, runBytesOf, type RunSpan } from './run-format.ts'
import { mergeIntoSections, type RemovedOffsets, type SortedEntries } from './run-merge.ts'
import { IndexRun, type RunStorage } from './run.ts'

const RUN_FILE = /^\d+-\d+\.[\da-f]+\.run(?<temporary>\.tmp)?$/
/** A long write checks the free space again after this many bytes. */
const SPACE_CHECK_BYTES = 16 * 1024 * 1024

const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/')) || '/'

export interface RunDirectoryServices extends RunStorage {
  readonly env: Pick<Env, 'timers' | 'random'>
  /** Whether the disk can take this many bytes more without bringing the node near its disk reserve. */
  hasSpaceFor(bytes: number): Promise<boolean>
}

export interface RunPlan {
  readonly span: RunSpan
  readonly inputs: readonly SortedEntries[]
  readonly entriesMax: number
  readonly removed: RemovedOffsets
  /** The write is given up once this returns false. */
  isWanted(this: void): boolean
}

export class RunDirectory {
  readonly #services: RunDirectoryServices
  readonly #path: string
  readonly #owner: string

  /** `owner` identifies the index. Runs that were written for another owner count as damaged. */
  constructor(services: RunDirectoryServices, path: string, owner: string) {
    this.#services = services
    this.#path = path
    this.#owner = owner
  }

  /** Opens the intact runs, and deletes the damaged and the unfinished ones. */
  async load(onDamaged: (path: string, error: DamagedRunError) => void): Promise<IndexRun[]> {
    const { disk, files } = this.#services
    const runs: IndexRun[] = []
    for (const { name } of (await unlessMissing(disk.list(this.#path))) ?? []) {
      const match = RUN_FILE.exec(name)
      if (match === null) continue
      const path = `${this.#path}/${name}`
      try {
        if (match.groups?.temporary === undefined) runs.push(await IndexRun.open(this.#services, path, this.#owner))
        else await unlessMissing(disk.unlink(path))
      } catch (error) {
        if (!(error instanceof DamagedRunError)) throw error
        onDamaged(path, error)
        await unlessMissing(disk.unlink(path))
      } finally {
        await files.close(path)
      }
    }
    return runs
  }

  /** Resolves to undefined if the run is no longer wanted. Also throws the DamagedRunError of an input. */
  async write({ span, inputs, entriesMax, removed, isWanted }: RunPlan): Promise<IndexRun | undefined> {
    const { disk, env } = this.#services
    const nonce = env.random.below(2 ** 32)
    const path = `${this.#path}/${span.from}-${span.to}.${nonce.toString(16)}.run`
    const temporary = `${path}.tmp`
    await this.#requireSpace(runBytesOf(entriesMax))
    if ((await disk.stat(this.#path)) === undefined) await this.#create()
    const builder = new RunBuilder(nonce)
    const file = await disk.open(temporary, 'create')
    try {
      let position = 0
      let checkedAt = 0
      for await (const section of mergeIntoSections(inputs, removed, builder)) {
        if (!isWanted()) return undefined
        await (section.length > 0 ? file.write([section], position) : nextTurn(env.timers))
        position += section.length
        if (position - checkedAt < SPACE_CHECK_BYTES) continue
        checkedAt = position
        await this.#requireSpace(SPACE_CHECK_BYTES)
        // A large backlog of dirty pages would delay the journal's fsyncs.
        await file.sync()
      }
      const footer = builder.footerOf(span)
      await file.write([encodeRunFooter(footer, this.#owner)], position)
      await file.sync()
      await disk.rename(temporary, path)
      await disk.syncDirectory(this.#path)
      return new IndexRun(this.#services, path, footer)
    } finally {
      await file.close().finally(() => unlessMissing(disk.unlink(temporary)))
    }
  }

  async delete(run: IndexRun): Promise<void> {
    await run.close()
    await unlessMissing(this.#services.disk.unlink(run.path))
  }

  /** Its parent may be new too. */
  async #create(): Promise<void> {
    const { disk } = this.#services
    await disk.makeDirectory(this.#path)
    await disk.syncDirectory(parentOf(this.#path))
    await disk.syncDirectory(parentOf(parentOf(this.#path)))
  }

  async #requireSpace(bytes: number): Promise<void> {
    if (!(await this.#services.hasSpaceFor(bytes)))
      throw new DiskError('ENOSPC', 'write', this.#path, 'the disk is nearly full')
  }
}

/** Deletes the runs in a directory, and the directory unless it has other files. */
export async function removeRunDirectory(disk: Disk, path: string): Promise<void> {
  const entries = (await unlessMissing(disk.list(path))) ?? []
  const runs = entries.filter(({ name }) => RUN_FILE.test(name))
  for (const { name } of runs) await unlessMissing(disk.unlink(`${path}/${name}`))
  if (runs.length === entries.length) await unlessMissing(disk.removeDirectory(path))
}

/** An operator may delete runs at any time, so a missing file is no failure. */
export async function unlessMissing<T>(operation: Promise<T>): Promise<T | undefined> {
  try {
    return await operation
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return undefined
    throw error
  }
}
