// The last hour of one group's lag in one topic. It is kept by topic, because a caller may see only some of them.

import { LAG_HISTORY } from '#foundation/base/features/group-progress.ts'

export class LagHistory {
  /** One value per step, oldest first; -1 if it is not known. */
  readonly #lags: number[] = []
  #lastStep = 0

  /** The steps between `savedAtMs` and now are unknown. */
  static restore(lags: readonly number[], savedAtMs: number, nowMs: number): LagHistory {
    const history = new LagHistory()
    history.#lags.push(...lags.slice(-LAG_HISTORY.points))
    history.#lastStep = Math.floor(savedAtMs / LAG_HISTORY.stepMs)
    if (nowMs - savedAtMs < 2 * LAG_HISTORY.stepMs) return history
    history.add(savedAtMs + LAG_HISTORY.stepMs, null)
    return history
  }

  savedAt(nowMs: number): readonly number[] {
    this.add(nowMs, this.last)
    return this.#lags
  }

  get last(): number | null {
    const lag = this.#lags.at(-1) ?? -1
    return lag < 0 ? null : lag
  }

  /** A group is not sampled while nothing changes, so the steps since the last call repeat its value. */
  add(nowMs: number, lag: number | null): void {
    const lags = this.#lags
    const step = Math.floor(nowMs / LAG_HISTORY.stepMs)
    const added = lags.length === 0 ? 1 : Math.min(LAG_HISTORY.points, step - this.#lastStep)
    for (let count = 0; count < added; count++) {
      if (lags.push(lags.at(-1) ?? -1) > LAG_HISTORY.points) lags.shift()
    }
    lags[lags.length - 1] = lag ?? -1
    this.#lastStep = step
  }

  get lags(): (number | null)[] {
    return this.#lags.map((lag) => (lag < 0 ? null : lag))
  }
}
