import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { killAll, Program } from './program.ts'
import { waitFor } from './wait.ts'

after(killAll)

test('a wait fails with the output of a program that ends first, or cannot start', async () => {
  await assert.rejects(new Program('sh', ['-c', 'echo full >&2; exit 3']).ready(), /ended with 3 before .*\nfull/)
  await assert.rejects(new Program('no-such-program', []).ready(), /ENOENT/)
})

test('a program responds line by line until it is killed with its group', async () => {
  const program = new Program('sh', ['-c', 'sleep 1000 & cat'], { group: true })
  const nextLine = program.lineReader()
  program.write('one\ntwo\n')
  assert.deepEqual([await nextLine(), await nextLine()], ['one', 'two'])
  assert.deepEqual(await program.kill(), { code: null, signal: 'SIGKILL' })
  await assert.rejects(nextLine(), /ended with SIGKILL/)
})

test('`waitFor` keeps polling on false and undefined, and names what timed out', async () => {
  const results = [0, undefined, false]
  assert.equal(await waitFor('zero', 60_000, () => results.pop(), 0), 0)
  await assert.rejects(
    waitFor(
      () => 'nothing',
      0,
      () => false,
      0,
    ),
    /waited 0 ms for: nothing/,
  )
})
