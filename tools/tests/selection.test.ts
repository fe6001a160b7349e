// Tests the arguments of `npm test` in small git repositories, and what `--changed` selects in this one.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { ROOT } from '../../harness/paths.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { affectedBy } from '../../harness/sources/dependencies.ts'
import { LONG_TESTS } from './long-tests.ts'
import { selectTests, testFilesIn } from './selection.ts'

const folder = temporaryFolder('selection')
const [A, B, LONG] = ['src/a.test.ts', 'src/b.test.ts', LONG_TESTS[0]!]

class Checkout {
  readonly root = mkdtempSync(join(folder, 'checkout-'))

  constructor() {
    this.git('init', '--initial-branch=main')
    for (const path of ['src/a.ts', 'src/b.ts', 'README.md', 'test/compat/foreign.test.ts'])
      this.write(path, `// ${path}`)
    this.write('.gitignore', '*.log')
    this.write(A, "import './a.ts'")
    this.write(B, "import './b.ts'\njoin(import.meta.dirname, 'fixtures', name)")
    this.write(LONG, `import '${'../'.repeat(LONG.split('/').length - 1)}src/a.ts'`)
    this.commit()
  }

  git(...args: string[]): void {
    const settings = ['user.name=test', 'user.email=test@example.org', 'commit.gpgsign=false']
    execFileSync('git', [...settings.flatMap((one) => ['-c', one]), ...args], { cwd: this.root, stdio: 'pipe' })
  }

  write(path: string, text = '// changed'): void {
    mkdirSync(dirname(join(this.root, path)), { recursive: true })
    writeFileSync(join(this.root, path), text)
  }

  commit(): void {
    this.git('add', '--all')
    this.git('commit', '--message=change')
  }

  readonly select = (...args: string[]) => selectTests(this.root, args)
  readonly files = (...args: string[]) => this.select(...args).files
}

test('paths select by substring, --long selects the long files, and other flags go to the runner', () => {
  const { select, files } = new Checkout()
  assert.deepEqual(select('--test-only'), { files: [A, B], runnerFlags: ['--test-only'], notes: [] })
  assert.deepEqual(select('--long'), { files: [LONG], runnerFlags: [], notes: [] })
  assert.deepEqual(files('src/b.', LONG), [B, LONG].sort())
  assert.throws(() => files('--chnaged'), /unknown option --chnaged/)
  assert.throws(() => files('--changed', 'main'), /write --changed=main$/)
  assert.throws(() => files('src/a', 'foreign'), /no test file matches foreign$/)
})

test('--sample leaves the long tests of commands to the gate', () => {
  const checkout = new Checkout()
  const command = LONG_TESTS.find((path) => path.startsWith('src/commands/cli/'))!
  checkout.write(command)
  assert.deepEqual(checkout.files('--long'), [LONG, command])
  assert.deepEqual(checkout.select('--long', '--sample'), { files: [LONG], runnerFlags: [], notes: [] })
  assert.throws(() => checkout.files('--sample'), /--sample needs --long/)
})

test('--changed says what it selects, why, and what it leaves to --long', () => {
  const checkout = new Checkout()
  checkout.write('src/a.ts')
  assert.deepEqual(checkout.select('--changed'), {
    files: [A],
    runnerFlags: [],
    notes: [
      '1 file changed since the last commit',
      'running 1 of 2 test files:',
      '    1 for src/a.ts',
      'also affected: 1 long test file (npm test -- --changed --long)',
    ],
  })
  assert.deepEqual(checkout.files('--changed', '--long'), [LONG])
  assert.deepEqual(checkout.files('--changed', LONG, B), [LONG])
  assert.deepEqual(
    checkout.select('--changed', B).notes.at(-1),
    `no test file matching ${B} is affected, so nothing runs`,
  )
})

