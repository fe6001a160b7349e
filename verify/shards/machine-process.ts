// A real `chronik start`, with its output and the process ids of its shards.

import assert from 'node:assert/strict'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Child, startChild } from '../../src/env/node/child-process.ts'

export const CHRONIK = path.join(import.meta.dirname, '../../bin/chronik')
const WAIT_MS_MAX = 120_000
const POLL_MS = 100

export async function until(what: () => string, holds: () => boolean | Promise<boolean>): Promise<void> {
  for (let waitedMs = 0; !(await holds()); waitedMs += POLL_MS) {
    assert.ok(waitedMs < WAIT_MS_MAX, `timed out: ${what()}`)
    await sleep(POLL_MS)
  }
}

export class MachineProcess {
  readonly #exit = Promise.withResolvers<number | null>()
  /** Resolves with the exit status, once the shards have ended too: they share its output. */
  readonly exited = this.#exit.promise
  readonly #child: Child
  #hasExited = false
  output = ''

  constructor(flags: readonly string[], program = CHRONIK) {
    this.#child = startChild({
      program,
      args: ['start', '--stop-with-stdin', ...flags],
      environment: process.env,
      onLine: (line) => (this.output += `${line}\n`),
      onExit: ({ code }) => {
        this.#hasExited = true
        this.#exit.resolve(code)
      },
    })
  }

  get pid(): number {
    return this.#child.pid!
  }

  /** Of the latest process of each shard, by index. */
  get shardPids(): number[] {
    const pids: number[] = []
    for (const [, index, pid] of this.output.matchAll(/shard=(\d+) pid=(\d+)/g)) pids[Number(index)] = Number(pid)
    return pids
  }

  async says(text: RegExp): Promise<this> {
    await until(
      () => `${text} in:\n${this.output}`,
      () => text.test(this.output) || this.#hasExited,
    )
    assert.match(this.output, text)
    return this
  }

  ready(): Promise<this> {
    return this.says(/is ready/)
  }

  stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<number | null> {
    this.#child.signal(signal)
    return this.exited
  }
}
