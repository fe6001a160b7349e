// Checks the links of the built site. It reads the HTML, so it also covers the links of the layout.

import { dirname, join } from 'node:path/posix'
import { isAbsoluteUrl } from './links.ts'

interface Attribute {
  readonly element: string
  readonly name: string
  readonly value: string
}

/** The site's own HTML escapes `<`, `>` and `"` in text and quotes every attribute, so these patterns see only real tags. */
function attributesIn(html: string): Attribute[] {
  return [...html.matchAll(/<(\w+) ([^>]*)>/g)].flatMap(([, element = '', attributes = '']) =>
    [...attributes.matchAll(/([\w-]+)="([^"]*)"/g)].map(([, name = '', value = '']) => ({ element, name, value })),
  )
}

/** `files` maps each path of the site to its HTML, which is empty for other files. Returns one line for each problem. */
export function findBrokenLinks(files: ReadonlyMap<string, string>): string[] {
  const pages = [...files].map(([path, html]) => ({ path, attributes: attributesIn(html) }))
  const anchors = new Map(
    pages.map(({ path, attributes }) => [
      path,
      new Set(attributes.filter(({ name }) => name === 'id').map(({ value }) => value)),
    ]),
  )
  const explain = (page: string, { element, value }: Attribute): string | undefined => {
    if (isAbsoluteUrl(value)) return element === 'a' ? undefined : 'is loaded from another host'
    if (value.startsWith('/')) return 'is not relative, so it breaks under a base path'
    const [path = '', anchor] = value.split('#').map(decodeURIComponent)
    const found = anchors.get(path === '' ? page : join(dirname(page), path))
    if (found === undefined) return 'does not exist'
    return anchor === undefined || found.has(anchor) ? undefined : 'names a heading that does not exist'
  }
  const problems = pages.flatMap(({ path, attributes }) =>
    attributes.flatMap((attribute) => {
      const why = ['href', 'src'].includes(attribute.name) ? explain(path, attribute) : undefined
      return why === undefined ? [] : `${path}: ${attribute.value} ${why}`
    }),
  )
  return [...new Set(problems)]
}
