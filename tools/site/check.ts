// `npm run site -- --check`: uses the built site in Chromium, served under a base path as a project's GitHub Pages are.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { extname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Page } from 'playwright-core'
import { openBrowser, openPage } from '../../harness/browser.ts'
import { EVERYDAY_QUERIES } from './everyday-queries.ts'
import { FORUM_QUESTIONS } from './forum-questions.ts'
import { createMarkdown } from './markdown.ts'
import { filesIn } from './output.ts'
import { loadPackages } from './packages.ts'
import { QUESTIONS } from './questions.ts'

const BASE_PATH = '/some/project/'
/** The search must find an answer among its first three pages for this share of the questions. */
const ANSWERED_SHARE_MIN = 0.9
const DESKTOP = { width: 1280, height: 860 }
const PHONE = { width: 375, height: 740 }
const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css',
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.svg': 'image/svg+xml',
}

interface Visit {
  readonly page: Page
  /** The URL of the site's root. */
  readonly base: string
  readonly out: string
}

const pagesIn = (out: string): string[] => filesIn(out).filter((path) => path.endsWith('.html'))

/** Types the query into the open dialog, and returns the first result's path in the site. */
async function firstResultOf(query: string, { page, base }: Visit): Promise<string> {
  await page.getByRole('searchbox').fill(query)
  await page.locator(`.results[data-query=${JSON.stringify(query)}]`).waitFor({ state: 'attached' })
  const links = page.locator('.results a')
  return (await links.count()) === 0 ? 'nothing' : ((await links.first().getAttribute('href')) ?? '').replace(base, '')
}

async function searchFindsTasksFirst(visit: Visit): Promise<void> {
  const { page, base } = visit
  await page.goto(`${base}reference/metrics.html`)
  await page.keyboard.press('/')
  const wrong: string[] = []
  for (const [query, expected] of EVERYDAY_QUERIES) {
    const found = await firstResultOf(query, visit)
    if (!found.startsWith(expected)) wrong.push(`"${query}" finds ${found} before ${expected}`)
  }
  assert.ok(wrong.length === 0, wrong.join('\n'))

  await firstResultOf('retention.ms', visit)
  await page.keyboard.press('Enter')
  await page.locator('tr:target', { hasText: 'retention.ms' }).waitFor()
}

async function searchAnswers(questions: Readonly<Record<string, string>>, visit: Visit): Promise<void> {
  const { page, base } = visit
  await page.goto(`${base}index.html`)
  await page.keyboard.press('/')
  const missed: string[] = []
  for (const [question, answers] of Object.entries(questions)) {
    await firstResultOf(question, visit)
    const links = await page.evaluate<string[]>(
      `[...document.querySelectorAll('.results a:first-of-type')].slice(0, 3).map((link) => link.href)`,
    )
    const found = links.map((link) => link.replace(base, '').replace(/\.html.*/, ''))
    const forContributors = found.filter((path) => /^(code\/|internals\/|decisions\/|laws|ARCHITECTURE)/.test(path))
    // A rare word may have fewer than three pages in the manual.
    if (question.split(' ').length > 3) assert.deepEqual(forContributors, [], question)
    const isAnswered = found.some((path) => answers.split(' ').some((answer) => `/${path}`.endsWith(`/${answer}`)))
    if (!isAnswered) missed.push(`"${question}" finds ${found.join(', ')}`)
  }
  assert.ok(missed.length <= Object.keys(questions).length * (1 - ANSWERED_SHARE_MIN), missed.join('\n'))
}

async function diagramsAreDrawn({ page, base, out }: Visit): Promise<void> {
  const paths = pagesIn(out).filter((path) => readFileSync(join(out, path), 'utf8').includes('class="diagram"'))
  assert.ok(paths.includes('ARCHITECTURE.html'))
  for (const path of paths) {
    await page.goto(base + path)
    for (const figure of await page.locator('.diagram').all()) await figure.locator('> svg').waitFor()
  }
}

