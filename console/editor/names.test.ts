import assert from 'node:assert/strict'
import { test } from 'node:test'
import { contextAt, nameAsSql } from './names.ts'

/** `|` marks the cursor. Returns what is expected there, the text that a completion replaces, and the topics in scope. */
function at(marked: string): unknown {
  const sql = marked.replace('|', '')
  const context = contextAt(sql, marked.indexOf('|'))
  return context && [context.expects, sql.slice(context.from, context.to), ...context.topics]
}

test('a topic is expected after FROM, JOIN, DESCRIBE and a comma in the FROM clause', () => {
  assert.deepEqual(at('select * from or|'), ['topic', 'or'])
  assert.deepEqual(at('SELECT * FROM a JOIN /* b */ |'), ['topic', ''])
  assert.deepEqual(at('DESCRIBE ord|ers'), ['topic', 'orders'])
  assert.deepEqual(at('SELECT * FROM a x, b|'), ['topic', 'b'])
  assert.deepEqual(at('SELECT * FROM a GROUP BY x, b|'), ['expression', 'b', 'a'])
})

test('columns come from the topics of the query, also from those after the cursor', () => {
  assert.deepEqual(at('SELECT ci| FROM orders JOIN "web.clicks" USING (id)'), [
    'expression',
    'ci',
    'orders',
    'web.clicks',
  ])
  assert.deepEqual(at("SELECT 'from a', | FROM (SELECT * FROM b) -- from c"), ['expression', '', 'b'])
})

test('an alias or a topic before a dot selects one topic', () => {
  assert.deepEqual(at('SELECT O.| FROM orders o, users AS u'), ['member', '', 'orders'])
  assert.deepEqual(at('SELECT u.na| FROM orders o, users AS u'), ['member', 'na', 'users'])
  assert.deepEqual(at('SELECT * FROM "a-b" WHERE "a-b".|'), ['member', '', 'a-b'])
  assert.deepEqual(at('SELECT address.| FROM orders'), ['member', ''])
})

test('a quoted name is replaced whole, but an unterminated one only up to the cursor', () => {
  assert.deepEqual(at('FROM "web.|x" LIMIT 1'), ['topic', '"web.x"'])
  assert.deepEqual(at('FROM "web.| LIMIT 1'), ['topic', '"web.'])
})

test('nothing is completed in a string, a comment or a number', () => {
  for (const sql of ["SELECT 'a|", 'SELECT 1 -- a|', '/* a|', 'LIMIT 10|']) assert.equal(at(sql), undefined, sql)
})

test('a name is quoted only if it must be', () => {
  const names = ['orders', '_kafka_key', 'Order', 'a.b', '1st', 'say "x"']
  assert.deepEqual(names.map(nameAsSql), ['orders', '_kafka_key', '"Order"', '"a.b"', '"1st"', '"say ""x"""'])
})
