// The data directory says which level of formats may be in it, since a start reads it before it can read the metadata. It follows the
// metadata: durable there first, so that a build which does not know the level refuses the directory.

import type { Env, Timer } from '../env/env.ts'
import { isDiskError } from '../storage/files.ts'
import type { Store } from '../storage/store.ts'
import type { MetadataView } from './metadata/metadata-view.ts'
import { levelOf } from './metadata/metadata-image.ts'

export interface DirectoryLevelOptions {
  readonly env: Pick<Env, 'timers' | 'log' | 'host'>
  readonly store: Pick<Store, 'level' | 'raiseLevel'>
  readonly controller: Pick<MetadataView, 'image' | 'onChange'>
}

const RETRY_MS = 1_000

export class DirectoryLevel {
  readonly #options: DirectoryLevelOptions
  readonly #stopListening: () => void
  #writing = false
  #timer: Timer | undefined
  #closed = false

  /** Follows until `close`. */
  constructor(options: DirectoryLevelOptions) {
    this.#options = options
    this.#stopListening = options.controller.onChange(() => this.#follow())
    this.#follow()
  }

  close(): void {
    this.#closed = true
    this.#stopListening()
    this.#timer?.cancel()
  }

  #follow(): void {
    const { controller, store } = this.#options
    const level = levelOf(controller.image)
    if (!this.#closed && !this.#writing && level > store.level) void this.#write(level)
  }

  async #write(level: number): Promise<void> {
    const { env, store } = this.#options
    this.#writing = true
    try {
      await store.raiseLevel(level)
      env.log.info('the feature level of the cluster was raised', { event: 'node', level })
      this.#writing = false
      this.#follow()
    } catch (error) {
      if (this.#closed) return
      // Law R4: what a failed sync has covered is not written again.
      if (!isDiskError(error, 'ENOSPC')) {
        return env.host.fatal('the feature level could not be persisted', error)
      }
      // Nothing of the level is written to the directory until it is noted.
      env.log.warn('the disk is full: the feature level could not be persisted', { level })
      this.#timer = env.timers.after(RETRY_MS, () => {
        this.#writing = false
        this.#follow()
      })
    }
  }
}
