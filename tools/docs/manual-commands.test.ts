// Every `chronik` command in the manual parses. The compat suite `manual` runs those of the main pages.

import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { matchesDocumentedOutput, extractConsoleExamples } from '../../harness/docs/manual-commands.ts'
import { findUnparsableCommands } from '../../harness/docs/parse-commands.ts'

const root = join(import.meta.dirname, '../..')
const pages = ['README.md', ...globSync('{docs,src,verify,bench}/**/*.md', { cwd: root, exclude: ['docs/decisions'] })]

test('every chronik command in the manual parses', async () => {
  const problems: string[] = []
  for (const name of pages) {
    const found = await findUnparsableCommands(readFileSync(join(root, name), 'utf8'))
    problems.push(...found.map((problem) => `${name}: ${problem}`))
  }
  assert.deepEqual(problems, [])
})

test('a wrong command, option or argument count is detected', async () => {
  const wrong = [
    'chronik topics list',
    './bin/chronik topic make orders',
    'chronik topic create',
    'chronik cluster status now',
    'echo a | chronik produce orders \\\n  --jason',
    'kubectl exec chronik-0 -- chronik consume orders --to-end',
  ]
  for (const line of wrong) assert.equal((await findUnparsableCommands(`\`\`\`sh\n${line}\n\`\`\``)).length, 1, line)
  assert.equal((await findUnparsableCommands('Run `chronik topic create`, or `chronik topic make`.')).length, 1)
})

test('a transcript pairs each command with its output, which must match in full', () => {
  const steps = extractConsoleExamples('```console\n$ one\n$ two\nnode … is up (1.5 s)\n…\nend\n```\n')
  assert.deepEqual(
    steps.map(({ command }) => command),
    ['one', 'two'],
  )
  const [silent = '', shown = ''] = steps.map(({ output }) => output)
  assert.ok(matchesDocumentedOutput(silent, '\n') && !matchesDocumentedOutput(silent, 'a warning\n'))
  assert.ok(matchesDocumentedOutput(shown, 'node  2 is up (1.5 s)\n\nmore\nlines\nend\n'))
  for (const printed of [
    'node 2 is down (1.5 s)\nend',
    'node 2 is up (125 s)\nend',
    'node 2 is up (1.5 s)\nend\nmore',
    '',
  ])
    assert.ok(!matchesDocumentedOutput(shown, printed), printed)
})
