import assert from 'node:assert/strict'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { VERSION } from '#foundation/base/version.ts'
import { ROOT } from '../../harness/paths.ts'
import { Inputs } from './inputs.ts'
import type { DocsRead } from './part.ts'

const WITH_ROOT = "import { ROOT } from '../../harness/paths.ts'\n"
const WITH_VERSION = ['package.json', 'package-lock.json', 'src/foundation/base/version.ts']
const page = (heading: string, prose: string, example: string): string =>
  `# ${heading}\n\n${prose}\n\n\`\`\`sh\n${example}\n\`\`\`\n`

const FILES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(WITH_VERSION.map((path) => [path, readFileSync(join(ROOT, path), 'utf8')])),
  'docs/laws.md': page('Start', 'Start a node.', 'chronik start'),
  'harness/paths.ts': '',
  'harness/shared.ts': '',
  'ops/alerts.yaml': '',
  'src/log/log.ts': "import './testing/shipped.ts'\nthrow new Error('see docs/laws.md')",
  'src/log/log.test.ts': "import './testing/fake.ts'",
  'src/log/other.test.ts': '',
  'src/log/testing/fake.ts': '',
  'src/log/testing/shipped.ts': '',
  'tools/programs.json': '{ "sim": "verify/sim/main.ts" }',
  'tools/tests/main.ts': `${WITH_ROOT}process.chdir(ROOT)`,
  'verify/sim/main.ts': "import './faults.ts'\nimport '#log/log.ts'\nnew URL(`fixtures/${name}`, import.meta.url)",
  'verify/sim/faults.ts': "import '../../harness/shared.ts'\nimport '#log/testing/fake.ts'",
  'verify/sim/fixtures/one.bin': '',
  'verify/load/main.ts': "spawn('python', ['verify/soak/load.py'])",
  'verify/soak/load.py': "import helper\nopen('ops/alerts.yaml')",
  'verify/soak/helper.py': '',
  'verify/soak/README.md': '',
  'test/guide/guide.suite.ts': `${WITH_ROOT}readFileSync(join(ROOT, 'docs/laws.md'))`,
  'test/guide/version.suite.ts': "import { VERSION } from '#foundation/base/version.ts'",
  'test/pack/run.ts': `${WITH_ROOT}run({ cwd: ROOT })`,
}

const COMMANDS: Readonly<Record<string, readonly [command: string, docsRead?: DocsRead]>> = {
  sim: ['npm run sim -- --seeds 5'],
  load: ['node verify/load/main.ts'],
  unit: ['env HISTORY_SEEDS=20 npm run test -- log.test'],
  prose: ["node --test 'test/guide/g*.suite.ts'"],
  examples: ['node --test test/guide/guide.suite.ts', 'examples'],
  version: ['node --test test/guide/version.suite.ts'],
  pack: ['node test/pack/run.ts', 'examples'],
  lint: ['npm run lint', 'nothing'],
  long: ['npm run test -- --long'],
}
const ALL = Object.keys(COMMANDS).join(' ')

function checkout(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'chronik-inputs-'))
  t.after(() => rmSync(root, { recursive: true }))
  const paths = new Set<string>()
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
    paths.add(path)
  }
  for (const [path, text] of Object.entries(FILES)) write(path, text)
  let inputs = Inputs.read(root, [...paths])
  /** The names of the commands whose results the change voids. */
  const voidedBy = (change: () => void): string => {
    const before = inputs
    change()
    inputs = Inputs.read(root, [...paths], before)
    const voided = Object.entries(COMMANDS).filter(
      ([, how]) => inputs.fingerprintOf(...how) !== before.fingerprintOf(...how),
    )
    return voided.map(([name]) => name).join(' ')
  }
  return { root, write, voidedBy }
}

test('a changed or new file voids every result if it belongs to the product, and else those that can reach it', (t) => {
  const { write, voidedBy } = checkout(t)
  const expected = {
    'src/log/log.ts': ALL,
    'src/log/new.ts': ALL,
    'src/log/testing/shipped.ts': ALL,
    'package-lock.json': ALL,
    'tools/build/bundle.mjs': ALL,
    'unknown/file': ALL,
    'src/log/testing/fake.ts': 'sim unit pack lint long',
    'src/log/log.test.ts': 'unit pack lint long',
    'src/log/other.test.ts': 'pack lint long',
    'tools/tests/main.ts': 'unit pack lint long',
    'harness/shared.ts': 'sim pack lint long',
    'verify/sim/fixtures/two.bin': 'sim pack lint long',
    'verify/soak/helper.py': 'load pack lint long',
    'ops/alerts.yaml': 'load pack lint long',
    'verify/soak/README.md': 'long',
    'CHANGELOG.md': 'long',
    'docs/images/console.png': 'long',
    'bench/results/figures.json': 'long',
  }
  const voided = Object.keys(expected).map((path) => [path, voidedBy(() => write(path, `${FILES[path] ?? ''}\n\n`))])
  assert.deepEqual(Object.fromEntries(voided), expected)
})

test('deleting a file or making it executable is a change, and writing the same bytes is none', (t) => {
  const { root, write, voidedBy } = checkout(t)
  const fixture = 'verify/sim/fixtures/one.bin'
  const changes = [
    () => write(fixture, ''),
    () => chmodSync(join(root, fixture), 0o755),
    () => rmSync(join(root, fixture)),
  ]
  assert.deepEqual(changes.map(voidedBy), ['', 'sim pack lint long', 'sim pack lint long'])
})

test('a page voids only what reads the changed part of it', (t) => {
  const { write, voidedBy } = checkout(t)
  const edits = [
    page('Start', 'Start one node.', 'chronik start'),
    page('Start', 'Start one node.', 'chronik strat'),
    page('Begin', 'Start one node.', 'chronik strat'),
  ]
  assert.deepEqual(
    edits.map((text) => voidedBy(() => write('docs/laws.md', text))),
    ['prose long', 'prose examples pack long', 'prose examples pack long'],
  )
})

test("the version number voids only what uses it, and a dependency's version voids everything", (t) => {
  const { write, voidedBy } = checkout(t)
  const bump = (): void => {
    write(WITH_VERSION[0]!, FILES[WITH_VERSION[0]!]!.replace(`"${VERSION}"`, '"99.0.0"'))
    write(
      WITH_VERSION[1]!,
      FILES[WITH_VERSION[1]!]!.replace(`"${VERSION}"`, '"99.0.0"').replace(`"${VERSION}"`, '"99.0.0"'),
    )
    write(WITH_VERSION[2]!, FILES[WITH_VERSION[2]!]!.replace(`'${VERSION}'`, "'99.0.0'"))
  }
  assert.equal(voidedBy(bump), 'version pack lint long')
  const lock = FILES['package-lock.json']!.replace(/("node_modules\/zod": \{\s+"version": ")/, '$&9')
  assert.equal(
    voidedBy(() => write('package-lock.json', lock)),
    ALL,
  )
})
