// The lag history of each consumer group, collected while the user views groups on this page.

import type { GroupRow } from '../api/types.ts'
import { Observable } from './observable.ts'
import type { ChartSeries } from './history.ts'

interface Point {
  readonly atMs: number
  readonly lag: number | null
}

const POINTS_KEPT = 720

export class LagHistory {
  readonly points = new Observable<ReadonlyMap<string, readonly Point[]>>(new Map())

  add(groups: readonly Pick<GroupRow, 'id' | 'lag'>[], atMs: number): void {
    const next = new Map(this.points.value)
    for (const { id, lag } of groups) {
      next.set(id, [...(next.get(id) ?? []).slice(1 - POINTS_KEPT), { atMs, lag }])
    }
    this.points.set(next)
  }

  curvesOf(id: string): ChartSeries {
    const points = this.points.value.get(id) ?? []
    return { times: points.map(({ atMs }) => atMs / 1000), lines: [points.map(({ lag }) => lag)] }
  }
}
