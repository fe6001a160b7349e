// A page object for web console tests: navigates, reads and clicks like a user. It also calls the same node's admin API for comparison.

import { readFileSync } from 'node:fs'
import type { Browser, Page } from 'playwright-core'
import { openPage } from '../../harness/browser.ts'
import { isDeepStrictEqual } from 'node:util'
import { waitFor } from '../../harness/wait.ts'

const SAME_MS_MAX = 15_000

export class ConsolePage {
  readonly page: Page
  readonly origin: string
  readonly #complaints: string[]

  private constructor(page: Page, origin: string, complaints: string[]) {
    this.page = page
    this.origin = origin
    this.#complaints = complaints
  }

  static async open(
    browser: Browser,
    httpPort: number,
    options: Parameters<Browser['newPage']>[0] = {},
  ): Promise<ConsolePage> {
    const { page, complaints } = await openPage(browser, options)
    const origin = `http://127.0.0.1:${httpPort}`
    await page.goto(origin)
    return new ConsolePage(page, origin, complaints)
  }

  /** Navigates directly by URL, as a bookmark would. */
  async go(place: string): Promise<void> {
    await this.page.goto(`${this.origin}/#/${place}`)
  }

  async api<T>(path: string, method = 'GET', body?: unknown): Promise<T> {
    const answer = await fetch(`${this.origin}/api/v1${path}`, {
      method,
      headers: { 'content-type': 'application/json' },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    })
    const text = await answer.text()
    if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text}`)
    return (text === '' ? undefined : JSON.parse(text)) as T
  }

  /** Waits until the text is visible. */
  async shows(text: string | RegExp): Promise<void> {
    await this.page.getByText(text).first().waitFor()
  }

  async press(name: string | RegExp): Promise<void> {
    await this.page.getByRole('button', { name }).first().click()
  }

  /** Presses a button of the open dialog, and waits until the dialog has closed. */
  async submit(action: string): Promise<void> {
    const dialog = this.page.getByRole('dialog')
    await dialog.getByRole('button', { name: action, exact: true }).click()
    await dialog.waitFor({ state: 'detached' })
  }

  /** Fills the field with this label. While a dialog is open, only its fields are considered. */
  async fill(label: string, value: string): Promise<void> {
    const fields = this.page.locator(':is(dialog, body:not(:has(dialog))) :is(input, textarea)')
    await this.page.getByLabel(label).and(fields).first().fill(value)
  }

  /** Returns the text of a table's cells, row by row. */
  async rows(table: string): Promise<string[][]> {
    const lines = this.page.getByRole('table', { name: table, exact: true }).locator('tbody tr')
    // A row that the page has removed since it was found has no tabs between its cells.
    const texts = await lines.evaluateAll((found: HTMLElement[]) =>
      found.filter((row) => row.isConnected).map((row) => row.innerText),
    )
    return texts.map((line) => line.split('\t').map((cell) => cell.replaceAll('\n', '')))
  }

  /** Presses the export button of a format, and returns the file's text. */
  async exported(format: string): Promise<string> {
    const [download] = await Promise.all([this.page.waitForEvent('download'), this.press(`Export ${format}`)])
    return readFileSync(await download.path(), 'utf8')
  }

  /** Polls until the value on the page equals the API's value. Either may lag briefly behind the other. */
  async same(what: string, seen: () => Promise<unknown>, wanted: () => Promise<unknown>): Promise<void> {
    let last: unknown[] = []
    const describe = () => `${what}: the page has ${show(last[0])}, the API ${show(last[1])}`
    const isSame = async () => {
      last = await Promise.all([seen(), wanted()])
      return isDeepStrictEqual(last[0], last[1])
    }
    await waitFor(describe, SAME_MS_MAX, isSame, 100)
  }

  /** Returns the page errors since the previous call, except those that match `expected`. */
  complaints(expected?: RegExp): string[] {
    return this.#complaints.splice(0).filter((text) => expected?.test(text) !== true)
  }
}

function show(value: unknown): string {
  return JSON.stringify(value).slice(0, 1500)
}
