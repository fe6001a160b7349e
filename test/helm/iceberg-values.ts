// The values for the Iceberg writer, and what the chart must render for each.

import assert from 'node:assert/strict'
import type { AcceptedValuesCase, RejectedValuesCase } from './values.ts'

const WAREHOUSE = 'chronik.iceberg.warehouse'
const LAKE = {
  volumes: [{ name: 'lake', persistentVolumeClaim: { claimName: 'lake' } }],
  volumeMounts: [{ name: 'lake', mountPath: '/lake' }],
}

export const acceptedIcebergCases: readonly AcceptedValuesCase[] = [
  {
    name: 'two Iceberg writers on S3 get the image with DuckDB, and the nodes get the S3 settings too',
    values: {
      iceberg: { enabled: true, writers: 2 },
      image: { tag: '9.9' },
      config: { [WAREHOUSE]: 's3://lake/chronik', 'chronik.s3.region': 'eu-central-1' },
      objectStoreSecret: 'keys',
      backup: { run: 'backup', store: 's3://elsewhere/prefix' },
      networkPolicy: { enabled: true, clients: [{ podSelector: { matchLabels: { a: 'b' } } }] },
      monitoring: { serviceMonitor: { enabled: true, basicAuthSecret: 'scraper' } },
    },
    check: (rendered) => {
      const { spec, template } = rendered.one('Deployment', 'log-iceberg')
      const [container] = template.spec.containers
      assert.deepEqual([spec['replicas'], container?.image], [2, 'chronik:9.9-sql'])
      assert.equal(rendered.pod.containers[0]?.image, 'chronik:9.9')
      assert.deepEqual(container?.args, ['iceberg', 'run', '--scratch-dir=/tmp', '--metrics=0.0.0.0:9100'])
      const names = container.env.map(({ name }) => name)
      for (const name of ['S3_REGION', 'S3_CREDENTIALS_FILE', 'COMMAND_CONFIG', 'CLUSTER_HTTP']) {
        assert.ok(names.includes(`CHRONIK_${name}`), name)
      }
      assert.partialDeepStrictEqual(rendered.startOf(0).config, {
        [WAREHOUSE]: 's3://lake/chronik',
        'chronik.s3.region': 'eu-central-1',
      })
      assert.deepEqual(rendered.one('PodMonitor', 'log-iceberg').spec['selector'], spec['selector'])
      assert.ok(JSON.stringify(rendered.one('NetworkPolicy').spec).includes(JSON.stringify(spec['selector'])))
    },
  },
  {
    name: 'an Iceberg writer with its own image shares a directory with the nodes',
    values: { ...LAKE, iceberg: { enabled: true, image: 'own:1' }, config: { [WAREHOUSE]: '/lake/tables' } },
    check: (rendered) => {
      const { containers, volumes } = rendered.one('Deployment', 'log-iceberg').template.spec
      assert.equal(containers[0]?.image, 'own:1')
      for (const all of [volumes, rendered.pod.volumes]) assert.ok(all?.some(({ name }) => name === 'lake'))
    },
  },
  {
    name: 'no Iceberg writer runs if --reuse-values lacks the value',
    values: { iceberg: null },
    check: (rendered) => assert.equal(rendered.all('Deployment').length, 0),
  },
]

export const rejectedIcebergCases: readonly RejectedValuesCase[] = [
  { values: { iceberg: { enabled: true } }, why: /need a warehouse/ },
  { values: { ...LAKE, iceberg: { enabled: true }, config: { [WAREHOUSE]: 'file:///lakeside' } }, why: /must share/ },
  { values: { iceberg: { writers: 0 } }, why: /iceberg.writers/ },
]
