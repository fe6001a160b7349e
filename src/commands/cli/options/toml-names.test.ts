// Tests that a TOML file can set both a name and a longer name with that prefix, such as `http` and `http.api`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { parse, stringify } from 'smol-toml'
import { quoteDottedKeys } from './toml-names.ts'

const read = (text: string): unknown => {
  const whole = quoteDottedKeys(text)
  return whole === undefined ? undefined : structuredClone(parse(whole))
}

test('a name may have a value and also be a prefix of other names', () => {
  assert.deepEqual(read('http = "off"\nhttp.api = "all"\n[max]\nconnections = 3 # few\n'), {
    http: 'off',
    'http.api': 'all',
    'max.connections': 3,
  })
  const tables = '[ max ]\nconnections = 1\n[max . "connections"]\n\'per\'.ip = 2'
  assert.deepEqual(read(tables), { 'max.connections': 1, 'max.connections.per.ip': 2 })
})

test('strings, lists and comments are not treated as names', () => {
  const text = `
listeners = [ # "a
  "A://h:1", 'B]', # ]
]
a = "x # = [\\" "
b = '''
c = 1
''' # end
d = { e = [1, 2] }
`
  assert.deepEqual(read(text), { listeners: ['A://h:1', 'B]'], a: 'x # = [" ', b: 'c = 1\n', d: { e: [1, 2] } })
})

test('line numbers are preserved, and text that is not a list of keys is left to the parser', () => {
  const text = '# first\n\n[a]\nb = 1\r\n# x\nc = [\n2]\n'
  assert.equal(quoteDottedKeys(text)?.split('\n').length, text.split('\n').length)
  for (const wrong of ['[[a]]\nb = 1', 'a', '= 1', 'a b = 1', '[a\nb = 1', '"a\nb" = 1']) {
    assert.equal(quoteDottedKeys(wrong), undefined, wrong)
  }
})

test('rewriting with whole names preserves the meaning of any file', async () => {
  const key = fc.stringMatching(/^[a-z0-9_ #=[-]{1,6}$/)
  const value = fc.oneof(fc.integer(), fc.boolean(), fc.string(), fc.array(fc.string(), { maxLength: 3 }))
  const table = fc.dictionary(key, fc.oneof(value, fc.dictionary(key, value, { minKeys: 1, maxKeys: 3 })))
  await fc.assert(
    fc.property(table, (given) => {
      const flat = Object.entries(given).flatMap(([name, inner]) =>
        typeof inner === 'object' && !Array.isArray(inner)
          ? Object.entries(inner).map(([rest, one]) => [`${name}.${rest}`, one] as const)
          : [[name, inner] as const],
      )
      assert.deepEqual(new Map(Object.entries(read(stringify(given)) as object)), new Map(flat))
    }),
    { seed: 1 },
  )
})
