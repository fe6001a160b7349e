// The rows of reading a topic through the HTTP API.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { countEvents } from './events.ts'
import { contestOf, type InterfaceRow } from './row.ts'

interface Page {
  readonly records: readonly unknown[]
  readonly next: string
  readonly atEnd: boolean
}

async function responseOf(url: string): Promise<IncomingMessage> {
  const [response] = (await once(get(url), 'response')) as [IncomingMessage]
  assert.equal(response.statusCode, 200, url)
  return response
}

/** `read` gets the topic's URL, and returns the number of records that it has read. */
const reading = (
  name: string,
  title: string,
  read: (url: string, records: number) => Promise<number>,
): InterfaceRow => ({
  name,
  title,
  peer: 'kcat -J',
  async prepare(rig, records) {
    const topic = await rig.eventsTopic(records)
    const url = `http://127.0.0.1:${rig.httpPort}/api/v1/topics/${topic}`
    return contestOf({
      chronik: () => rig.measureClient(async () => assert.equal(await read(url, records), records)),
      peer: () => rig.measurePrinting(`${rig.kcatReading(topic, records)} -J`, records),
    })
  },
})

async function readTail(url: string, records: number): Promise<number> {
  let count = 0
  for await (const bytes of await responseOf(`${url}/events?offset=0`)) {
    if ((count += countEvents(bytes as Buffer)) >= records) break
  }
  return count
}

const pagesOf = (limit: number) => async (url: string) => {
  for (let [count, start] = [0, 'offset=0']; ;) {
    const page = JSON.parse(await text(await responseOf(`${url}/records?limit=${limit}&${start}`))) as Page
    count += page.records.length
    if (page.atEnd) return count
    start = `from=${page.next}`
  }
}

export const readingRows: readonly InterfaceRow[] = [
  reading('tail', 'a tail that catches up', readTail),
  reading('pages', 'pages of 500, parsed', pagesOf(500)),
  reading('large-pages', 'pages of 5,000, parsed', pagesOf(5000)),
]
