// Tidy rules for the manual: links and mentions must point to existing pages, headings and code, and the index must list every page.

import { dirname, join, normalize, relative } from 'node:path/posix'
import type { SourceFile } from '../harness/sources/imports.ts'
import type { Problem, Rule } from './tidy.ts'

const INDEX = 'docs/README.md'
/** The rules' own samples. */
const NAMES_MISSING_PAGES = /^tools\/(.*\/)?tidy/

const pagesOf = (files: readonly SourceFile[]): SourceFile[] => files.filter(({ path }) => path.endsWith('.md'))

/** Returns a heading's anchor, as GitHub derives it. */
export const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-')

export const anchorsOf = (text: string): string[] =>
  [...text.matchAll(/^#+ (.*)$|<a id="(.*?)">/gm)].map(([, heading = '', id]) => id ?? anchorOf(heading))

export interface Reference {
  /** Relative to the repository. */
  readonly target: string
  readonly anchor: string | undefined
}

/**
 * Returns the pages that code mentions, in the manual or beside the code. A section is given by an anchor or a quoted heading:
 * `"Heading" in PAGE`, `PAGE, "Heading"`.
 */
export function findDocReferences(text: string): Reference[] {
  const pattern = /(?:"([^"\n]+)" in )?\b((?:docs|src|verify|bench)\/[\w/-]+\.md)(?:#([\w-]+)|, "([^"\n]+)")?/g
  return [...text.matchAll(pattern)].map(([, before, target = '', anchor, after]) => {
    const heading = before ?? after
    return { target, anchor: heading === undefined ? anchor : anchorOf(heading) }
  })
}

/** A page's relative links, and the paths that it quotes. */
function linksIn({ path, text }: SourceFile): Reference[] {
  const links = [...text.matchAll(/\]\(([\w./-]*)(?:#([^)]+))?\)/g)].map(([, to = '', anchor]) => ({
    target: to === '' ? path : normalize(join(dirname(path), to)),
    anchor,
  }))
  // Check only the changelog's links and not its quoted paths, which may name deleted files.
  if (path === 'CHANGELOG.md') return links
  const quoted = [...text.matchAll(/`((?:src|console|tools|test|verify|harness|bench|docs|bin)\/[\w./-]*)`/g)]
  return [...links, ...quoted.map(([, target = '']) => ({ target, anchor: undefined }))]
}

/** Returns why the reference is broken, or undefined if its target and anchor exist. */
export function explainBrokenReference(
  { target, anchor }: Reference,
  files: readonly SourceFile[],
): string | undefined {
  const folder = `${target.replace(/\/$/, '')}/`
  const found = files.find(({ path }) => path === target || path.startsWith(folder))
  if (found === undefined) return `there is no ${target}`
  return anchor === undefined || anchorsOf(found.text).includes(anchor)
    ? undefined
    : `${target} has no heading #${anchor}`
}

/** Checks a page's mentions of the form "`Class.method` (`PATH.ts`)": the file's code must contain each part of the name. */
function explainMissingNames({ text }: SourceFile, files: readonly SourceFile[]): string[] {
  return [...text.matchAll(/`([\w.#]+)`\s+\(`([\w./-]+\.ts)`\)/g)].flatMap(([, name = '', target]) => {
    const source = files.find(({ path }) => path === target)
    if (source === undefined) return []
    const words = new Set(source.text.replaceAll(/^\s*(\/\/|\/?\*).*/gm, '').match(/#?\w+/g))
    return name.split('.').every((part) => words.has(part)) ? [] : `${target} has no ${name}`
  })
}

export const docLinksRule: Rule = {
  name: 'doc-links',
  why: 'pages, messages, alerts and comments name files, headings and functions that exist',
  check: (files) => {
    const problemsIn = (file: SourceFile): string[] => {
      const isPage = file.path.endsWith('.md')
      const references = isPage ? linksIn(file) : findDocReferences(file.text)
      return [
        ...references.flatMap((reference) => explainBrokenReference(reference, files) ?? []),
        ...(isPage && file.path !== 'CHANGELOG.md' ? explainMissingNames(file, files) : []),
      ]
    }
    return files
      .filter(({ path }) => !NAMES_MISSING_PAGES.test(path))
      .flatMap((file) =>
        [...new Set(problemsIn(file))].map((detail): Problem => ({
          rule: 'doc-links',
          path: file.path,
          line: 0,
          detail,
        })),
      )
  },
}

export const docIndexRule: Rule = {
  name: 'doc-index',
  why: `${INDEX} has a row for every page of the manual, and a link to each page for contributors but the decisions`,
  check: (files) => {
    const index = files.find(({ path }) => path === INDEX)?.text ?? ''
    const [manual = '', forContributors = ''] = index.split('## For contributors')
    const links = [...manual.matchAll(/^\| \[.*?\]\((.*?)\)/gm), ...forContributors.matchAll(/\]\((.*?)\)/g)]
    const listed = new Set(links.map(([, link]) => link))
    return pagesOf(files)
      .filter(({ path }) => /^docs\/(?!README|decisions\/)/.test(path) && !listed.has(relative('docs', path)))
      .map(({ path }) => ({ rule: 'doc-index', path, line: 0, detail: `is missing from ${INDEX}` }))
  },
}
