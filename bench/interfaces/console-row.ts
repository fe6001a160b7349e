// The row of the console's first page. It needs `chromium` on the PATH.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { openBrowser, openPage } from '../../harness/browser.ts'
import { contestOf, type InterfaceRow, type RoundCost } from './row.ts'

const TOPICS_AT_ONCE = 20
/** Looks at every frame, unlike a locator, which backs off. */
const UNTIL_HEADLINE = `(async () => {
  const deadlineMs = Date.now() + 30_000
  while (!document.body?.innerText.includes('The node is up')) {
    if (Date.now() > deadlineMs) throw new Error('the page has no headline')
    await new Promise(requestAnimationFrame)
  }
})()`

export const consoleRow: InterfaceRow = {
  name: 'console',
  title: "the console's first page, with an empty cache, by the number of topics",
  peer: 'a copy of that page without scripts, from a bare server',
  largeRecordsMax: 1000,
  async prepare(shared, topics) {
    const browser = await openBrowser()
    const rig = await shared.startAnother()
    for (let first = 0; first < topics; first += TOPICS_AT_ONCE) {
      const names = Array.from({ length: Math.min(TOPICS_AT_ONCE, topics - first) }, (_, i) => `topic-${first + i}`)
      await Promise.all(names.map((name) => rig.api('POST', '/topics', { name, partitions: 1 })))
    }
    let renderedPage = ''
    const bare = createServer((_, response) => response.setHeader('content-type', 'text/html').end(renderedPage))
    await once(bare.listen(0, '127.0.0.1'), 'listening')
    const load = async (port: number): Promise<RoundCost> => {
      const { page, complaints } = await openPage(browser)
      const cost = await rig.measureClient(async () => {
        await page.goto(`http://127.0.0.1:${port}/`, { waitUntil: 'commit' })
        await page.evaluate(UNTIL_HEADLINE)
      })
      assert.deepEqual(complaints, [])
      renderedPage ||= (await page.content()).replaceAll(/<script[^]*?<\/script>|<link[^>]*>/g, '')
      await page.close()
      return cost
    }
    return contestOf(
      { chronik: () => load(rig.httpPort), peer: () => load((bare.address() as AddressInfo).port) },
      async () => {
        await browser.close()
        bare.close()
        await rig[Symbol.asyncDispose]()
      },
    )
  },
}
