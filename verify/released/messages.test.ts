// Every RPC, handshake message and controller command has a byte fixture, and today's build sends and reads exactly those bytes.
// `CHRONIK_WRITE_FIXTURE=messages` adds the fixtures of new samples to `messages/fixtures.json`. An existing fixture never changes.

import assert from 'node:assert/strict'
import { isUtf8 } from 'node:buffer'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { CallMethod } from '../../src/peers/methods.ts'
import { COMMANDS } from '../../src/controller/command-table.ts'
import { commandSamples } from './messages/commands.ts'
import { handshakeSamples } from './messages/handshakes.ts'
import { PINNED_ELSEWHERE, rpcSamples } from './messages/rpcs.ts'

const FILE = path.join(import.meta.dirname, 'messages', 'fixtures.json')
const fixtures = JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, readonly string[]>
const samples = new Map([...commandSamples, ...handshakeSamples, ...rpcSamples])

/** JSON as it is, and anything else in hex. */
function textOf(bytes: Uint8Array): string {
  const isJson = /^[[{]/.test(String.fromCharCode(bytes[0] ?? 0)) && isUtf8(bytes)
  return Buffer.from(bytes).toString(isJson ? 'utf8' : 'hex')
}

for (const [name, sample] of samples) {
  test(`${name} keeps its bytes`, async () => {
    const written = (await sample()).map(textOf)
    assert.ok(written.length > 0)
    if (fixtures[name] === undefined && process.env['CHRONIK_WRITE_FIXTURE'] === 'messages') {
      fixtures[name] = written
      writeFileSync(FILE, `${JSON.stringify(fixtures, null, 2)}\n`)
    }
    assert.ok(name in fixtures, 'no fixture: run this file with CHRONIK_WRITE_FIXTURE=messages')
    assert.deepEqual(written, fixtures[name])
  })
}

test('every fixture still has its sample', () => {
  assert.deepEqual(
    Object.keys(fixtures).filter((name) => !samples.has(name)),
    [],
  )
})

test('every controller command has a fixture', () => {
  const missing = Object.keys(COMMANDS).filter((name) => !samples.has(`command ${name}`))
  assert.deepEqual(missing, [], 'add a sample to verify/released/messages/commands.ts')
})

test('every RPC has a fixture', () => {
  const pinned = new Set<string>()
  for (const [name, [file, title]] of Object.entries(PINNED_ELSEWHERE)) {
    const source = readFileSync(path.join(import.meta.dirname, '../..', file), 'utf8')
    if (source.includes(`test('${title}`)) pinned.add(name)
  }
  const missing = Object.keys(CallMethod).filter((name) => !samples.has(`rpc ${name}`) && !pinned.has(name))
  assert.deepEqual(missing, [], 'add a sample to verify/released/messages/rpcs.ts')
})
