// The layout of every view: title, actions and content.

import type { ComponentChildren } from 'preact'
import { useEffect } from 'preact/hooks'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import { ClientSuppliedName } from './name.tsx'

export function Page(props: {
  readonly title: string
  /** The link to the parent page. */
  readonly above?: { readonly name: string; readonly href: string }
  readonly actions?: ComponentChildren
  readonly children: ComponentChildren
}) {
  const { title, above } = props
  useEffect(() => {
    document.title = `${escapeInvisibleCharacters(title)} · Chronik`
  }, [title])
  return (
    <>
      <header class="page-head">
        <h1>
          {above && (
            <>
              <a href={above.href}>{above.name}</a>
              <span class="slash">/</span>
            </>
          )}
          <ClientSuppliedName text={title} />
        </h1>
        <div class="actions">{props.actions}</div>
      </header>
      {props.children}
    </>
  )
}

export function Panel(props: {
  readonly title: string
  readonly note?: ComponentChildren
  readonly children: ComponentChildren
}) {
  return (
    <section class="panel" aria-label={props.title}>
      <header>
        <h2>{props.title}</h2>
        <div class="note">{props.note}</div>
      </header>
      {props.children}
    </section>
  )
}