async function worksOnAPhone({ page, base, out }: Visit): Promise<void> {
  await page.setViewportSize(PHONE)
  await page.goto(`${base}index.html`)
  await page.getByRole('button', { name: 'Menu' }).click()
  await page.locator('nav.pages a[href$="tutorial.html"]').click()
  await page.locator('nav.pages [aria-current]').waitFor({ state: 'hidden' })
  await page.waitForURL('**/tutorial.html')

  const tooWide: string[] = []
  for (const path of pagesIn(out).filter((one) => !/^decisions\/\d/.test(one))) {
    await page.goto(base + path)
    if ((await page.evaluate<number>('document.documentElement.scrollWidth')) > PHONE.width) tooWide.push(path)
  }
  assert.ok(tooWide.length === 0, `these pages scroll sideways: ${tooWide.join(', ')}`)
}

async function themeIsKept({ page, base }: Visit): Promise<void> {
  await page.goto(`${base}index.html`)
  const background = (): Promise<string> => page.evaluate('getComputedStyle(document.body).backgroundColor')
  const light = await background()
  await page.getByRole('button', { name: 'light and dark' }).click()
  await page.goto(`${base}laws.html`)
  assert.notEqual(await background(), light)
}

async function worksFromFiles(visit: Visit): Promise<void> {
  const base = `${pathToFileURL(visit.out).href}/`
  await visit.page.goto(`${base}index.html`)
  await visit.page.getByRole('button', { name: 'Search' }).click()
  assert.match(await firstResultOf('TLS', { ...visit, base }), /^operations\/tls\.html/)
}

async function textStaysText({ page }: Visit): Promise<void> {
  const text = '<NAME> {{x}} {% y %} <script>z</script> laws.md'
  const rendering = { source: 'docs/laws.md', shownAt: 'laws.html', sourceUrl: undefined, passages: [] }
  const sample = `# ${text}\n\n<!-- hidden -->\n| ${text} |\n|---|\n| \`${text}\` |\n<!-- end -->\n\n[${text}](../LICENSE)\n`
  await page.setContent(createMarkdown(await loadPackages()).render(sample, { rendering }))
  assert.deepEqual(await page.locator('h1, th, td, p').allTextContents(), [text, text, text, text])
  assert.equal(await page.locator('a:not(.permalink)').count(), 0)
}

const CHECKS = {
  searchFindsTasksFirst,
  searchAnswersQuestions: (visit: Visit) => searchAnswers({ ...QUESTIONS, ...FORUM_QUESTIONS }, visit),
  diagramsAreDrawn,
  worksOnAPhone,
  themeIsKept,
  worksFromFiles,
  textStaysText,
}

/** Returns the failed checks. A console error, or a request for anything outside the site, also fails a check. */
export async function checkInBrowser(out: string): Promise<string[]> {
  const files = new Map(filesIn(out).map((path) => [BASE_PATH + path, join(out, path)]))
  const server = createServer(({ url = '' }, response) => {
    const file = files.get(decodeURI(url))
    if (file === undefined) response.writeHead(404).end()
    else {
      const type = CONTENT_TYPES[extname(file)] ?? 'application/octet-stream'
      response.writeHead(200, { 'content-type': type, 'cache-control': 'max-age=600' }).end(readFileSync(file))
    }
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}${BASE_PATH}`
  const failed: string[] = []
  try {
    await using browser = await openBrowser()
    for (const [name, check] of Object.entries(CHECKS)) {
      const { page, complaints } = await openPage(browser, { viewport: DESKTOP })
      page.setDefaultTimeout(60_000)
      page.on('request', (request) => {
        const isOwn = [base, pathToFileURL(out).href].some((root) => request.url().startsWith(root))
        if (!isOwn) complaints.push(`requested ${request.url()}`)
      })
      await check({ page, base, out }).catch((error: Error) => complaints.push(error.message))
      await page.close()
      console.log(`${complaints.length === 0 ? 'ok    ' : 'FAILED'} ${name}`)
      for (const complaint of complaints) console.log(complaint.replaceAll(/^/gm, '       '))
      if (complaints.length > 0) failed.push(`${name} failed`)
    }
  } finally {
    server.close()
  }
  return failed
}
