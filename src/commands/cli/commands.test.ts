import assert from 'node:assert/strict'
import { test } from 'node:test'
import { commands, COMMANDS_BY_TASK } from './commands.ts'

test('the help files every command under a task, except those about the program itself', () => {
  const filed = Object.values(COMMANDS_BY_TASK).flat()
  const others = commands.map(({ name }) => name).filter((name) => !filed.includes(name))
  assert.deepEqual(others, ['completion', 'version'])
})
