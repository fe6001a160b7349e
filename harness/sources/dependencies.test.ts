import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ROOT } from '../paths.ts'
import { affectedBy, DECLARED_PATHS, dependenciesOf } from './dependencies.ts'

const WITH_ROOT = "import { CHRONIK, ROOT } from '../../harness/paths.ts'\n"

/** Code in `src/a/`, and the paths that it depends on. */
const CASES: readonly (readonly [string, ...string[]])[] = [
  ["import { b } from './b.ts'\nimport 'zod'\nimport { type C } from '../c.ts'", 'src/a/b.ts', 'src/c.ts'],
  ["import type { B } from './b.ts'"],
  ["import { b } from '#log/raft/b.ts'\nimport type { C } from '#log/raft/c.ts'", 'src/log/raft/b.ts'],
  ['await import(`#log/${name}.ts`)', '.'],
  ["export type A = B\nexport { b } from './b.ts'", 'src/a/b.ts'],
  ["await import(\n  './b.ts'\n)", 'src/a/b.ts'],
  ['await import(`./commands/${name}.ts`)', 'src/a/commands'],
  ["new Worker(new URL('worker.ts', import.meta.url))", 'src/a/worker.ts'],
  ['new URL(\n  `../fixtures/v${version}.bin`,\n  import.meta.url,\n)', 'src/fixtures'],
  ['new URL(`../../${name}`, import.meta.url)', '.'],
  ['new URL(name, import.meta.url)', '.'],
  ['new URL(import.meta.url).search'],
  ["import.meta.resolve('./b.ts'), import.meta.resolve('zod')", 'src/a/b.ts'],
  ['import.meta.resolve(name)', '.'],
  ["createRequire(import.meta.url)('./b.json')", 'src/a/b.json'],
  ["join(import.meta.dirname, '..', 'fixtures', name)", 'src/fixtures'],
  ["join(import.meta.dirname, '../../docs/**/*.md')", 'docs'],
  ['join(import.meta.dirname, `../b/${name}.bin`)', 'src/b'],
  ['join(import.meta.dirname, name)', 'src/a'],
  ['`${import.meta.dirname}/../fixtures/${name}.json`', 'src/fixtures'],
  ["const root = join(import.meta.dirname, '../..')", '.'],
  ['const here = import.meta.dirname\n', '.'],
  ['dirname(fileURLToPath(import.meta.url))', '.'],
  ["readFileSync('ops/alerts.yaml'), globSync('{src,test}/**'), readFileSync(`${folder}/x`)", 'ops/alerts.yaml', '.'],
  ["throw new Error('see docs/laws.md')"],
  [`${WITH_ROOT}spawn(CHRONIK)`, 'harness/paths.ts', 'bin/chronik'],
  [`${WITH_ROOT}join(ROOT, 'docs', page), \`\${ROOT}/ops/x.yaml\``, 'harness/paths.ts', 'docs', 'ops/x.yaml'],
  [`${WITH_ROOT}start({ checkout: THIS_BUILD })`, 'harness/paths.ts', 'bin/chronik'],
  [`${WITH_ROOT}run({ cwd: ROOT })`, 'harness/paths.ts', '.'],
]

for (const [text, ...paths] of CASES) {
  test(`${JSON.stringify(text)} depends on ${paths.join(', ') || 'nothing'}`, () => {
    assert.deepEqual(dependenciesOf({ path: 'src/a/x.ts', text }), paths)
  })
}

test('a change spreads through imports, cycles and folders, and is attributed to the nearest changed file', () => {
  const files = Object.entries({
    'a/one.ts': "import './two.ts'",
    'a/two.ts': "import './one.ts'\nimport '../deleted.ts'",
    'a/one.test.ts': "import './one.ts'",
    'b/runs-a.test.ts': "join(import.meta.dirname, '../a', name)",
    'b/near.test.ts': "import '../a/one.ts'\nimport './near.ts'",
    'c/reads-b.test.ts': "join(import.meta.dirname, '../b', name)",
    'c/other.test.ts': "join(import.meta.dirname, '../delete')",
  }).map(([path, text]) => ({ path, text }))
  const testsFor = (...changed: string[]) =>
    Object.fromEntries([...affectedBy(changed, files)].filter(([path]) => path.endsWith('.test.ts')))
  const far = { 'a/one.test.ts': 'deleted.ts', 'b/runs-a.test.ts': 'deleted.ts', 'b/near.test.ts': 'deleted.ts' }
  assert.deepEqual(testsFor('deleted.ts'), far)
  const near = { 'b/near.test.ts': 'b/near.ts', 'c/reads-b.test.ts': 'b/near.ts' }
  assert.deepEqual(testsFor('deleted.ts', 'b/near.ts'), { ...far, ...near })
  assert.deepEqual(Object.keys(testsFor('b/near.test.ts')), ['b/near.test.ts', 'c/reads-b.test.ts'])
})

test('the declared paths exist', () => {
  const missing = Object.entries(DECLARED_PATHS)
    .flat(2)
    .filter((path) => !existsSync(join(ROOT, path)))
  assert.deepEqual(missing, [])
})
