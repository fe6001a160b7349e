// What the console's independent tests share: a page of their own, and the command line to compare it with.

import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { CHRONIK } from '../../../harness/paths.ts'
import { equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

export const PHONE = { viewport: { width: 360, height: 740 } }

/** A test on a new page of node 1. `expected` matches the browser's errors that the test causes on purpose. */
export function ownPageTest(
  bench: ConsoleFixture,
  name: string,
  use: (console: ConsolePage, bench: ConsoleFixture) => Promise<void>,
  { expected, ...options }: { readonly expected?: RegExp } & Parameters<ConsoleFixture['open']>[1] = {},
): Test {
  const run = async (): Promise<void> => {
    const console = await bench.open(bench.cluster.httpPort(1), options)
    try {
      await use(console, bench)
      equal(console.complaints(expected), [], 'complaints of the page')
    } finally {
      await console.page.close()
    }
  }
  return { name, run, timeoutMs: 120_000 }
}

/** Runs a command with `--json`, and returns each line. */
export async function commandJson<T>(bootstrap: string, command: string): Promise<T[]> {
  const { stdout } = await runOrThrow(CHRONIK, [...command.split(' '), '--json', '--bootstrap', bootstrap])
  return stdout
    .toString()
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as T)
}

/** Creates a topic with one partition, and stores the values in it. */
export async function createTopic(
  console: ConsolePage,
  name: string,
  values: readonly string[] = [],
  more: object = {},
): Promise<void> {
  await console.api('/topics', 'POST', { name, partitions: 1, ...more })
  if (values.length > 0) await produce(console, name, values)
}

export async function produce(console: ConsolePage, topic: string, values: readonly string[]): Promise<void> {
  const records = values.map((value) => ({ value }))
  await console.api(`/topics/${topic}/records/batch`, 'POST', { records, valueFormat: 'string' })
}

export function showsValues(console: ConsolePage, wanted: readonly string[]): Promise<void> {
  const shown = async (): Promise<unknown> => (await console.rows('Messages')).map((cells) => cells.at(-1))
  return console.same('the values', shown, async () => wanted)
}

export async function registerSchema({ origin }: ConsolePage, subject: string, schema: object): Promise<number> {
  const response = await fetch(`${origin}/schema-registry/subjects/${encodeURIComponent(subject)}/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schemaType: 'JSON', schema: JSON.stringify(schema) }),
  })
  return response.status
}
