// Loading, empty and error placeholders. Each tells the user what to do next.

import type { ComponentChildren } from 'preact'
import type { ApiError } from '../api/client.ts'
import type { ApiQueryResult } from '../live/use-api-query.ts'

export function EmptyPlaceholder(props: { readonly title: string; readonly children?: ComponentChildren }) {
  return (
    <div class="empty">
      <strong>{props.title}</strong>
      {props.children !== undefined && <p>{props.children}</p>}
    </div>
  )
}

const ERROR_TITLES: Readonly<Record<number, string>> = { 403: 'Not authorized', 404: 'Not found' }

export function ErrorPanel(props: { readonly error: ApiError; readonly again?: (() => void) | undefined }) {
  return (
    <div class="empty problem" role="alert">
      <strong>{ERROR_TITLES[props.error.status] ?? 'The request failed'}</strong>
      <p>{props.error.message}</p>
      {props.again && (
        <button type="button" onClick={props.again}>
          Try again
        </button>
      )}
    </div>
  )
}

/** A warning shown above content that is incomplete or out of date. */
export function WarningBanner({ children }: { readonly children: ComponentChildren }) {
  return (
    <p class="caveat" role="status">
      {children}
    </p>
  )
}

/** For a part of a page that is left out if there is nothing to report, so that a failure does not look like that. */
export function UnknownNotice({ what, error }: { readonly what: string; readonly error: ApiError | undefined }) {
  if (error === undefined || error.status === 401) return null
  return (
    <WarningBanner>
      Could not load {what}: {error.message}
    </WarningBanner>
  )
}

/**
 * Renders the response once it has arrived, with a warning while refreshes fail. Without a response it shows the error.
 */
export function QueryResultView<T>(props: {
  readonly answer: ApiQueryResult<T>
  readonly children: (data: T) => ComponentChildren
}) {
  const { data, error, again } = props.answer
  if (data !== undefined) {
    return (
      <>
        {error !== undefined && (
          <WarningBanner>This may be out of date. The last refresh failed: {error.message}</WarningBanner>
        )}
        {props.children(data)}
      </>
    )
  }
  if (error !== undefined && error.status !== 401) return <ErrorPanel error={error} again={again} />
  return <Loading />
}

export function Loading() {
  return (
    <p class="loading" role="status">
      Loading…
    </p>
  )
}
