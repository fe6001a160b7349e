// A hook that re-renders a component when a `Observable` changes.

import { useEffect, useState } from 'preact/hooks'
import type { Observable } from './observable.ts'

export function useObservable<T>(cell: Observable<T>): T {
  const [, draw] = useState({})
  useEffect(() => {
    draw({}) // the cell may have changed between the render and this effect
    return cell.subscribe(() => draw({}))
  }, [cell])
  return cell.value
}
