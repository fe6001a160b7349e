// Runs Google's conformance tests of Protobuf's wire format and JSON mapping, the recommended ones included, against
// `conformance-testee.ts`.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { run } from '#commands/testbed/processes/process.ts'
import { cacheDirectory } from '../../../harness/install/cache.ts'
import { installFromConda, throwIfInstallFailed } from '../../../harness/install/provide.ts'
import { installConformancePackage } from './packages.ts'

/** The tests that fail by design. */
const KNOWN: readonly (readonly [RegExp, string])[] = [
  [/\.ProtobufInput\.Unknown(Varint|Ordering)\.ProtobufOutput$/, 'JSON has no place for unknown fields'],
  [
    /\.((Duration|Timestamp)Proto\w+|FieldMask(\w+RoundTrip|TooManyUnderscore)|ValueReject\w+)\.JsonOutput$/,
    'a valid record is printed even if the JSON mapping has no form for it',
  ],
  [/\.JsonInput\.AnyWktRepresentationWithBadType$/, 'an Any of any unknown type can be given in base64'],
  [/MessageSetEncoding\.[\w.]*ProtobufOutput$/, 'the items of a MessageSet pass as unknown fields'],
  [/\.JsonInput\.FieldNameDuplicate$/, 'the last of two equal keys counts'],
  [
    /\.JsonInput\.(SkipsDefaultPrimitive|NullValueInNormalMessage)\.Validator$/,
    'fields without presence are always printed',
  ],
]

export async function runProtobufConformance(): Promise<string> {
  const root = await installConformancePackage()
  const directory = mkdtempSync(path.join(tmpdir(), 'chronik-conformance-'))
  try {
    const testee = path.join(directory, 'testee')
    const words = [process.execPath, path.join(import.meta.dirname, 'conformance-testee.ts'), root]
    writeFileSync(testee, `#!/bin/sh\nexec ${words.map((word) => `'${word}'`).join(' ')}\n`, { mode: 0o755 })
    const [command = '', ...args] = await runnerCommand(root)
    const flags = ['--enforce_recommended', '--maximum_edition', '2023', '--output_dir', directory, testee]
    const { stderr } = await run(command, [...args, ...flags], { cwd: directory, timeoutMs: 300_000 })
    const [, passed, failed] = /SUITE \w+: (\d+) successes, .* (\d+) unexpected failures/.exec(stderr) ?? []
    const failures = [...stderr.matchAll(/^ERROR, test=([^:]+): (.*)/gm)].map(([line, name = '']) => ({
      line: line.slice(0, 300),
      why: KNOWN.find(([names]) => names.test(name))?.[1],
    }))
    assert.ok(Number(passed) > 2000 && failures.length === Number(failed), stderr.slice(-2000))
    const unexplained = failures.filter(({ why }) => why === undefined).map(({ line }) => line)
    assert.equal(unexplained.length, 0, unexplained.join('\n'))
    const counts = [...Map.groupBy(failures, ({ why }) => why)].map(
      ([why, { length }]) => `\n  ${length} differ: ${why}`,
    )
    return `${passed} tests pass${counts.join('')}`
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

/** On Linux, the runner needs a newer glibc than Debian 12 has. */
async function runnerCommand(root: string): Promise<string[]> {
  const runner = path.join(root, `bin/conformance_test_runner-${process.platform}-x64`)
  if (process.platform !== 'linux') return [runner]
  const prefix = path.join(cacheDirectory, 'glibc-2.39')
  throwIfInstallFailed(await installFromConda(prefix, ['sysroot_linux-64=2.39', 'libstdcxx=14.2']))
  const glibc = path.join(prefix, 'x86_64-conda-linux-gnu/sysroot/lib64')
  return [path.join(glibc, 'ld-linux-x86-64.so.2'), '--library-path', `${glibc}:${path.join(prefix, 'lib')}`, runner]
}
