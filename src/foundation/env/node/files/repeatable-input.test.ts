// Tests that a file on standard input can be read twice, over the same byte range.

import assert from 'node:assert/strict'
import { appendFileSync, closeSync, mkdtempSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { RepeatableInput } from './repeatable-input.ts'

const folder = mkdtempSync(join(tmpdir(), 'chronik-input-'))
const path = join(folder, 'input')
after(() => rmSync(folder, { recursive: true }))

async function textOf(input: RepeatableInput | undefined): Promise<string> {
  assert(input !== undefined)
  const chunks: Uint8Array[] = []
  for await (const chunk of input.read()) chunks.push(chunk)
  return Buffer.concat(chunks).toString()
}

test('a file is read twice from its initial position, without data that was appended meanwhile', async () => {
  const text = 'x'.repeat(600_000)
  writeFileSync(path, `head\n${text}`)
  const fd = openSync(path, 'r')
  readSync(fd, Buffer.alloc(5))
  const input = RepeatableInput.of(fd)
  assert.equal(input?.bytes, 600_005)
  assert.equal(await textOf(input), text)
  appendFileSync(path, 'more')
  assert.equal(await textOf(input), text)
  assert.equal(await textOf(input), text)
  closeSync(fd)
})

test('after an abandoned first read, the input is read whole from its initial position', async () => {
  const text = 'abcdefg'.repeat(300_000)
  writeFileSync(path, `head\n${text}`)
  const fd = openSync(path, 'r')
  readSync(fd, Buffer.alloc(5))
  const [inherited, named] = [RepeatableInput.of(fd)!, RepeatableInput.open(path)!]
  for (const input of [inherited, named]) await input.read().next()
  assert.equal(await textOf(inherited), text)
  assert.equal(await textOf(named), `head\n${text}`)
  closeSync(fd)
})

test('input that is not a file or has no size can be read only once', () => {
  writeFileSync(path, '')
  for (const name of [path, '/dev/null']) {
    const fd = openSync(name, 'r')
    assert.equal(RepeatableInput.of(fd), undefined)
    closeSync(fd)
    assert.equal(RepeatableInput.of(fd), undefined, 'a closed one')
  }
})
