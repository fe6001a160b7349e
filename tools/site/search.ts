// The site's search: the index that the build writes, and the ranking that the browser applies to it. MiniSearch scores the passages.
// This file groups them by page, and prefers exact names and the pages about tasks.

export interface SearchPage {
  /** The path in the site. */
  readonly path: string
  /** The path in the repository, which is how messages name a page. */
  readonly source: string
  readonly title: string
  /** The page's label and description in the index. */
  readonly label: string
  readonly summary: string
  readonly section: string
  readonly kind: PageKind
}

/** Pages of the last two kinds are listed after the others, however well they match. */
export type PageKind = 'task' | 'reference' | 'internals' | 'history'

export interface SearchPassage {
  /** An index into the pages. */
  readonly page: number
  /** Empty for the top of the page. */
  readonly anchor: string
  readonly heading: string
  readonly text: string
}

export interface SearchData {
  /** In the order of the index, which lists first what most readers need. */
  readonly pages: readonly SearchPage[]
  readonly passages: readonly SearchPassage[]
  /** MiniSearch's serialized index of the passages. */
  readonly index: object
}

interface Match {
  readonly id: number
  readonly score: number
  /** The terms of the query that matched, and the terms of the passage that they matched. */
  readonly queryTerms: readonly string[]
  readonly terms: readonly string[]
}

interface Index {
  addAll(documents: readonly object[]): void
  search(query: string, options: object): Match[]
  toJSON(): object
}

export interface SearchLibraries {
  readonly MiniSearch: { new (options: object): Index; loadJS(index: object, options: object): Index }
  readonly stemmer: (word: string) => string
}

export interface SearchResult {
  readonly page: SearchPage
  /** The best passages of the page, the best one first. */
  readonly passages: readonly SearchPassage[]
  readonly isBackground: boolean
  /** Whether a word of the page is one that the query matched. */
  readonly isMatch: (word: string) => boolean
}

const STOP_WORDS = new Set('a an and are as do does for from how i in is it my of on the to what with'.split(' '))
/** Words with one meaning that the stemmer does not join. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['ssl', 'tls'],
  ['k8s', 'kubernetes'],
  ['quickstart', 'tutorial'],
  ['backing', 'backup'],
  ['adding', 'add'],
  ['added', 'add'],
])
const FIELD_BOOSTS = { title: 4, summary: 2, heading: 3, text: 1, context: 0.3 }
const KIND_WEIGHTS: Readonly<Record<PageKind, number>> = { task: 1, reference: 0.8, internals: 1, history: 0.5 }
/** A page at this position in the index counts half as much as the first page. */
const RANK_OF_HALF_WEIGHT = 100
const PASSAGES_PER_PAGE = 3

const wordsOf = (text: string): string[] => text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? []
/** Pads the words with spaces, so that `includes` matches whole words. */
const phraseOf = (text: string): string => ` ${wordsOf(text).join(' ')} `

function indexOptionsOf({ stemmer }: SearchLibraries) {
  return {
    fields: Object.keys(FIELD_BOOSTS),
    tokenize: wordsOf,
    processTerm: (word: string): string | null => (STOP_WORDS.has(word) ? null : stemmer(SYNONYMS.get(word) ?? word)),
  }
}

export function buildSearchData(content: Omit<SearchData, 'index'>, libraries: SearchLibraries): SearchData {
  const index = new libraries.MiniSearch(indexOptionsOf(libraries))
  index.addAll(
    content.passages.map(({ page, anchor, heading, text }, id) => {
      const { title, label, summary } = content.pages[page] ?? {}
      return anchor === '' ? { id, title, summary: `${label} ${summary}`, text } : { id, heading, text, context: title }
    }),
  )
  return { ...content, index: index.toJSON() }
}

/** Whether the query is a pasted message that the heading quotes. `…` stands for the part of a message that varies. */
function quotes(heading: string, phrase: string): boolean {
  return heading.split(/…|, /).some((part) => wordsOf(part).length >= 4 && phrase.includes(phraseOf(part)))
}

export class Search {
  readonly #data: SearchData
  readonly #index: Index
  readonly #termOf: (word: string) => string | null

  constructor(data: SearchData, libraries: SearchLibraries) {
    const options = indexOptionsOf(libraries)
    this.#data = data
    this.#index = libraries.MiniSearch.loadJS(data.index, options)
    this.#termOf = options.processTerm
  }

