// A cluster file as values, and the job that the chart must render for it.

import assert from 'node:assert/strict'
import { parse } from 'yaml'
import { exampleClusterFile } from '../../harness/docs/cluster-file-example.ts'
import type { AcceptedValuesCase, RejectedValuesCase } from './values.ts'

const EXAMPLE = parse(exampleClusterFile()) as Record<string, object>
const FILE = {
  ...EXAMPLE,
  topics: {
    ...EXAMPLE['topics'],
    bare: null,
    long: { config: { 'retention.ms': '9223372036854775807', 'segment.ms': null } },
  },
  users: { alice: { passwordFile: 'secrets/alice' } },
}

export const acceptedApplyCases: readonly AcceptedValuesCase[] = [
  {
    name: 'a cluster file reaches its job unchanged',
    values: {
      ...FILE,
      apply: { secret: 'passwords', files: { 'schemas/a.avsc': '"int"' }, prune: ['acls'], allow: ['topic-deletion'] },
      networkPolicy: { enabled: true, clients: [{ podSelector: { matchLabels: { a: 'b' } } }] },
    },
    check: (rendered) => {
      const text = rendered.one('ConfigMap', 'log-apply').data!['helm-values.yaml']!
      assert.deepEqual(parse(text), FILE)
      assert.match(text, /retention.ms: 604800000\n/)
      const { containers, volumes } = rendered.one('Job', 'log-apply').template.spec
      assert.equal(
        containers[0]?.args?.join(' '),
        'apply --execute --set-passwords --prune=acls --allow=topic-deletion /etc/chronik/apply/helm-values.yaml',
      )
      assert.match(JSON.stringify(volumes), /"path":"schemas\/a.avsc".*"key":"alice","path":"secrets\/alice"/)
      assert.match(JSON.stringify(rendered.one('NetworkPolicy').spec), /chronik-apply/)
    },
  },
  {
    name: 'without a cluster file there is no job, also if --reuse-values lacks the value',
    values: { apply: null },
    check: (rendered) => assert.equal(rendered.all('Job').length, 0),
  },
]

export const rejectedApplyCases: readonly RejectedValuesCase[] = [
  { values: { topics: { a: { config: { 'retention.ms': 2 ** 62 } } } }, why: /Helm rounds/ },
  { values: { topics: { false: {} } }, why: /Helm reads them as true or false/ },
  { values: { users: { a: { password: 'x' } } }, why: /password/ },
  {
    values: { apply: { secret: 's' }, users: { a: { passwordFile: 'a/pw' }, b: { passwordFile: 'b/pw' } } },
    why: /the same key/,
  },
  { values: { access: 'open', acls: EXAMPLE['acls'] }, why: /enforces no ACLs/ },
  { values: { topics: { a: {} }, backup: { run: 'restore', store: 's3://a/b' } }, why: /apply.enabled=false/ },
]
