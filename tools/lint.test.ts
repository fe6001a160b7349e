// Shows that the linter can fail: each important rule reports planted bad code, and direct use of clocks, randomness, timers or I/O
// is reported in every module. `npm run check` lints the repository itself.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { foldersWithRealIo, moduleNames } from './layers.ts'

const root = join(import.meta.dirname, '..')

const modulesOfTheWorld =
  `async_hooks child_process cluster crypto dgram diagnostics_channel dns dns/promises events fs fs/promises http http2 https
  inspector net os path perf_hooks process readline readline/promises sqlite stream timers timers/promises tls v8 vm
  worker_threads zlib`.split(/\s+/)

const globalsOfTheWorld =
  `Atomics Date FinalizationRegistry MessageChannel WeakRef WebSocket clearImmediate clearInterval clearTimeout crypto fetch
  globalThis performance process queueMicrotask setImmediate setInterval setTimeout`.split(/\s+/)

/** Lines that bypass the environment, each with the rule that must report it. */
const worldLines: readonly (readonly [rule: string, line: string])[] = [
  ...modulesOfTheWorld.map((name, i) => ['no-restricted-imports', `import * as m${i} from 'node:${name}'`] as const),
  ['no-restricted-imports', "import { randomBytes } from 'node:crypto'"],
  ['no-restricted-imports', "import { gzip } from 'node:zlib'"],
  ['no-restricted-imports', "import type { Socket } from 'node:net'"],
  ['no-restricted-imports', "export const disk = import('node:fs')"],
  ['prefer-node-protocol', "import 'fs'"],
  ...globalsOfTheWorld.map((name) => ['no-restricted-globals', `export const a${name} = ${name}`] as const),
  ['no-restricted-properties', 'export const b = Math.random()'],
  ['no-restricted-properties', 'export const now = Temporal.Now.instant()'],
  ['no-restricted-properties', 'export const c = AbortSignal.timeout(1)'],
  ['no-restricted-properties', 'export const d = process.hrtime()'],
  ['no-restricted-properties', 'export const e = process.nextTick(() => {})'],
]
const worldText = worldLines.map(([, line]) => `${line}\n`).join('')

/** Whether the line is exempt from the rule. Only the CLI may use `process` directly. */
const isAllowed = (folder: string, line: string): boolean =>
  ['src/commands/cli', 'src/commands/kafka-tools'].includes(folder) && line.endsWith('= process')

/** Samples of bad code, keyed by the lint rule that must report each. */
const offences: Readonly<Record<string, string>> = {
  'await-thenable': 'export const a = async (): Promise<number> => await 1\n',
  'ban-ts-comment': `// @ts-${'ignore'}\nexport const a: string = 1\n`,
  'consistent-type-imports': "import { B } from './b.ts'\nexport const a = (b: B): B => b\n",
  eqeqeq: 'export const a = (b: number): boolean => b == 1\n',
  'max-lines': '\n'.repeat(501),
  'max-lines-per-function': `export function a(): void {\n${'  a()\n'.repeat(91)}}\n`,
  'no-cycle': "import { a } from './no-cycle.ts'\nexport const b = (): unknown => a\nexport { b as a }\n",
  'no-empty': 'export function a(): void {\n  try {\n    a()\n  } catch {}\n}\n',
  'no-explicit-any': 'export const a = (b: any): unknown => b\n',
  'no-floating-promises': 'export const a = async (): Promise<number> => 1\na()\n',
  'no-misused-promises': 'export const a = (b: Promise<number>): number => (b ? 1 : 2)\n',
  'no-unused-vars': 'const a = 1\n',
  'switch-exhaustiveness-check':
    "export function a(b: 'x' | 'y'): void {\n  switch (b) {\n    case 'x':\n      break\n  }\n}\n",
}

describe('the linter', () => {
  const folder = mkdtempSync(join(tmpdir(), 'chronik-lint-'))
  after(() => rmSync(folder, { recursive: true }))
  const closed = [
    ...moduleNames.map((room) => `src/${room}`).filter((folder) => !foldersWithRealIo.includes(folder)),
    'src/foundation/env/sim',
    'src/log/storage/testing',
    'src/commands/testbed/history',
  ]
  const files = {
    ...Object.fromEntries([...closed, ...foldersWithRealIo].map((at) => [`${at}/world.ts`, worldText])),
    ...Object.fromEntries(Object.entries(offences).map(([rule, text]) => [`src/foundation/base/${rule}.ts`, text])),
    'src/log/storage/world.test.ts': worldText,
    'src/foundation/base/types.ts': 'export const a = (b: string[]): string => b[0]\n',
  }
  /** The linter's output, one diagnostic per line: `path:line:column: text [Error/plugin(rule)]`. */
  let said: readonly string[] = []

  before(() => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), text)
    }
    for (const name of ['.oxlintrc.jsonc', 'tsconfig.json']) cpSync(join(root, name), join(folder, name))
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
    const oxlint = join(root, 'node_modules', 'oxlint', 'bin', 'oxlint')
    const { stdout } = spawnSync(process.execPath, [oxlint, '--type-aware', '--type-check', '--format', 'unix'], {
      cwd: folder,
      encoding: 'utf8',
      maxBuffer: 64 << 20,
    })
    said = stdout.split('\n')
  })

  const reports = (place: string, rule: string): boolean =>
    said.some((line) => line.startsWith(place) && line.includes(`(${rule})`))

  for (const rule of Object.keys(offences)) {
    test(`reports ${rule}`, () => {
      assert.ok(reports(`src/foundation/base/${rule}.ts:`, rule), said.join('\n'))
    })
  }

  test('reports type errors, with the options of tsconfig.json', () => {
    assert.ok(reports('src/foundation/base/types.ts:', 'TS2322'), said.join('\n'))
  })

  for (const at of closed) {
    test(`reports direct use of I/O, clocks and randomness in ${at}`, () => {
      const missed = worldLines.filter(
        ([rule, line], i) => !isAllowed(at, line) && !reports(`${at}/world.ts:${i + 1}:`, rule),
      )
      assert.deepEqual(missed, [])
    })
  }

  test(`allows I/O, clocks and randomness in ${foldersWithRealIo.join(', ')} and in tests`, () => {
    for (const path of [...foldersWithRealIo.map((at) => `${at}/world.ts`), 'src/log/storage/world.test.ts']) {
      const refused = said.filter((line) => line.startsWith(path) && line.includes('no-restricted'))
      const lines = refused.map((line) => worldLines[Number(line.split(':')[1]) - 1]?.[1])
      // The environment takes its timers from real-time.ts, because a program that embeds a node may fake the globals.
      const timers = worldLines
        .map(([, line]) => line)
        .filter((line) => /(set|clear)[IT]|performance|Microtask|nextTick/.test(line))
      assert.deepEqual(new Set(lines), new Set(path.startsWith('src/foundation/env/node') ? timers : []))
    }
  })
})
