// The main pages and dialogs work with the keyboard alone and at a phone's width. axe-core judges them, in both themes.

import { readFileSync } from 'node:fs'
import { installFromNpm } from '../../../harness/install/provide.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import { createTopic, ownPageTest, PHONE, registerSchema, showsValues } from './console-own-page.ts'
import type { ConsoleFixture } from './console.ts'

const AXE = 'axe-core@4.14.2'

export function accessibilityTests(bench: ConsoleFixture): readonly Test[] {
  const slow = (test: Test): Test => ({ ...test, timeoutMs: 300_000 })
  return [
    slow(ownPageTest(bench, 'accessibility: axe-core, light and wide', (page) => everyPage(page, 'wide'))),
    slow(
      ownPageTest(bench, 'accessibility: axe-core, dark on a phone', (page) => everyPage(page, 'narrow'), {
        ...PHONE,
        colorScheme: 'dark',
      }),
    ),
    ownPageTest(bench, 'accessibility: on a phone, a record has its date, and the configs fit', phone, PHONE),
    ownPageTest(bench, 'accessibility: create, configure, produce and read with the keyboard alone', keyboardAlone),
  ]
}

/** Each page, with the buttons that open its dialogs or details. */
const pagesOf = (name: string): Readonly<Record<string, readonly (string | RegExp)[]>> => ({
  overview: [],
  topics: ['Create topic'],
  [`topics/${name}`]: ['Edit retention.ms', 'Delete topic'],
  [`messages/${name}`]: [/^Message 0 of/, 'More filters', 'Produce message', 'Choose fields'],
  [`messages/${name}/search?words=1`]: [],
  query: [],
  schemas: ['Register schema'],
  [`schemas/${name}`]: [],
  groups: [],
  [`groups/${name}`]: ['Reset offsets'],
  queues: [],
  transactions: [],
  users: ['Create user'],
  quotas: ['Create quota'],
  top: [],
  events: [],
  configs: ['Edit message.max.bytes'],
})

const VIOLATIONS = `axe.run({ resultTypes: ['violations'] }).then(({ violations }) =>
  violations.map(({ id, nodes }) => id + ': ' + nodes[0].html.slice(0, 150) + ' ' + nodes[0].failureSummary))`

const OVERFLOW = `[document.documentElement, ...document.querySelectorAll('dialog')]
  .filter((element) => element.scrollWidth > element.clientWidth).map(({ tagName }) => tagName + ' scrolls sideways')`

async function everyPage(console: ConsolePage, name: string): Promise<void> {
  const { page } = console
  const installed = await installFromNpm('axe-core', [AXE])
  await page.evaluate(readFileSync(`${installed}/node_modules/axe-core/axe.min.js`, 'utf8'))
  await createTopic(console, name, ['{"id":1}'], { configs: { 'retention.ms': '3600000' } })
  await console.api(`/groups/${name}/offsets`, 'POST', { topic: name, to: 'earliest' })
  await registerSchema(console, name, { type: 'object' })
  const problems: string[] = []
  const judge = async (what: string): Promise<void> => {
    await page.locator('.loading').first().waitFor({ state: 'detached' })
    const found = [...(await page.evaluate<string[]>(VIOLATIONS)), ...(await page.evaluate<string[]>(OVERFLOW))]
    problems.push(...found.map((problem) => `${what}: ${problem}`))
  }
  for (const [place, buttons] of Object.entries(pagesOf(name))) {
    await console.go('nowhere')
    await console.shows('Page not found')
    await console.go(place)
    await page.getByRole('heading', { level: 1 }).waitFor()
    await judge(place)
    for (const button of buttons) {
      await console.press(button)
      await judge(`${place}, ${String(button)}`)
      await page.keyboard.press('Escape')
    }
  }
  check(problems.length === 0, problems.join('\n'))
}

async function phone(console: ConsolePage): Promise<void> {
  await createTopic(console, 'pocket', ['small'])
  await console.go('messages/pocket')
  const time = await console.page.locator('td.time').innerText()
  await console.go('configs')
  await console.shows('broker.rack')
  const seen = [/\d{4}-\d\d-\d\d/.test(time), await console.page.evaluate(OVERFLOW)]
  equal(seen, [true, []], 'whether the time has a date, and what overflows')
}

async function keyboardAlone(console: ConsolePage): Promise<void> {
  const { page } = console
  const { keyboard } = page
  const pressByTab = async (name: string | RegExp, role: 'button' | 'link' = 'button'): Promise<void> => {
    const target = page.locator('main').getByRole(role, { name, exact: true, disabled: false }).last()
    await target.waitFor()
    for (let tabs = 0; (await target.and(page.locator(':focus')).count()) === 0; tabs++) {
      check(tabs < 60, `Tab does not reach ${String(name)}`)
      await keyboard.press('Tab')
    }
    await keyboard.press('Enter')
  }
  const typeInDialog = async (text: string): Promise<void> => {
    await page.locator('dialog :focus').waitFor()
    await keyboard.press('ControlOrMeta+a')
    await keyboard.type(text)
  }
  await console.shows('3 of 3 nodes are up')
  await keyboard.type('gt')
  await pressByTab('Create topic')
  await typeInDialog('by-keyboard\n')
  await page.getByRole('searchbox', { name: /^Find a config/ }).waitFor()
  await keyboard.type('/max.message.bytes')
  await pressByTab('Edit max.message.bytes')
  await typeInDialog('2000000\n')
  await page.locator('[aria-label="Edit max.message.bytes"]:focus').waitFor()
  await console.shows('topic override')
  await pressByTab('Messages', 'link')
  await pressByTab('Produce message')
  await typeInDialog('k')
  await keyboard.press('Tab')
  await keyboard.type('by keys')
  await pressByTab('Produce')
  await showsValues(console, ['by keys'])
  await pressByTab(/^Message 0 of/)
  await console.shows('Send again')
}
