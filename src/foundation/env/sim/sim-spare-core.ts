// Implements `SpareCore` without a thread. Claiming a task and running it are separate events, with a random time
// before each, so the event loop meets tasks in every state.

import type { SpareCore, TaskProgram, TaskThread, TaskThreadEvents } from '../spare-core.ts'
import type { Timers } from '../env.ts'
import type { Prng } from './prng.ts'

export interface SpareCoreOptions {
  /** The longest time that a step of the thread takes. */
  readonly stepMsMax: number
  /** The probability that the thread dies in a step. */
  readonly deathChance: number
}

export class SimSpareCore implements SpareCore {
  readonly #timers: Timers
  readonly #chance: Prng
  readonly #options: SpareCoreOptions

  constructor(timers: Timers, chance: Prng, options: SpareCoreOptions) {
    this.#timers = timers
    this.#chance = chance
    this.#options = options
  }

  exists(): boolean {
    return true
  }

  start(program: TaskProgram, memory: SharedArrayBuffer, { onProgress, onFailed }: TaskThreadEvents): TaskThread {
    const runner = program.openTaskRunner(memory)
    let state: 'busy' | 'idle' | 'ended' = 'busy'
    const later = (step: () => void): void => {
      this.#timers.after(this.#chance.float() * this.#options.stepMsMax, () => {
        if (state === 'ended') return
        if (!this.#chance.chance(this.#options.deathChance)) return step()
        state = 'ended'
        onFailed(new Error('the simulator ended the thread'))
      })
    }
    const claim = (): void => {
      const slot = runner.claim()
      if (slot === undefined) return void (state = 'idle')
      later(() => {
        if (runner.run(slot)) later(onProgress)
        later(claim)
      })
    }
    later(() => {
      onProgress()
      later(claim)
    })
    return {
      wake() {
        if (state !== 'idle') return
        state = 'busy'
        later(claim)
      },
      stop() {
        state = 'ended'
      },
    }
  }
}
