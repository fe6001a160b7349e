import assert from 'node:assert/strict'
import { test } from 'node:test'
import { classifyTerminalJob } from './terminal-job.ts'

test('a typed command is told from a script, also behind a launcher', () => {
  for (const [ancestors, traits, expected] of [
    [['-zsh', 'login -pf ada'], 'window', 'own'],
    [['bash --norc -i'], '', 'own'],
    [['/bin/bash --init-file /Visual Studio/init.sh'], 'window', 'own'],
    [['sh -c chronik topic', 'npm exec chronik topic', '-bash'], 'window', 'own'],
    [['sudo chronik', 'sudo chronik', '-bash'], 'window', 'own'],
    [['-bash'], 'window background', 'own'],
    [[], 'window', 'own'],
    [[], '', 'shared'],
    [['bash -m deploy.sh', '-bash'], 'window', 'shared'],
    [['bash -ic chronik'], 'window', 'shared'],
    [['sh -c chronik', 'npm run deploy', '-bash'], 'window', 'shared'],
    [['timeout 60 chronik', 'sh deploy.sh'], 'background', 'background'],
  ] as const) {
    const job = classifyTerminalJob({
      ancestors,
      hasWindow: traits.includes('window'),
      isBackground: traits.includes('background'),
    })
    assert.equal(job, expected, `${ancestors.join(' < ')}: ${traits}`)
  }
})