const CHANGES: Record<string, readonly [(checkout: Checkout) => void, ...string[]]> = {
  'an untracked fixture': [(checkout) => checkout.write('src/fixtures/ü x.bin'), B],
  'an untracked test': [(checkout) => checkout.write('src/c.test.ts'), 'src/c.test.ts'],
  'an edited long test': [(checkout) => checkout.write(LONG), LONG],
  'a deleted source': [({ root }) => rmSync(join(root, 'src/b.ts')), B],
  'a deleted test': [({ root }) => rmSync(join(root, B))],
  'a renamed source': [(checkout) => checkout.git('mv', 'src/b.ts', 'src/c.ts'), B],
  'an ignored file and unread prose': [
    (checkout) => ['src/fixtures/x.log', 'README.md'].forEach((p) => checkout.write(p)),
  ],
  'the lock file': [(checkout) => checkout.write('package-lock.json'), A, B],
  'the runner': [(checkout) => checkout.write('tools/tests/run-batch.ts'), A, B],
}

for (const [what, [change, ...expected]] of Object.entries(CHANGES)) {
  test(`--changed selects ${expected.join(', ') || 'nothing'} for ${what}`, () => {
    const checkout = new Checkout()
    change(checkout)
    assert.deepEqual(checkout.files('--changed'), expected)
  })
}

test('--changed tests the last commit if nothing is uncommitted, and --changed=REF the whole branch', () => {
  const checkout = new Checkout()
  assert.deepEqual(checkout.files('--changed'), [A, B, LONG].sort(), 'the first commit adds everything')
  checkout.git('branch', 'feature')
  checkout.write('package.json')
  checkout.commit()
  checkout.git('switch', 'feature')
  for (const path of ['src/a.ts', 'src/b.ts']) {
    checkout.write(path)
    checkout.commit()
  }
  const { files, notes } = checkout.select('--changed')
  assert.deepEqual([files, notes[0]], [[B], '1 file changed in the last commit (nothing is uncommitted)'])
  assert.deepEqual(checkout.files('--changed=HEAD'), [])
  checkout.write('README.md')
  assert.deepEqual(checkout.files('--changed=main'), [A, B])
  assert.match(checkout.select('--changed=main').notes[0]!, /^3 files changed since the merge base with main/)
})

test('--changed refuses an unknown ref, an unrelated one, and a folder that is no checkout', () => {
  const checkout = new Checkout()
  for (const ref of ['mian', '', '--all', 'HEAD:src']) {
    assert.throws(() => checkout.files(`--changed=${ref}`), {
      message: `--changed: git knows no commit, branch or tag "${ref}"`,
    })
  }
  checkout.git('checkout', '--orphan', 'unrelated')
  checkout.write('README.md')
  checkout.commit()
  assert.throws(() => checkout.files('--changed=main'), /no common ancestor with "main"/)
  for (const root of [folder, join(checkout.root, 'src')]) {
    assert.throws(() => selectTests(root, ['--changed']), /is not the top of a git checkout/)
  }
})

test('the long files exist', () => {
  const all = testFilesIn(ROOT)
  assert.deepEqual(
    LONG_TESTS.filter((path) => !all.includes(path)),
    [],
  )
})

test('in this checkout, tests that start the command line or read files are selected', () => {
  const paths = ['bin/chronik', ...globSync('{src,harness,test,tools}/**/*.ts', { cwd: ROOT })]
  const code = paths.map((path) => ({ path, text: readFileSync(join(ROOT, path), 'utf8') }))
  const page = affectedBy(['docs/operations/kubernetes.md'], code)
  for (const path of ['tools/tidy.test.ts', 'src/commands/cli/secure/documented-configs.test.ts'])
    assert.ok(page.has(path), path)
  assert.ok(
    !page.has('src/node/server/chronik.ts') && !page.has('src/commands/cli/main.ts'),
    'the product reads no docs',
  )
  const worker = affectedBy(['src/foundation/schemas/worker-program.ts'], code)
  assert.ok(worker.has('test/node/supervised.test.ts'))
  assert.ok(!worker.has('src/foundation/base/crc32c.test.ts'))
})
