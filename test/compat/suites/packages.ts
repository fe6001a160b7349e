// The main job, on real data: each client produces Debian's package index and every other client reads it back. The results are
// compared by per-partition digests of keys, values and order. Each fifth of the records uses a different codec, rotated per client,
// so that every fifth is tested with every codec.

import { isDeepStrictEqual } from 'node:util'
import { codecs } from '../client.ts'
import { expectedDigests, loadPackageIndex } from '../packages.ts'
import type { PackageIndexInput } from '../packages.ts'
import type { ClientName, SuiteContext, Suite, Test } from '../suite.ts'

const partitions = 3

export const debianIndexRoundTripSuite: Suite = {
  name: 'packages',
  needs: [],
  async tests(context) {
    const input = await loadPackageIndex(context.directory, context.options.records)
    console.log(`        ${input.count} stanzas, ${(input.bytes / 1e6).toFixed(0)} MB`)
    const expected = expectedDigests(input, partitions)
    const tests: Test[] = []
    for (const [turn, writer] of context.available.entries()) {
      const topic = context.topic(`packages-${writer}`)
      tests.push({
        name: `${writer} writes`,
        timeoutMs: 240_000,
        run: () => write(context, writer, topic, input, turn),
      })
      for (const reader of context.available) {
        const run = async (): Promise<void> => {
          const counts = expected.map(({ count }) => count)
          const digests = await context.client(reader).consume(topic, counts)
          if (isDeepStrictEqual(digests, expected)) return
          throw new Error(`expected ${JSON.stringify(expected)}\n     got ${JSON.stringify(digests)}`)
        }
        tests.push({ name: `${reader} reads what ${writer} wrote`, timeoutMs: 120_000, run })
      }
    }
    return tests
  },
}

async function write(
  context: SuiteContext,
  writer: ClientName,
  topic: string,
  input: PackageIndexInput,
  turn: number,
): Promise<void> {
  await context.createTopics({ topic, numPartitions: partitions })
  let acknowledged = 0
  for (let slice = 0; slice < codecs.length; slice++) {
    const codec = codecs[(slice + turn) % codecs.length] ?? 'none'
    const from = Math.floor((input.count * slice) / codecs.length)
    const to = Math.floor((input.count * (slice + 1)) / codecs.length)
    acknowledged += await context.client(writer).produce({ topic, file: input.file, codec, from, to, partitions })
  }
  if (acknowledged !== input.count) throw new Error(`${acknowledged} of ${input.count} records acknowledged`)
}
