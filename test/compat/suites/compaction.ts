// Tests compacted topics through clients: the latest record of each key survives at its offset, and keys are required.

import { waitFor } from '../../../harness/wait.ts'
import { check, equal } from '../clients/host.ts'
import type { SuiteContext, Suite } from '../suite.ts'

/** The cleaner runs every 15 s, and removing tombstones takes a second pass. */
const WAIT_MS = 100_000
const KEYS = 50
const ROUNDS = 80
const VALUE_BYTES = 1_000

export const compactionSuite: Suite = {
  name: 'compaction',
  needs: ['kcat'],
  tests(context) {
    return [
      {
        name: 'the newest record of each key stays, deleted keys go',
        timeoutMs: 2 * WAIT_MS,
        run: () => newestStays(context),
      },
      {
        name: 'every client gets past segments of which nothing is left',
        timeoutMs: 2 * WAIT_MS,
        run: () => outlived(context),
      },
      { name: 'a record without a key is refused', run: () => keyless(context) },
    ]
  },
}

const COMPACTED = [
  { name: 'cleanup.policy', value: 'compact' },
  { name: 'segment.bytes', value: String(1024 * 1024) },
  { name: 'min.cleanable.dirty.ratio', value: '0.01' },
  { name: 'delete.retention.ms', value: '0' },
]

async function newestStays(context: SuiteContext): Promise<void> {
  const topic = context.topic('compacted')
  await context.createTopics({ topic, numPartitions: 1, configEntries: COMPACTED })
  const send = (lines: readonly string[]) =>
    context.kcat.kcat(['-P', '-t', topic, '-p', '0', '-K', ':', '-Z'], {
      input: lines.map((line) => `${line}\n`).join(''),
    })
  const newest = new Map<string, string>()
  const lines: string[] = []
  for (let round = 0; round < ROUNDS; round++) {
    for (let key = 0; key < KEYS; key++) {
      const value = `round ${round} `.padEnd(VALUE_BYTES, '.')
      lines.push(`k${key}:${value}`)
      newest.set(`k${key}`, value)
    }
  }
  // Every tenth key is deleted.
  for (let key = 0; key < KEYS; key += 10) {
    lines.push(`k${key}:`)
    newest.delete(`k${key}`)
  }
  // Roll the earlier segments with filler records, because the active segment is never compacted.
  for (let i = 0; i < 2_500; i++) lines.push(`last:${String(i).padEnd(VALUE_BYTES, '.')}`)
  newest.set('last', String(2_499).padEnd(VALUE_BYTES, '.'))
  await send(lines)
  const read = async (): Promise<{ offset: number; key: string; value: string | null }[]> => {
    const args = ['-C', '-t', topic, '-p', '0', '-o', 'beginning', '-e', '-q', '-f', '%o %k %S %s\\n']
    const text = (await context.kcat.kcat(args)).stdout.toString()
    return text
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => {
        const [offset = '', key = '', bytes = '', ...value] = line.split(' ')
        return { offset: Number(offset), key, value: bytes === '-1' ? null : value.join(' ') }
      })
  }
  const records = await waitFor('compaction', WAIT_MS, async () => {
    const found = await read()
    const deleted = found.some(({ key }) => !newest.has(key))
    return found.length < lines.length / 2 && !deleted ? found : undefined
  })
  equal(records.at(-1)?.offset, lines.length - 1, 'the last offset')
  const offsets = records.map(({ offset }) => offset)
  check(
    offsets.every((offset, i) => i === 0 || offset > offsets[i - 1]!),
    'offsets ascend',
  )
  const seen = new Map(records.map(({ key, value }) => [key, value]))
  for (const [key, value] of newest) equal(seen.get(key), value, `the newest of ${key}`)
}

/**
 * Checks the compaction of a key whose values each fill a segment. The active segment is never compacted, so the previous value
 * survives too.
 */
async function outlived(context: SuiteContext): Promise<void> {
  const topic = context.topic('outlived')
  await context.createTopics({ topic, numPartitions: 1, configEntries: COMPACTED })
  for (const value of ['1', '2', '3']) {
    await context.kcat.kcat(['-P', '-t', topic, '-p', '0', '-K', ':'], { input: `menu:${value.repeat(700_000)}\n` })
  }
  const beginning = ['-C', '-t', topic, '-p', '0', '-o', 'beginning', '-e', '-q', '-f', '%o\\n']
  await waitFor('compaction', WAIT_MS, async () => {
    const { stdout } = await context.kcat.kcat(beginning)
    return stdout.toString() === '1\n2\n'
  })
  const [wanted] = await context.kcat.consume(topic, [2])
  equal(wanted?.count, 2, 'records that kcat reads')
  for (const name of context.available) {
    equal(await context.client(name).consume(topic, [2]), [wanted], `what ${name} reads`)
  }
}

async function keyless(context: SuiteContext): Promise<void> {
  const topic = context.topic('compacted-keys')
  await context.createTopics({ topic, numPartitions: 1, configEntries: COMPACTED })
  const refused = await context.kcat.kcat(['-P', '-t', topic, '-p', '0'], { input: 'no key\n' }).then(
    () => undefined,
    (error: unknown) => String(error),
  )
  check(refused !== undefined && /validate record/.test(refused), `refused: ${refused}`)
}