  /** Returns the matching pages, the best one first. */
  find(query: string): SearchResult[] {
    const named = this.#findByPath(query)
    if (named !== undefined) return [named]

    const phrase = phraseOf(query)
    const terms = this.#termsOf(query)
    const matches = this.#matchesOf(query)
    const matched = new Set(matches.flatMap((match) => match.terms))
    const isMatch = (word: string): boolean => matched.has(this.#termOf(word.toLowerCase()) ?? '')
    const scored = matches
      .flatMap(({ id, score }) => {
        const passage = this.#data.passages[id]
        return passage === undefined ? [] : [{ passage, score: score * this.#exactness(passage, { phrase, terms }) }]
      })
      .toSorted((a, b) => b.score - a.score)

    /** The query's share of the text's terms, or 0 if the text lacks one of the query's. */
    const shareOf = (text: string): number => {
      const own = this.#termsOf(text)
      return terms.every((term) => own.includes(term)) ? terms.length / own.length : 0
    }
    const results = this.#data.pages.flatMap((page, at) => {
      const best = scored.filter(({ passage }) => passage.page === at).slice(0, PASSAGES_PER_PAGE)
      if (best.length === 0) return []
      const titleShare = Math.max(shareOf(page.title), shareOf(page.label))
      const share = Math.max(titleShare, shareOf(page.summary))
      const factor = (KIND_WEIGHTS[page.kind] * (share > 0 ? 1.5 + 3 * share : 1)) / (1 + at / RANK_OF_HALF_WEIGHT)
      const score = factor * best.reduce((sum, one, rank) => sum + one.score / 4 ** rank, 0)
      return { page, passages: best.map(({ passage }) => passage), isMatch, titleShare, score }
    })
    // A reader who types the title of a background page wants that page, unless a task's title has the same words.
    const hasTaskTitle = results.some(({ page, titleShare }) => titleShare > 0 && !isBackground(page))
    return results
      .map((result) => ({
        ...result,
        isBackground: isBackground(result.page) && (hasTaskTitle || result.titleShare < 1),
      }))
      .toSorted((a, b) => Number(a.isBackground) - Number(b.isBackground) || b.score - a.score)
  }

  /** A factor for what scoring by terms can't see: that the words appear as they were typed. */
  #exactness({ anchor, heading, text }: SearchPassage, query: { phrase: string; terms: readonly string[] }): number {
    const { phrase, terms } = query
    const isRow = anchor.startsWith('row.')
    const isSeveralWords = terms.length > 1
    if (quotes(heading, phrase) || (isSeveralWords && phraseOf(heading) === phrase)) return 6
    // Short rows match many queries by chance.
    if (isRow) return isSeveralWords && phraseOf(heading).includes(phrase) ? 1.2 : 0.6
    if (this.#termsOf(heading).join() === terms.join()) return isSeveralWords ? 4 : 1.2
    if (!isSeveralWords) return 1
    if (phraseOf(heading).includes(phrase)) return 2
    return phraseOf(text).includes(phrase) ? 1.5 : 1
  }

  #termsOf(text: string): string[] {
    return [...new Set(wordsOf(text).flatMap((word) => this.#termOf(word) ?? []))]
  }

  /** Returns the passages with all terms, or else those with most of them, allowing for typing errors. */
  #matchesOf(query: string): Match[] {
    const count = this.#termsOf(query).length
    const phrase = phraseOf(query)
    const options = {
      boost: FIELD_BOOSTS,
      prefix: (term: string, at: number, all: readonly string[]) => at === all.length - 1 && term.length > 1,
    }
    const complete = this.#index
      .search(query, options)
      .filter(
        ({ id, queryTerms }) => queryTerms.length === count || quotes(this.#data.passages[id]?.heading ?? '', phrase),
      )
    if (complete.length > 0) return complete
    return this.#index
      .search(query, { ...options, fuzzy: (term: string) => (term.length > 3 ? 0.25 : false) })
      .filter(({ queryTerms }) => queryTerms.length * 2 >= count)
  }

  /** Finds the page that a message names, as in `docs/operations/alerts.md#chronikdiskfull`. */
  #findByPath(query: string): SearchResult | undefined {
    const [, source, anchor] = /\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/.exec(query) ?? []
    const at = this.#data.pages.findIndex((page) => page.source === source)
    const page = this.#data.pages[at]
    if (page === undefined) return undefined
    const passages = this.#data.passages.filter((passage) => passage.page === at)
    const named = passages.filter((passage) => passage.anchor === anchor || query.includes(`"${passage.heading}"`))
    return { page, passages: [...named, ...passages].slice(0, 1), isBackground: false, isMatch: () => false }
  }
}

const isBackground = ({ kind }: SearchPage): boolean => kind === 'internals' || kind === 'history'
