// Chooses what the search indexes: every page in the navigation and beside the code, but not the design decisions, which describe the past
// too.

import type { Rendering } from './markdown.ts'
import { isNote, type NavigationSection, NOTES_TITLE, type Place, placeOf, PROJECT } from './pages.ts'
import type { PageKind, SearchData, SearchPage, SearchPassage } from './search-index.ts'

function kindOf(source: string, place: Place | undefined): PageKind {
  if (place === undefined) return 'notes'
  if (source === 'CHANGELOG.md' || source.startsWith('docs/operations/earlier-')) return 'history'
  if (source === 'docs/reference/api.md') return 'routes'
  if (source === 'README.md' || source.startsWith('docs/reference/')) return 'reference'
  return place.section === PROJECT || place.section.title === 'Internals' ? 'internals' : 'task'
}

export function searchContentOf(
  renderings: readonly Pick<Rendering, 'source' | 'shownAt' | 'passages'>[],
  navigation: readonly NavigationSection[],
): Omit<SearchData, 'index'> {
  const pages: SearchPage[] = []
  const passages: SearchPassage[] = []
  // The README is last in the navigation, but says what Chronik is.
  const listed = ['README.md', ...navigation.flatMap(({ items }) => items.map(({ source }) => source))]
  const rankOf = (source: string): number => (listed.includes(source) ? listed.indexOf(source) : listed.length)
  const ordered = renderings.toSorted((a, b) => rankOf(a.source) - rankOf(b.source) || (a.source < b.source ? -1 : 1))
  for (const { source, shownAt, passages: outline } of ordered) {
    const place = placeOf(source, navigation)
    if ((place === undefined && !isNote(source)) || source.startsWith('docs/decisions/')) continue
    for (const [at, { level, anchor, heading, text }] of outline.entries()) {
      const above = outline.slice(0, at).findLast((one) => one.level > 1 && (level === 0 || one.level < level))
      passages.push({
        page: pages.length,
        anchor: at === 0 ? '' : anchor,
        heading,
        parent: above?.heading ?? '',
        text: text.replace(/[ ·]+$/, ''),
      })
    }
    pages.push({
      path: shownAt,
      source,
      title: outline[0]?.heading ?? source,
      label: place?.item.label ?? '',
      summary: place?.item.summary.replaceAll(/\]\(.*?\)/g, '') ?? '',
      section: place?.section.title ?? NOTES_TITLE,
      kind: kindOf(source, place),
    })
  }
  return { pages, passages }
}
