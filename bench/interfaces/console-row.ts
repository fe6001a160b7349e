// The row of the console's first page. It needs `chromium` on the PATH.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { openBrowser, openPage } from '../../harness/browser.ts'
import { contestOf, type InterfaceRow, type RoundCost } from './row.ts'

const TOPICS_AT_ONCE = 20
const HEADLINE = 'The node is up'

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
        // Unlike a locator, which backs off, this looks at every frame.
        await page.waitForFunction(`document.body?.innerText.includes('${HEADLINE}')`)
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
