// A client of one tail over real HTTP, for tests.

import { get, type IncomingMessage } from 'node:http'
import type { NetAddress } from '#foundation/env/network.ts'
import { eventually } from '#foundation/env/node/testing/event-loop.ts'
import { API_PATH } from '#node/admin/api-path.ts'
import type { RecordJson } from '#node/admin/api/record-json.ts'
import { type TailEvent, TailEventParser } from '#node/admin/testing/tail-events.ts'

export class TailClient {
  readonly response: IncomingMessage
  readonly events: TailEvent[] = []
  isOver = false
  #error = ''

  private constructor(response: IncomingMessage) {
    this.response = response
    const parser = new TailEventParser()
    response.on('data', (bytes: Buffer) => {
      if (response.statusCode === 200) this.events.push(...parser.push(bytes))
      else this.#error += bytes.toString()
    })
    response.on('close', () => (this.isOver = true))
  }

  /** `target` is a topic's name, with a query string if it needs one. */
  static open({ host, port }: NetAddress, target: string, headers: Record<string, string> = {}): Promise<TailClient> {
    const path = `${API_PATH}/topics/${target.replace(/\?|$/, '/events?')}`
    return new Promise((resolve, reject) => {
      const options = { host, port, path, headers, agent: false }
      get(options, (response) => resolve(new TailClient(response))).on('error', reject)
    })
  }

  get records(): RecordJson[] {
    return this.events.flatMap((event) => (event.type === 'message' ? (event.data.records ?? event.data) : []))
  }

  get gaps(): string[] {
    const gaps = this.events.flatMap((event) => (event.type === 'gaps' ? event.data.gaps : []))
    return gaps.map(({ partition, reason }) => `${partition} ${reason}`)
  }

  get lastId(): string {
    return this.events.findLast(({ id }) => id !== undefined)!.id!
  }

  /** Waits for so many records, and returns the text of all values. */
  async values(count: number): Promise<string[]> {
    await eventually(() => this.events.length > 0 && this.records.length >= count)
    return this.records.map(({ value }) => (value !== null && 'text' in value ? value.text : ''))
  }

  /** The status, the code and the message. */
  async refusal(): Promise<string> {
    await eventually(() => this.isOver)
    const { error } = JSON.parse(this.#error) as { error: { code: string; message: string } }
    return `${this.response.statusCode} ${error.code} ${error.message}`
  }

  close(): void {
    this.response.destroy()
  }
}
