// The rule that links between pages lead to headings that exist.

import { dirname, join, normalize } from 'node:path/posix'
import type { Rule } from './tidy.ts'

/** As GitHub derives them from headings. */
function anchorsOf(text: string): string[] {
  return [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  )
}

export const docAnchors: Rule = {
  name: 'doc-anchors',
  why: 'links lead to headings that exist',
  check: (files) => {
    const pages = files.filter(({ path }) => path.endsWith('.md'))
    const anchors = new Map(pages.map(({ path, text }) => [path, anchorsOf(text)]))
    return pages.flatMap(({ path, text }) =>
      [...text.matchAll(/\]\(([\w./-]*)#([^)]+)\)/g)].flatMap(([, page = '', anchor = '']) => {
        const target = page === '' ? path : normalize(join(dirname(path), page))
        // The changelog links to pages at the top of docs/, where they were when it was written.
        const name = target.replace('operations.md', 'production.md').replace('docs', '')
        const moved =
          path === 'CHANGELOG.md'
            ? pages.find((one) => one.path !== target && one.path.endsWith(name))?.path
            : undefined
        if (anchors.get(moved ?? target)?.includes(anchor) === true) return []
        const detail = `${target} has no heading #${anchor}`
        return [{ rule: 'doc-anchors', path, line: 0, detail }]
      }),
    )
  },
}
