// Renders a part of the live cluster state like the response to a query: not before it has arrived, and not if the user
// may not read it.

import type { ComponentChildren } from 'preact'
import { useApp } from '../live/app.ts'
import { useObservable } from '../live/use-observable.ts'
import { ErrorPanel, Loading } from './state.tsx'

export function LiveResultView<T>(props: {
  readonly data: T | undefined
  readonly children: (data: T) => ComponentChildren
}) {
  const { data } = props
  const problem = useObservable(useApp().live.problem)
  if (data !== undefined && problem?.isGoneOrDenied !== true) return <>{props.children(data)}</>
  return problem === undefined || problem.status === 401 ? <Loading /> : <ErrorPanel error={problem} />
}
