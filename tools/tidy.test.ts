// Runs the tidy rules on the repository, and on planted bad samples to prove that each rule can fail.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { rules, type Problem } from './tidy.ts'
import { importsOf, type SourceFile } from '../harness/sources/imports.ts'

const root = join(import.meta.dirname, '..')
const isText =
  /\.(ts|tsx|css|html|mts|mjs|js|jsonc?|md|toml|yaml|yml|sh|java|py|go|rs|tla|cfg|txt|tpl|service|conf)$|(^|\/)[^.]+$|(^|\/)\.[^.]+$/

/** Images can be link targets, but their contents are not checked. */
const isPicture = /\.(png|svg)$/

/** Returns the tracked files, and the untracked ones that git does not ignore. */
function repositoryFiles(): SourceFile[] {
  const listed = existsSync(join(root, '.git'))
    ? execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], { cwd: root, encoding: 'utf8' })
    : execFileSync('find', ['.', '-type', 'f', ...outsideOf('node_modules', 'dist', '.cache')], {
        cwd: root,
        encoding: 'utf8',
      })
  return listed
    .split('\n')
    .map((path) => path.replace(/^\.\//, ''))
    .filter((path) => path !== '' && !path.includes('fixtures/'))
    .filter((path) => isText.test(path) || isPicture.test(path))
    .filter((path) => existsSync(join(root, path)))
    .map((path) => ({ path, text: isPicture.test(path) ? '' : readFileSync(join(root, path), 'utf8') }))
}

const outsideOf = (...folders: readonly string[]): string[] =>
  folders.flatMap((folder) => ['-not', '-path', `./${folder}/*`])

const show = (problems: readonly Problem[]): string =>
  problems.map(({ path, line, detail }) => `  ${path}:${line} ${detail}`).join('\n')

describe('the repository', () => {
  const files = repositoryFiles()

  test('has files to check', () => {
    assert.ok(files.some(({ path }) => path === 'src/foundation/base/assert.ts'))
  })

  for (const rule of rules) {
    test(`${rule.name}: ${rule.why}`, () => {
      const problems = rule.check(files)
      assert.equal(problems.length, 0, `\n${show(problems)}`)
    })
  }
})

/** Builds a dynamic import at run time, so that the tidy rules do not flag this test file itself. */
const dynamicImport = (specifier: string): string => `const a = await import(${JSON.stringify(specifier)})\n`

/** For each rule, samples that it must report. */
const canaries: Readonly<Record<string, readonly SourceFile[]>> = {
  layers: [
    { path: 'src/log/raft/x.ts', text: "import { a } from '#foundation/env/a.ts'\n" },
    { path: 'src/foundation/env/x.ts', text: "import type {\n  A,\n} from '../protocol/a.ts'\n" },
    { path: 'src/foundation/base/x.ts', text: "export { a } from '#commands/cli/a.ts'\n" },
    { path: 'src/log/storage/x.ts', text: dynamicImport('#kafka/broker/a.ts') },
    { path: 'src/clients/client/x.ts', text: "import '#log/storage/a.ts'\n" },
    { path: 'src/kafka/broker/x.ts', text: "import '../../../verify/a.ts'\n" },
    { path: 'src/commands/cli/x.ts', text: dynamicImport('../../../verify/a.ts') },
    { path: 'src/log/nowhere/x.ts', text: '' },
    { path: 'src/log/x.ts', text: '' },
  ],
  subpaths: [
    { path: 'src/log/peers/x.ts', text: "import '../raft/a.ts'\n" },
    { path: 'src/log/raft/x.ts', text: "import '#log/raft/a.ts'\n" },
  ],
  'trusted-core': [
    { path: 'docs/ARCHITECTURE.md', text: '## The trusted core\n\n| `log` | `raft/`, `peers/x`, `peers/deleted` |\n' },
    { path: 'src/log/peers/x.ts', text: "import { a } from './unlisted.ts'\n" },
    { path: 'src/log/raft/x.ts', text: dynamicImport('#foundation/schemas/a.ts') },
    { path: 'src/log/raft/y.ts', text: "import { z } from 'zod'\n" },
  ],
  folders: [
    { path: 'harness/x.ts', text: "import { a } from '../verify/a.ts'\n" },
    { path: 'verify/y/x.ts', text: "import type { A } from '../../test/a.ts'\n" },
    { path: 'test/x.test.ts', text: "import '../tools/a.ts'\n" },
    { path: 'tools/x.mjs', text: "import '../bench/a.ts'\n" },
    { path: 'bench/x.ts', text: "import '../verify/a.ts'\n" },
  ],
  browser: [
    { path: 'console/x.ts', text: "import { a } from '../src/foundation/base/a.ts'\n" },
    { path: 'console/w.ts', text: "import { a } from '#foundation/base/a.ts'\n" },
    { path: 'console/parts/x.tsx', text: "import 'node:fs'\n" },
    { path: 'console/y.ts', text: "import { a } from '#node/admin/api/operations.ts'\n" },
    { path: 'console/z.ts', text: "import type { A } from '#node/admin/api/handlers.ts'\n" },
  ],
  'file-head': [{ path: 'src/foundation/base/x.ts', text: "import a from './a.ts'\n// Late.\n" }],
  'file-length': [{ path: 'src/foundation/base/x.ts', text: '\n'.repeat(501) }],
  columns: [{ path: 'src/foundation/base/x.ts', text: `// ${'x'.repeat(138)}\n` }],
  finished: [{ path: 'README.md', text: ['TO', 'DO: write it'].join('') }],
  'machine-paths': [{ path: 'src/foundation/base/x.ts', text: `const a = '${['/ho', 'me/me'].join('')}'` }],
  'registry-hosts': [
    { path: '.npmrc', text: ['regis', 'try=https://example.org'].join('') },
    { path: 'package-lock.json', text: ['"resolved": "https://regis', 'try.example.org/a"'].join('') },
  ],
  suppressions: [{ path: 'src/foundation/base/x.ts', text: ['// @ts-', 'ignore'].join('') }],
  'literal-spreads': [
    { path: 'src/foundation/base/x.ts', text: ['const a = { b, ...', '{ c, d } }'].join('') },
    { path: 'src/foundation/base/y.ts', text: ['const a = [b, ...', '[c, d[0]]]'].join('') },
  ],
  retries: [
    { path: 'src/commands/cli/a.ts', text: 'await new Promise<void>((resolve) => void timers.after(10, resolve))\n' },
    { path: 'src/commands/cli/b.ts', text: 'const delayMs = Math.min(RETRY_MS_MIN * 2 ** failures, RETRY_MS_MAX)\n' },
    { path: 'src/commands/cli/c.ts', text: 'this.#delayMs = Math.min(2 * this.#delayMs, RETRY_MS_MAX)\n' },
    { path: 'src/commands/cli/d.ts', text: 'pauseMs = Math.min(pauseMs * 2, PAUSE_MS_MAX)\n' },
  ],
  'real-time': [
    { path: 'src/foundation/base/a.test.ts', text: ['const startedMs = performance', '.now()'].join('') },
    { path: 'test/node/b.test.ts', text: ['assert.ok(Date.now()', ' - startedMs < 2000)'].join('') },
    { path: 'test/node/c.test.ts', text: ["test('stops', {", ' timeout: 2_000 }, stop)'].join('') },
  ],
  'module-state': [
    { path: 'src/foundation/base/x.ts', text: 'export let count = 0\n' },
    { path: 'src/foundation/base/y.ts', text: 'const seen = new Map<string, number>()\n' },
    { path: 'src/foundation/base/z.ts', text: 'const seen: string[] = []\n' },
  ],
  barrels: [
    { path: 'src/foundation/base/index.ts', text: '' },
    { path: 'src/foundation/base/x.ts', text: "export * from './y.ts'\n" },
  ],
  'names-once': [
    { path: 'src/foundation/base/w.ts', text: 'export const command = 1\n' },
    { path: 'src/foundation/base/x.ts', text: 'export const a = 1\n' },
    { path: 'src/log/raft/x.ts', text: 'export interface a {}\n' },
  ],
  'doc-links': [
    { path: 'README.md', text: '# Here\n\n[good](#here), [bad](#there)' },
    { path: 'docs/guides/a.md', text: 'see [this](../missing.md)' },
    { path: 'docs/b.md', text: 'see `src/foundation/base/missing.ts`' },
    { path: 'src/foundation/base/w.ts', text: 'see docs/missing.md' },
    { path: 'src/foundation/base/x.ts', text: 'see "Missing" in docs/guides/a.md' },
    { path: 'src/foundation/base/y.ts', text: 'see verify/missing/README.md' },
    { path: 'CHANGELOG.md', text: 'see [this](docs/missing.md)' },
    { path: 'docs/guides/d.md', text: 'call `see.renamed` (`src/foundation/base/y.ts`)' },
    { path: 'ops/alerts.yaml', text: 'runbook: docs/guides/a.md#missing' },
  ],
  'foreign-package': [
    'npx chronik dev',
    'run `npx --yes chronik@latest`',
    'npx --package=chronik other',
    "run(app, 'npx', 'chronik')",
    "new Program('npx', ['chronik', 'start'])",
    'npm exec -- chronik',
    'pnpm dlx chronik',
    'npm install chronik',
    'Run npm install chronik.',
    'npm i -D kafkajs chronik@0.6',
    'yarn global add chronik',
    'npm install other@npm:chronik',
    "import 'npm:chronik/queue'",
    'see npmjs.com/package/chronik',
    '"chronik": "^0.6.0"',
    '[Install](install.md) `chronik` as a dependency',
  ].map((text, i) => ({ path: `docs/${i}.md`, text })),
  'doc-index': [{ path: 'docs/guides/a.md', text: '# Not listed' }],
  'decision-index': [{ path: 'docs/decisions/0001-x.md', text: '# 0001: Not in the index\n' }],
  'module-map': [{ path: 'docs/ARCHITECTURE.md', text: '## Modules\n\n| `foundation/base` | all |\n' }],
  pins: [{ path: 'package.json', text: '{"devDependencies":{"a":"^1.2.3"}}' }],
  declared: [
    { path: 'src/foundation/base/x.ts', text: "import a from 'undeclared'\n" },
    { path: 'package.json', text: '{"dependencies":{"undecided":"1.2.3"}}' },
  ],
  'complete-lock': [
    {
      path: 'package-lock.json',
      text: '{"packages":{"node_modules/a":{"optionalDependencies":{"a-linux-x64":"1.2.3"}}}}',
    },
  ],
  licences: [{ path: 'package-lock.json', text: '{"packages":{"node_modules/a":{"license":"GPL-3.0"}}}' }],
}

describe('canaries', () => {
  for (const rule of rules) {
    test(`${rule.name} can fail`, () => {
      const samples = canaries[rule.name] ?? []
      assert.ok(samples.length > 0, 'the rule has no canary')
      const reported = new Set(rule.check(samples).map(({ path }) => path))
      assert.deepEqual([...reported].toSorted(), samples.map(({ path }) => path).toSorted())
    })
  }

  test('imports are found in all their forms', () => {
    const text = [
      "import a from 'a'",
      "import type { B } from 'b'",
      "import {\n  c,\n  type D,\n} from 'c'",
      "export { e } from 'e'",
      "import 'f'",
      "const g = await import('g')",
    ].join('\n')
    assert.deepEqual(
      importsOf(text).map(({ specifier }) => specifier),
      ['a', 'b', 'c', 'e', 'f', 'g'],
    )
  })
})
