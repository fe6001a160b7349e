// A condition variable: tasks wait for a predicate, which is evaluated again whenever another task calls `wake`.

import type { Env } from './env.ts'

export class Condition {
  #wakes = new Set<() => void>()

  /** Everybody looks again. */
  wake(): void {
    const wakes = this.#wakes
    this.#wakes = new Set()
    for (const wake of wakes) wake()
  }

  /** Until it holds, or the time is over; without `env` it is never over. */
  async until(holds: () => boolean, withinMs = Infinity, env?: Pick<Env, 'timers'>): Promise<void> {
    let isOver = false
    const timer = env?.timers.after(withinMs, () => {
      isOver = true
      this.wake()
    })
    while (!holds() && !isOver) await new Promise<void>((resolve) => this.#wakes.add(resolve))
    timer?.cancel()
  }
}
