// `chronik schema` end to end: two single nodes in this process, one of which is imported into the other.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { hostPort } from '#foundation/base/hosts.ts'
import { Chronik } from '#node/server/chronik.ts'
import { createCommandRunner, type CommandRunResult } from '../testing/run-command.ts'

const record = (name: string, ...fields: object[]): string => JSON.stringify({ type: 'record', name, fields })
const ITEM = { name: 'item', type: 'string' }

let nodes: readonly [Chronik, Chronik]
before(async () => {
  const start = () => Chronik.start({ http: { host: '127.0.0.1', port: 0 } })
  nodes = [await start(), await start()]
})
after(async () => {
  for (const node of nodes) await node.stop()
})

function schema(node: 0 | 1, args: string, input = ''): Promise<CommandRunResult> {
  const environment = { CHRONIK_CLUSTER_HTTP: `127.0.0.1:1,${hostPort(nodes[node].http!)}` }
  return createCommandRunner(nodes[node].bootstrap)(`schema ${args}`, { environment, input: [input] })
}

const listed = async (node: 0 | 1, args = ''): Promise<string[]> => {
  const { out } = await schema(node, `list --deleted --json ${args}`)
  return (JSON.parse(out) as Record<string, unknown>[]).map((one) => Object.values(one).join(' '))
}

test('schemas are registered, checked, shown and deleted', async () => {
  const first = await schema(0, 'register a/b -', `\ufeff${record('Order', ITEM)}`)
  assert.equal(first.out, 'a/b: version 1, id 1\n')
  const refused = await schema(0, 'check a/b -', record('Order', ITEM, { name: 'n', type: 'int' }))
  assert.deepEqual([refused.code, /would refuse[^]*\bn\b/.test(refused.said)], [1, true])
  const second = record('Order', ITEM, { name: 'n', type: 'int', default: 0 })
  assert.match((await schema(0, 'check a/b -', second)).said, /is compatible with a\/b/)
  assert.match((await schema(0, 'check typo -', second)).said, /typo has no versions/)
  assert.equal((await schema(0, 'register a/b -', '{}')).code, 2)
  await schema(0, 'register a/b -', second)
  const cart = record('Cart', { name: 'order', type: 'Order' })
  assert.equal((await schema(0, 'register cart - --reference Order=a/b', cart)).code, 0)
  assert.equal((await schema(0, 'show --id 2')).out, `${second}\n`)

  assert.equal((await schema(0, 'delete a/b --schema-version 1')).code, 2)
  assert.match((await schema(0, 'delete a/b --schema-version 1 --yes')).said, /1 version soft-deleted/)
  assert.equal((await schema(0, 'delete a/b --yes --permanent')).code, 1, 'cart references it')
  await schema(0, 'register gone -', record('Gone'))
  assert.match((await schema(0, 'delete gone --yes --permanent')).said, /permanently deleted/)
  assert.deepEqual(await listed(0), ['a/b 2 2 AVRO false', 'cart 1 3 AVRO false'])
})

test('an import keeps ids and deletions, can be repeated, and refuses conflicts before it begins', async () => {
  const from = (node: 0 | 1) => `import --from http://${hostPort(nodes[node].http!)}/schema-registry`
  assert.match((await schema(1, `${from(0)} --dry-run`)).said, /would import 3 versions/)
  assert.deepEqual(await listed(1), [])
  assert.match((await schema(1, `${from(0)} --keep-import-mode`)).said, /imported 3 versions/)
  assert.equal((await schema(1, 'register own -', record('Own'))).code, 1)
  assert.match((await schema(1, from(0))).said, /imported 0 versions.*3 already here/)
  assert.deepEqual(await listed(1, 'a/b'), ['a/b 1 1 AVRO true', 'a/b 2 2 AVRO false'])
  assert.deepEqual(await listed(1), await listed(0))

  await schema(0, 'register next -', record('There'))
  await schema(1, 'register next -', record('Here'))
  const before = await listed(1)
  assert.match((await schema(1, from(0))).said, /nothing was imported[^]*next version 1 \(id 5\)/)
  assert.deepEqual(await listed(1), before)
  assert.match((await schema(1, `${from(0)} --context old`)).said, /imported 4 versions/)
  assert.ok((await listed(1)).includes(':.old:cart 1 3 AVRO false'))

  const wrong = await schema(1, `import --from http://${hostPort(nodes[0].http!)}`)
  assert.match(wrong.said, /is not a schema registry.*ends in \/schema-registry/)
})

test('a permanent deletion is refused while the topic of the subject has records', async () => {
  const run = createCommandRunner(nodes[0].bootstrap)
  await run('topic create empty')
  await run('produce full', { input: ['x\n'] })
  for (const topic of ['missing', 'empty', 'full']) await schema(0, `register ${topic}-value -`, record('R'))
  const remove = (topic: string, more = '') => schema(0, `delete ${topic}-value --permanent --yes ${more}`)
  assert.match((await remove('full')).said, /topic full has records.*--allow-undecodable/)
  assert.equal((await schema(0, 'show full-value')).code, 0)
  const results = [await remove('missing'), await remove('empty'), await remove('full', '--allow-undecodable')]
  for (const { said } of results) assert.match(said, /permanently deleted/)
})
