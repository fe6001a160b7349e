// The menu of views, in groups. At phone width it is folded behind a button.

import { useEffect, useRef, useState } from 'preact/hooks'
import { href } from '../live/route.ts'
import type { View, ViewGroup } from '../views/views.ts'
import { Icon } from './icons.tsx'

export function Menu(props: { readonly groups: readonly ViewGroup[]; readonly current: View | undefined }) {
  const { groups, current } = props
  const [isOpen, setOpen] = useState(false)
  const button = useRef<HTMLButtonElement>(null)
  const menu = useRef<HTMLDivElement>(null)
  useEffect(() => {
    setOpen(false)
    menu.current?.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest' })
  }, [current])
  // Folding hides the link that has the focus.
  const fold = (): void => {
    if (isOpen) button.current?.focus()
    setOpen(false)
  }
  const foldOnEscape = (event: KeyboardEvent): void => {
    if (event.key === 'Escape') fold()
  }
  return (
    <>
      <button
        ref={button}
        type="button"
        class="menu-button"
        aria-expanded={isOpen}
        aria-controls="menu"
        onClick={() => setOpen(!isOpen)}
        onKeyDown={foldOnEscape}
      >
        <Icon name="menu" />
        Menu
      </button>
      <div ref={menu} id="menu" class={isOpen ? 'menu open' : 'menu'} onKeyDown={foldOnEscape}>
        {groups.map(({ title, views }) => (
          <div key={title}>
            {title !== undefined && (
              <p class="menu-title" aria-hidden="true">
                {title}
              </p>
            )}
            <ul aria-label={title}>
              {views.map((view) => (
                <li key={view.path}>
                  <a
                    href={href([view.path])}
                    aria-current={view === current ? 'page' : undefined}
                    aria-keyshortcuts={`g ${view.key}`}
                    onClick={fold}
                  >
                    {view.name}
                  </a>
                </li>
              ))}
            </ul>
          </div>
        ))}
      </div>
    </>
  )
}
