// A real browser on the console of a node, without a window. What the page complains about is collected, since a page that looks right
// may still break its own rules.

import { type Browser, chromium, type Page } from 'playwright-core'
import { runOk } from '../src/chaos/processes/process.ts'

const SHOWN_MS_MAX = 10_000

/** The browser contacts nothing but the pages that it is sent to. */
const OFFLINE = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-domain-reliability',
  '--disable-quic',
  '--disable-sync',
  '--no-first-run',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost',
]

/** Chromium as Debian packages it, or whatever goes by its name. */
export async function openBrowser(): Promise<Browser> {
  const { stdout } = await runOk('sh', ['-c', 'command -v chromium'])
  return chromium.launch({
    executablePath: stdout.toString().trim(),
    // Chromium keeps its sandbox from root, as which builds often run.
    args: [...OFFLINE, ...(process.getuid?.() === 0 ? ['--no-sandbox'] : [])],
  })
}

export interface OpenPage {
  readonly page: Page
  /** Errors and warnings of the page's scripts, and what its content security policy refused. */
  readonly complaints: string[]
}

export async function openPage(browser: Browser, options: Parameters<Browser['newPage']>[0] = {}): Promise<OpenPage> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 860 }, ...options })
  page.setDefaultTimeout(SHOWN_MS_MAX)
  const complaints: string[] = []
  page.on('console', (message) => {
    if (['error', 'warning'].includes(message.type())) complaints.push(message.text())
  })
  page.on('pageerror', (error) => complaints.push(error.stack ?? error.message))
  return { page, complaints }
}
