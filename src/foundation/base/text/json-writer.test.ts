import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JsonWriter } from './json-writer.ts'

const writer = new JsonWriter()

test('integers have the digits of String', () => {
  const powers = Array.from({ length: 16 }, (_, power) => 10 ** power)
  const edges = [...powers, 2 ** 31, 2 ** 32, 9007199200000000, Number.MAX_SAFE_INTEGER - 1]
  for (const value of edges.flatMap((edge) => [edge - 1, edge, edge + 1, -edge])) {
    writer.integer(value)
    assert.equal(writer.take().toString(), String(value))
  }
})

test('plain text is escaped as by JSON.stringify, whatever its size', () => {
  for (const text of ['', 'a"b\\c\t\r\n/', '\ufeffü\u2028\ufffd😀', '"'.repeat(2_000_000)]) {
    const bytes = Buffer.from(`<${text}>`)
    writer.rawText('ü')
    assert.ok(writer.tryString(bytes, 1, bytes.length - 1))
    assert.equal(writer.take().toString(), `ü${JSON.stringify(text)}`)
  }
})

test('binary bytes leave no trace of the attempt, and can be written in base64', () => {
  for (const hex of ['6100', '6108', '611f', '617f', '61ff', '61c3', '61eda080', '61c080']) {
    const bytes = Buffer.from(`20${hex}bc`, 'hex')
    assert.equal(writer.tryString(bytes, 1, bytes.length - 1), false, hex)
    writer.base64(bytes, 1, bytes.length - 1)
    assert.equal(writer.take().toString(), `"${Buffer.from(hex, 'hex').toString('base64')}"`)
  }
})
