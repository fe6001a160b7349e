// Nodes of the current build and of the last release run in the same cluster, and each opens the other's data. So in a mixed cluster
// the current build must write exactly the bytes that the released one writes, and each must read the other's. These formats are
// compared:
//
// - in a data directory: journal files, frames and records, the checkpoint, snapshots, segment indexes, the identity, replaced
//   directories, the suspect marker (`formats/stored.ts`, `formats/directory.ts`), and entire directories with their file names;
// - in logs: record batches and placeholders for removed ones, metadata records and snapshots, producer snapshots, the records of
//   __consumer_offsets, and replica descriptors (`formats/replicated.ts`);
// - between nodes: the handshake and its proofs, cluster formation (`formats/meeting.ts`), frames, heartbeats and their status, Raft
//   messages, lag reports (`formats/sent.ts`), and the basic RPCs with their responses (`formats/commands.ts`, `formats/calls.ts`,
//   `formats/server-calls.ts`).
//
// Every other RPC and command has its bytes in `messages.test.ts`.

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { type FormatTablePair, loadFormatTablePair, type FormatTables } from './both-builds.ts'
import { whyReleasesMissing } from '../../harness/released/checkout.ts'
import { plain } from './formats/format.ts'
import { LAST_RELEASE } from '../../harness/released/releases.ts'
import { runRpcConversation } from './talk.ts'

const missing = whyReleasesMissing()
if (missing === undefined) {
  compare(await loadFormatTablePair())
} else {
  test('formats of a released build', (context) => {
    assert.notEqual(process.env['CI'], 'true', missing)
    context.skip(missing)
  })
}

function compare(builds: FormatTablePair): void {
  describe(`as ${LAST_RELEASE.version} writes and reads it`, () => {
    compareFormats(builds)
    compareCalls(builds)
    compareDirectories(builds)
    compareNumbers(builds)
    compareConfigs(builds)
  })
}

function compareFormats({ today, released }: FormatTablePair): void {
  for (const [i, { name, values, write, read, means }] of today.formats.entries()) {
    const before = released.formats[i]!
    test(name, async () => {
      for (const value of values) {
        const [written, expected] = [await write(value), await before.write(value)]
        assert.equal(plain(written), plain(expected), 'other bytes')
        const meant = plain(means === undefined ? value : means(value))
        assert.deepEqual(plain(await before.read(written)), meant, 'the released build reads it')
        assert.deepEqual(plain(await read(expected)), meant, 'today it is read')
      }
    })
  }
}

function compareCalls({ today, released }: FormatTablePair): void {
  for (const [i, { name, heard, learned }] of today.conversations.entries()) {
    test(`RPC: ${name}`, async () => {
      const expected = await runRpcConversation(released, released, i)
      assert.deepEqual(plain(expected.heard), plain(heard))
      assert.deepEqual(plain(expected.learned), plain(learned))
      for (const [asking, serving] of pairs({ today, released })) {
        assert.deepEqual(plain(await runRpcConversation(asking, serving, i)), plain(expected))
      }
    })
  }
}

function compareDirectories({ today, released }: FormatTablePair): void {
  test('an entire data directory', async () => {
    const left = (writer: FormatTables, reader: FormatTables): Promise<unknown> => {
      const simulation = new Simulation(1)
      const host = simulation.host('node')
      const run = <T>(promise: Promise<T>): Promise<T> => simulation.settle(promise, { withinMs: 60_000 })
      return run(writer.fillDirectory(host.boot())).then(() => {
        host.kill()
        return run(reader.readDirectory(host.boot()))
      })
    }
    const expected = plain(await left(released, released))
    for (const [writer, reader] of pairs({ today, released })) {
      assert.deepEqual(plain(await left(writer, reader)), expected)
    }
  })
}

/** A frame or RPC number that a released build knows must never change its meaning. */
function compareNumbers({ today, released }: FormatTablePair): void {
  test('frame and RPC numbers', () => {
    assert.deepEqual({ ...today.FrameKind, ...released.FrameKind }, today.FrameKind)
    assert.deepEqual({ ...today.CallMethod, ...released.CallMethod }, today.CallMethod)
  })
}

/** Checks that each build can parse every config value that the other build may write to the metadata. */
function compareConfigs({ today, released }: FormatTablePair): void {
  const numbers = [-(2 ** 40), -2, -1, 0, 1, 2, 100, 2 ** 20, 2 ** 31 - 1, 2 ** 40].map(String)
  const words = ['', 'true', 'false', 'delete', 'compact', 'delete,compact', 'CreateTime']
  const codecs = ['LogAppendTime', 'producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd']
  const texts = [...numbers, ...words, ...codecs]
  for (const kind of ['topicConfig', 'brokerConfig'] as const) {
    for (const [setting, finding] of [
      [today, released],
      [released, today],
    ] as const) {
      test(`every value of a ${kind} that ${setting === today ? "today's" : 'the released'} build accepts`, () => {
        for (const name of setting.configs.names(kind)) {
          for (const text of texts) {
            if (setting.configs.settingProblem(kind, name, text) !== undefined) continue
            assert.equal(finding.configs.findingProblem(kind, name, text), undefined)
          }
        }
      })
    }
  }
}

function pairs({ today, released }: FormatTablePair): readonly (readonly [FormatTables, FormatTables])[] {
  return [
    [today, today],
    [today, released],
    [released, today],
  ]
}
