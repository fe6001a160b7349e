// Helpers that the site's scripts share.

/** The site's root, whatever its base path: this script lies in `assets/`. */
const root = new URL('..', (document.currentScript as HTMLScriptElement).src)

export const urlOf = (path: string): string => new URL(path, root).href

/** Returns an element that the layout always has. */
export function find<T extends HTMLElement>(selector: string): T {
  const found = document.querySelector<T>(selector)
  if (found === null) throw new Error(`the page has no ${selector}`)
  return found
}

export function element<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  properties: Partial<HTMLElementTagNameMap[K]>,
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[K] {
  const created = Object.assign(document.createElement(tag), properties)
  created.append(...children)
  return created
}

export function loadScript(path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const onerror = (): void => reject(new Error(`could not load ${path}`))
    document.head.append(element('script', { src: urlOf(path), onload: () => resolve(), onerror }))
  })
}
