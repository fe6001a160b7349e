import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ManualTimers } from '../peers/testing/manual-timers.ts'
import { LinkProblems } from './link-problems.ts'

const ignore = (): void => {}

test('once the source is lost, a kind is stale before its own round has failed', async () => {
  const time = new ManualTimers()
  const clock = { nowMs: () => time.monotonicMs(), monotonicMs: () => time.monotonicMs() }
  const log = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => log }
  const problems = new LinkProblems(clock, log)
  const stale = (): string[] => problems.all.map(({ kind }) => kind)
  for (const kind of ['topic', 'acl', 'schema'] as const) problems.copied(kind, [], clock.monotonicMs())
  await time.pass(1_000)
  assert.deepEqual(stale(), [])

  problems.failed('topic', new Error('no broker is reachable'))
  assert.deepEqual(stale(), ['topic', 'acl', 'schema'])
  assert.match(problems.all[1]!.message, /^stale since .*: no broker is reachable$/)

  await time.pass(1_000)
  problems.copied('schema', [], clock.monotonicMs())
  problems.failed('topic', new Error('no broker is reachable'))
  assert.deepEqual(stale(), ['topic', 'acl'])
  problems.copied('topic', [], clock.monotonicMs())
  assert.deepEqual(stale(), [])
})
