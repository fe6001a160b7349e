// Loads and saves the scrub's progress. Losing the progress only repeats work, so no failure here stops the scrub or
// the node.

import { DiskError } from '#foundation/env/disk.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { readFileIfExists, writeFileAtomically } from '../files.ts'
import type { StoreEnv } from '../options.ts'
import { decodeScrubState, encodeScrubState, SCRUB_STATE_FILE, type ScrubState } from './scrub-state.ts'

export class ScrubProgressFile {
  readonly #env: Pick<StoreEnv, 'disk' | 'log'>
  readonly #folder: string
  readonly #writes = new Limiter(1)
  #hasFailed = false

  constructor(env: Pick<StoreEnv, 'disk' | 'log'>, dataDirectory: string) {
    this.#env = env
    this.#folder = `${dataDirectory}/journal`
  }

  async load(): Promise<ScrubState | undefined> {
    try {
      const bytes = await readFileIfExists(this.#env.disk, `${this.#folder}/${SCRUB_STATE_FILE}`)
      if (bytes === undefined) return undefined
      const state = decodeScrubState(bytes)
      if (state === undefined) this.#env.log.warn('the saved progress of the scrub is corrupt, so it starts over')
      return state
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.#env.log.warn('the progress of the scrub could not be read, so it starts over', { why: error.code })
      return undefined
    }
  }

  async save(state: ScrubState): Promise<void> {
    const bytes = encodeScrubState(state)
    try {
      await this.#writes.within(() => writeFileAtomically(this.#env.disk, this.#folder, SCRUB_STATE_FILE, bytes))
      this.#hasFailed = false
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (!this.#hasFailed) this.#env.log.warn('the progress of the scrub could not be saved', { why: error.code })
      this.#hasFailed = true
    }
  }
}
