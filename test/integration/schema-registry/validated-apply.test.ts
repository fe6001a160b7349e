// Payload validation with cluster files.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startApplyCluster } from '#commands/cli/apply/testing/start-cluster.ts'
import { MODE, ORDER, probe, VALIDATES } from './validated-topics.ts'

const start = () => startApplyCluster({ 'allow.everyone.if.no.acl.found': 'true' })
const topics = (subject: string, mode = 'reject'): string =>
  `topics: { orders: { config: { ${MODE}: ${mode}, chronik.value.schema.subject: ${subject} } } }\n`
const schemas = (subject: string, more = ''): string =>
  `schemas: { ${subject}: { type: json, schema: '${ORDER}', ${more} } }\n`
const ENCRYPTED = `ruleSet: '{"domainRules":[{"name":"pii","kind":"TRANSFORM","mode":"WRITEREAD","type":"ENCRYPT","tags":["PII"]}]}'`

test('one run creates a schema and its validated topic, the export makes an equal cluster, and one run prunes both', async () => {
  const { cluster, applies, refuses, exported } = await start()
  await applies(topics('order') + schemas('order'))
  assert.deepEqual(await probe(cluster, 'orders'), VALIDATES)
  const [text, other] = [await exported(), await start()]
  await other.applies(text)
  assert.equal(await other.exported(), text)
  assert.deepEqual(await probe(other.cluster, 'orders'), VALIDATES)

  await refuses('schemas: {}', /orders validates its values with subject order.*/, '--prune schemas')
  await applies('topics: {}\nschemas: {}', '--prune topics --prune schemas --allow topic-deletion')
  assert.doesNotMatch(await exported(), /order/)
})

test('a pruned subject outlasts the validation that uses it, also if the run stops halfway', async () => {
  const { cluster, applies, run, exported } = await start()
  const referring = `{ type: json, schema: '{"$ref":"part.json"}', references: [{ name: part.json, subject: part }] }`
  await applies(topics('former') + schemas('part').replace(/ }\n$/, `, former: ${referring} }\n`))
  const stopped = await run('apply a.yaml --execute --prune schemas', topics('next') + schemas('next', ENCRYPTED))
  assert.match(stopped.said, /the plan was not completed[^]*cannot be checked/)
  assert.deepEqual(await probe(cluster, 'orders'), VALIDATES)

  await applies(topics('order') + schemas('order'), '--prune schemas')
  assert.doesNotMatch(await exported(), /former|part\b/)
  assert.deepEqual(await probe(cluster, 'orders'), VALIDATES)
})

test('one run ends reject and registers a schema that cannot be checked', async () => {
  const { applies, run, exported } = await start()
  await applies(topics('order') + schemas('order'))
  const stillRejecting = topics('order', 'reject, segment.ms: 3600000') + schemas('order', ENCRYPTED)
  assert.match((await run('apply a.yaml --execute', stillRejecting)).said, /refused 1 change[^]*cannot be checked/)
  await applies(topics('order', 'warn') + schemas('order', ENCRYPTED))
  assert.match(await exported(), /ENCRYPT/)
})
