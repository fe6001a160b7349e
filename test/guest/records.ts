// A topic that foreign clients write and read in the guest. Its acknowledgements are kept on the host, where no power cut reaches them.

import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import path from 'node:path'
import type { Guest } from './guest.ts'

const RECORDS_PER_WRITE = 100

export class Records {
  readonly topic = `records-${randomUUID().slice(0, 8)}`
  readonly #guest: Guest
  readonly #bootstrap: string
  readonly #producer: string

  constructor(guest: Guest, bootstrap: string) {
    this.#guest = guest
    this.#bootstrap = bootstrap
    this.#producer = `python3 ${guest.give(path.join(import.meta.dirname, 'produce.py'))} ${bootstrap} ${this.topic}`
  }

  /** Each as `PARTITION OFFSET VALUE`. */
  get acknowledged(): string[] {
    return this.#guest.linesOf(this.topic)
  }

  async write(): Promise<void> {
    const before = this.acknowledged.length
    await this.#guest.run(`${this.#producer} ${RECORDS_PER_WRITE} /share/${this.topic}`)
    assert.equal(this.acknowledged.length, before + RECORDS_PER_WRITE)
  }

  /** Writes in the background. The acknowledgements also go to `copy`, a file on the guest's disk that is never flushed. */
  async keepWriting(copy: string): Promise<void> {
    await this.#guest.run(`systemd-run --unit ${this.topic} ${this.#producer} 1000000 /share/${this.topic} ${copy}`)
  }

  /** Reads the topic with kcat. Each acknowledged record must be at its offset, and no value may be there twice. */
  async check(bootstrap = this.#bootstrap): Promise<void> {
    const kcat = `kcat -b ${bootstrap} -m 60 -C -t ${this.topic} -o beginning -e -q -f '%p %o %s\\n'`
    const read = (await this.#guest.run(kcat)).split('\n')
    const { acknowledged } = this
    assert.ok(acknowledged.length > 0)
    const stored = new Set(read)
    const lost = acknowledged.filter((record) => !stored.has(record))
    assert.ok(
      lost.length === 0,
      `${lost.length} of ${acknowledged.length} acknowledged records are lost: ${lost[0]}, …`,
    )
    assert.equal(new Set(read.map((record) => record.split(' ')[2])).size, read.length, 'a record is there twice')
  }
}
