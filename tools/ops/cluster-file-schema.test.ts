import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Ajv } from 'ajv'
import { parse } from 'yaml'
import { exampleClusterFile } from '../../harness/docs/cluster-file-example.ts'
import { clusterFileSchemaText } from './cluster-file-schema.ts'

test("the JSON Schema accepts the manual's file, and marks mistakes", () => {
  const validate = new Ajv({ strictTypes: false }).compile(JSON.parse(clusterFileSchemaText()))
  for (const text of [
    exampleClusterFile(),
    'x-any: 1\ntopics: { a: , b: { config: { retention.ms: 9223372036854775807, segment.ms: null } } }',
    'acls: [{ principal: User:a, deny: DESCRIBE_CONFIGS, cluster: true }]',
  ]) {
    assert.ok(validate(parse(text)), JSON.stringify(validate.errors))
  }
  for (const text of [
    'topics: { a: { config: { retension.ms: 1 } } }',
    'topics: { a: { config: { retention.ms: -2 } } }',
    'users: { a: { password: x } }',
    'acls: [{ principal: User:a, allow: read, topic: a, group: a }]',
    'acls: [{ principal: User:a, allow: reed, topic: a }]',
  ]) {
    assert.ok(!validate(parse(text)), text)
  }
})
