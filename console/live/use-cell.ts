// A hook that re-renders a component when a `Cell` changes.

import { useEffect, useState } from 'preact/hooks'
import type { Cell } from './cell.ts'

export function useCell<T>(cell: Cell<T>): T {
  const [, draw] = useState({})
  useEffect(() => {
    draw({}) // the cell may have changed between the render and this effect
    return cell.subscribe(() => draw({}))
  }, [cell])
  return cell.value
}
