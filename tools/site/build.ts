// Builds the site with Eleventy in a temporary directory, adds the scripts and the search index, and publishes it if no link is broken.

import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, normalize } from 'node:path'
import { build as bundle } from 'esbuild'
import { ROOT } from '../../harness/paths.ts'
import { findBrokenLinks } from './broken-links.ts'
import { renderPage, type Site } from './layout.ts'
import { createMarkdown, type Rendering } from './markdown.ts'
import { filesIn, publish } from './output.ts'
import { type EleventyConfig, loadPackages, type Packages } from './packages.ts'
import { INDEX, navigationOf, NOTES, PROJECT, sitePathOf } from './pages.ts'
import { searchContentOf } from './search-content.ts'
import { buildSearchData } from './search-index.ts'

export interface BuildOptions {
  readonly out: string
  readonly sourceUrl: string | undefined
}

/** The packages whose code the site serves, each with its licence file. */
const SERVED_LICENCES = ['@mermaid-js/tiny/LICENSE', 'minisearch/LICENSE.txt', 'stemmer/license']

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')

/** Returns the broken links. If there are any, `out` is left as it was. */
export async function buildSite({ out, sourceUrl }: BuildOptions): Promise<string[]> {
  const packages = await loadPackages()
  const staging = mkdtempSync(join(tmpdir(), 'chronik-site-'))
  try {
    const navigation = navigationOf(read(INDEX))
    const renderings = await writePages(packages, { out: staging, sourceUrl, navigation })
    await writeAssets(packages, join(staging, 'assets'))
    // A script, not JSON, because a page that is opened as a file may not fetch.
    const search = JSON.stringify(buildSearchData(searchContentOf(renderings, navigation), packages))
    writeFileSync(join(staging, 'assets/search-data.js'), `window.searchData = JSON.parse(${JSON.stringify(search)})\n`)

    const contentOf = (path: string): string =>
      path.endsWith('.html') ? readFileSync(join(staging, path), 'utf8') : ''
    const problems = findBrokenLinks(new Map(filesIn(staging).map((path) => [path, contentOf(path)])))
    if (problems.length === 0) publish({ from: staging, to: out })
    return problems
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
}

async function writePages(
  packages: Packages,
  { out, sourceUrl, navigation }: BuildOptions & Pick<Site, 'navigation'>,
): Promise<Rendering[]> {
  const markdown = createMarkdown(packages)
  const { version, description } = JSON.parse(read('package.json')) as Pick<Site, 'version' | 'description'>
  const introduction = markdown.render(/^# .*?\n(.*?)^(?:#|```)/ms.exec(read('README.md'))?.[1] ?? '', {
    rendering: { source: 'README.md', shownAt: 'index.html', sourceUrl, passages: [] },
  })
  const site: Site = { navigation, version, description, introduction }

  const renderings = new Map<string, Rendering>()
  interface PageData {
    readonly source?: string
    readonly page: { readonly inputPath: string }
  }
  const renderingOf = ({ page, source = normalize(page.inputPath) }: PageData): Rendering => {
    const rendering = renderings.get(source) ?? { source, shownAt: sitePathOf(source) ?? '', sourceUrl, passages: [] }
    renderings.set(source, rendering)
    return rendering
  }

  const config = (eleventy: EleventyConfig): void => {
    eleventy.setTemplateFormats(['md', '11ty.js'])
    eleventy.setUseGitIgnore(false)
    // Without a template engine, {{x}} stays text.
    eleventy.addGlobalData('templateEngineOverride', 'md')
    eleventy.setLibrary('md', {
      render: (text: string, data: PageData) => markdown.render(text, { rendering: renderingOf(data) }),
    })
    eleventy.addGlobalData('permalink', () => (data: PageData) => renderingOf(data).shownAt)
    eleventy.addGlobalData('layout', 'page.11ty.js')
    eleventy.addTemplate('_includes/page.11ty.js', {
      render: (data: PageData & { content: string }) => renderPage(site, renderingOf(data), data.content),
    })
    for (const { source } of PROJECT.items) eleventy.addTemplate(`project/${source}`, read(source), { source })
    for (const source of globSync(['docs/**/*.*', ...NOTES], { exclude: ['docs/**/*.md', '**/node_modules'] })) {
      if (source.endsWith('.md')) eleventy.addTemplate(`code/${source}`, read(source), { source })
      else eleventy.addPassthroughCopy({ [source]: sitePathOf(source) ?? '' })
    }
  }
  // Eleventy resolves its paths against the working directory.
  process.chdir(ROOT)
  await new packages.Eleventy('docs', out, { configPath: false, quietMode: true, config }).write()
  return [...renderings.values()].toSorted((a, b) => (a.source < b.source ? -1 : 1))
}

async function writeAssets({ directory }: Packages, assets: string): Promise<void> {
  await bundle({
    entryPoints: ['site.ts', 'site.css'].map((name) => join(import.meta.dirname, 'browser', name)),
    outdir: assets,
    nodePaths: [directory],
    bundle: true,
    minify: true,
    target: ['chrome123', 'firefox120', 'safari17.5'],
  })
  const packageFile = (path: string): string => readFileSync(join(directory, path), 'utf8')
  const licences = SERVED_LICENCES.map((path) => `${join(path, '..')}\n\n${packageFile(path)}`)
  writeFileSync(join(assets, 'licences.txt'), [read('NOTICE'), read('LICENSE'), ...licences].join('\n\n'))
  writeFileSync(join(assets, 'mermaid.js'), packageFile('@mermaid-js/tiny/dist/mermaid.tiny.js'))
  writeFileSync(join(assets, 'icon.svg'), read('console/icon.svg'))
}
