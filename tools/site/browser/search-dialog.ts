// The search dialog. It loads the index when it is first opened, and searches in the browser.

import MiniSearch from 'minisearch'
import { stemmer } from 'stemmer'
import type { SearchData, SearchLibraries } from '../search-index.ts'
import { Search, type SearchResult } from '../search.ts'
import { element, find, loadScript, urlOf } from './dom.ts'

/** Defined by `search-data.js`. */
declare const searchData: SearchData

const LIBRARIES = { MiniSearch, stemmer } as SearchLibraries
const EXCERPT_LENGTH = 170
/** About as many words and separators as fit into an excerpt. */
const EXCERPT_PIECES = 40

export function setUpSearch(): void {
  const dialog = find<HTMLDialogElement>('dialog')
  const input = find<HTMLInputElement>('dialog input')
  const status = find('dialog [role=status]')
  const results = find('dialog .results')
  let loading: Promise<Search> | undefined

  const update = async (): Promise<void> => {
    if (loading === undefined) status.textContent = 'Loading the index…'
    loading ??= loadScript('assets/search-data.js').then(() => new Search(searchData, LIBRARIES))
    try {
      const search = await loading
      const query = input.value.trim()
      const found = search.find(query)
      status.textContent = query !== '' && found.length === 0 ? `Nothing matches “${query}”.` : ''
      results.replaceChildren(...found.map(renderResult))
      results.dataset['query'] = query
      results.scrollTop = 0
    } catch (error) {
      loading = undefined
      status.textContent = `The search failed: ${error instanceof Error ? error.message : String(error)}`
    }
  }
  const open = (): void => {
    dialog.showModal()
    input.select()
    void update()
  }

  find('header .search').addEventListener('click', open)
  input.addEventListener('input', () => void update())
  document.addEventListener('keydown', (event) => {
    if (dialog.open || !(event.key === '/' || (event.key === 'k' && (event.ctrlKey || event.metaKey)))) return
    event.preventDefault()
    open()
  })
  dialog.addEventListener('click', ({ target }) => {
    if (target === dialog || (target as Element).closest('a') !== null) dialog.close()
  })
  dialog.addEventListener('keydown', (event) => {
    const stops = [input, ...results.querySelectorAll('a')]
    const at = stops.findIndex((stop) => stop === document.activeElement)
    if (event.key === 'ArrowDown') stops[at + 1]?.focus()
    else if (event.key === 'ArrowUp') stops[at - 1]?.focus()
    else if (event.key === 'Enter' && at === 0) stops[1]?.click()
    else if (event.key === 'Escape') dialog.close()
    else return
    event.preventDefault()
  })
}

function renderResult({ page, passages, isMatch }: SearchResult): HTMLElement {
  const links = passages.map(({ anchor, heading, parent, text }) =>
    element(
      'a',
      { href: urlOf(anchor === '' ? page.path : `${page.path}#${anchor}`) },
      element('strong', {}, ...highlight(parent === '' ? heading : `${parent} › ${heading}`, isMatch)),
      element('span', {}, ...highlight(excerptOf(text, isMatch), isMatch)),
    ),
  )
  return element('section', {}, element('h3', {}, `${page.section} › ${page.title}`), ...links)
}

/** Splits the text into words and what lies between them. */
const piecesOf = (text: string): string[] => text.split(/([\p{L}\p{N}]+)/u)

function highlight(text: string, isMatch: SearchResult['isMatch']): (Node | string)[] {
  return piecesOf(text).map((piece) => (isMatch(piece) ? element('mark', {}, piece) : piece))
}

/** Returns the text from a few words before the place where most different words match. */
function excerptOf(text: string, isMatch: SearchResult['isMatch']): string {
  const pieces = piecesOf(text)
  const matches = pieces.map((piece) => (isMatch(piece) ? piece.toLowerCase() : ''))
  const counts = matches.map((word, at) => (word === '' ? 0 : new Set(matches.slice(at, at + EXCERPT_PIECES)).size))
  const first = counts.indexOf(Math.max(...counts))
  const rest = first > 24 ? `…${pieces.slice(first - 12).join('')}` : text
  return rest.length > EXCERPT_LENGTH ? `${rest.slice(0, EXCERPT_LENGTH).replace(/\s+\S*$/, '')}…` : rest
}
