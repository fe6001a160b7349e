// The values for the pusher of webhooks, and what the chart must render for them.

import assert from 'node:assert/strict'
import type { AcceptedValuesCase } from './values.ts'

export const acceptedPushCases: readonly AcceptedValuesCase[] = [
  {
    name: 'two pushers read their file from a Secret, and are scraped',
    values: {
      push: { enabled: true, secret: 'endpoints', replicas: 2 },
      monitoring: { serviceMonitor: { enabled: true, basicAuthSecret: 'scraper' } },
    },
    check: (rendered) => {
      const { spec, template } = rendered.one('Deployment', 'log-push')
      assert.equal(spec['replicas'], 2)
      const args = ['push', 'run', '--file=/etc/chronik/push/push.yaml', '--metrics=0.0.0.0:9100']
      assert.deepEqual(template.spec.containers[0]?.args, args)
      assert.ok(JSON.stringify(template.spec).includes('"secretName":"endpoints"'))
      assert.deepEqual(rendered.one('PodMonitor', 'log-push').spec['selector'], spec['selector'])
    },
  },
]
