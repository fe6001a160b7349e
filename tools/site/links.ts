// Translates the links of the Markdown files, which are written for a repository browser, into links of the site. Links between pages
// stay relative, so the site needs no base URL.

import { statSync } from 'node:fs'
import { dirname, join, relative } from 'node:path/posix'
import { UsageError } from '../../harness/command-line.ts'
import { ROOT } from '../../harness/paths.ts'
import { sitePathOf } from './pages.ts'

export const isAbsoluteUrl = (href: string): boolean => /^([a-z][a-z\d+.-]*:|\/\/)/i.test(href)

/** Returns the link from one path of the site to another. */
export const relativeUrl = (from: string, to: string): string => relative(join('/', dirname(from)), join('/', to))

/** Returns the URL under which the repository's files can be browsed, or undefined if it is not known. */
export function sourceUrlOf(
  options: { readonly repository?: string | undefined; readonly ref?: string | undefined },
  env: Readonly<Record<string, string | undefined>>,
): string | undefined {
  const { GITHUB_REPOSITORY: name, GITHUB_SERVER_URL: server = 'https://github.com', GITHUB_SHA: commit } = env
  const repository = options.repository ?? (name ? `${server}/${name}` : undefined)
  if (repository === undefined) {
    if (options.ref !== undefined) throw new UsageError('--ref needs --repository')
    return undefined
  }
  const url = URL.parse(repository)
  if (url === null || !/^https?:$/.test(url.protocol) || url.username + url.password + url.search + url.hash !== '') {
    throw new UsageError(
      "--repository takes the repository's web address: https://HOST/OWNER/NAME, without credentials",
    )
  }
  return `${url.href.replace(/(\.git)?\/*$/, '')}/blob/${encodeURIComponent(options.ref ?? commit ?? 'HEAD')}`
}

export interface LinkContext {
  /** The file that contains the link, relative to the repository. */
  readonly source: string
  /** The path in the site of the page that shows it. */
  readonly shownAt: string
  readonly sourceUrl: string | undefined
}

/**
 * Returns the link's target in the site, or undefined for a source file that can't be linked. A link to a missing file is returned as
 * it is, so that the check of the output reports it.
 */
export function translateLink(href: string, { source, shownAt, sourceUrl }: LinkContext): string | undefined {
  if (isAbsoluteUrl(href)) return href
  const [, path = '', suffix = ''] = /^([^#?]*)(.*)$/s.exec(href) ?? []
  const target = path === '' ? source : join(dirname(source), decodeURIComponent(path))
  const statOf = (file: string) => statSync(join(ROOT, file), { throwIfNoEntry: false })
  if (target.startsWith('..') || statOf(target) === undefined) return href
  const file = statOf(target)?.isDirectory() ? join(target, 'README.md') : target
  const published = statOf(file) === undefined ? undefined : sitePathOf(file)
  if (published === shownAt && suffix !== '') return suffix
  if (published !== undefined) return encodeURI(relativeUrl(shownAt, published)) + suffix
  return sourceUrl === undefined ? undefined : `${sourceUrl}/${encodeURI(target)}${suffix}`
}
