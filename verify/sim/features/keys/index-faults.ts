// Faults of the key index's files: runs are damaged, deleted, unreadable or slow to write. They may delay lookups, and nothing more.

import { KEY_INDEX_FOLDER } from '#kafka/key-index/key-indexes.ts'
import { RUN_SUMMARY_WORDS } from '#kafka/key-index/runs/run-format.ts'
import { RunSet } from '#kafka/key-index/runs/run-set.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'

export const INDEX_FAULTS = ['flip', 'flip-entry', 'delete', 'delete-all', 'io-error', 'stall'] as const
export type IndexFault = (typeof INDEX_FAULTS)[number]

const RUN_PATH = new RegExp(`/${KEY_INDEX_FOLDER}/.*\\.run`)
/** The bytes of a page's first few entries. */
const FIRST_ENTRIES_BYTES = 96

export class IndexFaults {
  readonly #world: World
  #stalledUntilMs = 0

  constructor(world: World) {
    this.#world = world
    // An index whose runs can't be written stops reading the log, so compaction and retention overtake it.
    world.instrument(
      replaceMethod(RunSet.prototype, 'append', async (_self, original, args) => {
        if (world.nowMs < this.#stalledUntilMs) await world.sleep(this.#stalledUntilMs - world.nowMs)
        return original(...args)
      }),
    )
  }

  async run(faults: readonly IndexFault[]): Promise<void> {
    const world = this.#world
    const chance = world.simulation.chance.split('key index faults')
    while (world.isFaulty && faults.length > 0) {
      const fault = chance.pick(faults)
      const id = chance.pick(world.cluster.ids)
      const host = world.cluster.host(id)
      const runs = host.files
        .files()
        .filter(({ path, file }) => RUN_PATH.test(path) && file.bytes > RUN_SUMMARY_WORDS * 4)
      if (runs.length > 0) {
        const { path, file } = chance.pick(runs)
        if (fault === 'flip') file.flipBit(chance.below(file.bytes), chance.below(8))
        else if (fault === 'flip-entry')
          file.flipBit(RUN_SUMMARY_WORDS * 4 + chance.below(FIRST_ENTRIES_BYTES), chance.below(8))
        else if (fault === 'delete') host.files.unlink(path)
        else if (fault === 'delete-all') for (const run of runs) host.files.unlink(run.path)
        else if (fault === 'io-error') {
          const operation = chance.pick(['open', 'read', 'write', 'sync', 'rename', 'unlink'] as const)
          const heal = host.faults.add({
            operation,
            path: RUN_PATH,
            code: chance.pick(['EIO', 'EMFILE'] as const),
            times: 2,
          })
          world.simulation.after(300, heal)
        } else if (world.nowMs > this.#stalledUntilMs + 200)
          this.#stalledUntilMs = world.nowMs + chance.pick([300, 2_200])
        world.note(`fault: ${fault} of the key index of node ${id}`)
        world.count('faults of key indexes')
        world.featureFaults += 1
      }
      await world.sleep(chance.between(30, 300))
    }
  }
}
