// Nodes of today's build and of a released one work in one cluster, and either opens what the other left behind. So what today's build
// writes while a released one is about is what that one writes, byte for byte, and each reads the other's. Compared are:
//
// - in a data directory: the journal's files, frames and records, checkpoint, snapshots, segment indexes, identity, replaced
//   directories, the mark of a suspect (`formats/stored.ts`, `formats/directory.ts`); and directories as wholes, with all names;
// - in logs: record batches and those that stand for removed ones, metadata records and snapshots, producer snapshots, the records of
//   __consumer_offsets, descriptors of replicas (`formats/replicated.ts`);
// - between nodes: the handshake with its proofs, what forms a cluster (`formats/meeting.ts`), frames, heartbeats and the status in them,
//   the messages of groups, who lags (`formats/sent.ts`), and every call with its answer (`formats/commands.ts`, `formats/calls.ts`,
//   `formats/server-calls.ts`).
//
// A format that is not here is one in which a cluster of two builds may break. What came later and is written only once all nodes know
// it has no place here.

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import type { MetadataRecord } from '../../src/controller/metadata/metadata-records.ts'
import { forOlderBuilds } from '../../src/controller/metadata/older-configs.ts'
import { Simulation } from '../../src/env/sim/simulation.ts'
import { type BothBuilds, bothBuilds, type Tables } from './both-builds.ts'
import { whyMissing } from '../../harness/released/checkout.ts'
import { plain } from './formats/format.ts'
import { FIRST_RELEASE, type Release, RELEASES } from '../../harness/released/releases.ts'
import { talk } from './talk.ts'

const missing = whyMissing()
if (missing === undefined) {
  for (const release of RELEASES) compare(release, await bothBuilds(release))
} else {
  test('formats of a released build', (context) => {
    assert.notEqual(process.env['CI'], 'true', missing)
    context.skip(missing)
  })
}

function compare(release: Release, builds: BothBuilds): void {
  describe(`as ${release.version} writes and reads it`, () => {
    compareFormats(builds)
    compareCalls(release, builds)
    compareDirectories(builds)
    compareNumbers(builds)
    compareConfigs(release, builds)
  })
}

function compareFormats({ today, released }: BothBuilds): void {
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

function compareCalls(release: Release, { today, released }: BothBuilds): void {
  for (const [i, { name, heard, learned }] of today.conversations.entries()) {
    test(`call: ${name}`, async () => {
      const expected = await talk(released, released, i)
      assert.deepEqual(plain(expected.heard), plain(heard))
      assert.deepEqual(plain(expected.learned), plain(learned))
      for (const [asking, serving] of pairs({ today, released })) {
        assert.deepEqual(plain(await talk(asking, serving, i)), plain(expected))
      }
    })
  }
  if (release !== FIRST_RELEASE) return
  test('every call is among them', () => {
    const tried = ['CONTROLLER', ...today.conversations.flatMap(({ methods }) => methods)]
    assert.deepEqual(tried.toSorted(), Object.keys(released.CallMethod).toSorted())
  })
}

function compareDirectories({ today, released }: BothBuilds): void {
  test('a whole data directory', async () => {
    const left = (writer: Tables, reader: Tables): Promise<unknown> => {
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

/** Those that a released build knows mean the same for ever. */
function compareNumbers({ today, released }: BothBuilds): void {
  test('numbers of frames and calls', () => {
    assert.deepEqual({ ...today.FrameKind, ...released.FrameKind }, today.FrameKind)
    assert.deepEqual({ ...today.CallMethod, ...released.CallMethod }, today.CallMethod)
  })
}

/** What can be set with one build, the other finds in the metadata, and can read it. */
function compareConfigs(release: Release, { today, released }: BothBuilds): void {
  const numbers = [-(2 ** 40), -2, -1, 0, 1, 2, 100, 2 ** 20, 2 ** 31 - 1, 2 ** 40].map(String)
  const words = ['', 'true', 'false', 'delete', 'compact', 'delete,compact', 'CreateTime']
  const codecs = ['LogAppendTime', 'producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd']
  const texts = [...numbers, ...words, ...codecs]
  for (const kind of ['topicConfig', 'brokerConfig'] as const) {
    const written = (name: string, value: string): string | null => {
      const fields = { name, value }
      const record: MetadataRecord =
        kind === 'topicConfig' ? { type: kind, topicId: '', ...fields } : { type: kind, broker: '', ...fields }
      return (forOlderBuilds(record, release.level) as typeof fields).value
    }
    for (const [setting, finding] of [
      [today, released],
      [released, today],
    ] as const) {
      test(`every value of a ${kind} that ${setting === today ? "today's" : 'the released'} build takes`, () => {
        for (const name of setting.configs.names(kind)) {
          for (const text of texts) {
            if (setting.configs.settingProblem(kind, name, text) !== undefined) continue
            const found = setting === today ? written(name, text) : text
            assert.equal(finding.configs.findingProblem(kind, name, String(found)), undefined)
          }
        }
      })
    }
  }
}

function pairs({ today, released }: BothBuilds): readonly (readonly [Tables, Tables])[] {
  return [
    [today, today],
    [today, released],
    [released, today],
  ]
}
