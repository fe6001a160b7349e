import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BUGS, featureOf } from '../profiles.ts'
import { EXPECTED_BUG_FINDINGS } from '../recorded-findings.ts'
import { bugsSelectedBy } from './options.ts'
import { REGRESSIONS } from './regressions.ts'

const selected = (args: string): string[] => bugsSelectedBy(args.split(' ')).toSorted()
const bugsOf = (...features: string[]): string[] =>
  BUGS.filter((bug) => features.includes(featureOf(bug).name))
    .map(({ name }) => name)
    .toSorted()

test('--bugs selects the bugs of a profile, of some features, or those with a recorded finding', () => {
  assert.deepEqual(selected('--bugs --regressions'), BUGS.map(({ name }) => name).toSorted())
  assert.deepEqual(selected('--bugs --mode groups'), bugsOf('consumers', 'queues'))
  assert.deepEqual(selected('--bugs --features link,registry'), bugsOf('link', 'registry'))
  assert.deepEqual(selected('--bugs --mode short --recorded'), Object.keys(EXPECTED_BUG_FINDINGS.short!).toSorted())
  assert.deepEqual(selected('--bugs --bug answers-swapped'), ['answers-swapped'])
})

test('--regressions selects the bugs that have a regression seed', () => {
  const names = REGRESSIONS.map(({ bug }) => bug)
  assert.deepEqual(selected('--regressions'), names.toSorted())
  assert.deepEqual(selected(`--regressions --bug ${names[0]}`), [names[0]])
  assert.throws(() => selected('--regressions --bug answers-swapped'), /no regression seed fits these options/)
})

test('a run that need not find a bug selects none', () => {
  assert.deepEqual(selected('--mode short --seeds 100'), [])
  assert.deepEqual(selected('--bug answers-swapped --seeds 100'), [])
})

test('arguments that select nothing are refused', () => {
  assert.throws(() => selected('--bugs --mode expiry --recorded'), /no planted bug fits these options/)
  assert.throws(() => selected('--bugs --mode shrot'), /--mode takes one of full, short, /)
  assert.throws(() => selected('--bugs --mode link --bug answers-swapped'), /needs the feature replication/)
})
