// Tests which settings a share group's workers replace.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ShareSetting } from '#foundation/base/config/topic/share-settings.ts'
import { retryOptionsOf, type ShareDeliveryConfig } from '../delivery/delivery-rules.ts'
import { withWorkerOptions } from './worker-settings.ts'

const CONFIGURED = Object.entries({
  'share.delivery.count.limit': '5',
  'chronik.share.retry.backoff.ms': '500',
  'chronik.share.retry.backoff.max.ms': '60000',
}).map(([config, value]): ShareSetting => ({ name: config, value, source: 'group', config, groupConfig: config }))

function settingsWith(...options: [attempts: number, backoff: string][]): string {
  const workers = options.map((own) => ({ retry: retryOptionsOf(...own), limiter: undefined }))
  const group = { groupId: 'mailers', rules: { backoffMaxMs: 60_000 } as ShareDeliveryConfig }
  return withWorkerOptions(CONFIGURED, group, workers)
    .map(({ value, source }) => `${value} ${source}`)
    .join(', ')
}

test('an option replaces its config only if every worker has it', () => {
  assert.equal(settingsWith(), '5 group, 500 group, 60000 group')
  assert.equal(settingsWith([3, ''], [3, '']), '3 worker, 500 group, 60000 group')
  assert.equal(settingsWith([3, ''], [0, ''], [8, '']), '5 group, 3 worker, 8 worker, 500 group, 60000 group')
})

test('a fixed back-off does not grow, and plain milliseconds grow to the configured maximum', () => {
  assert.equal(settingsWith([0, 'fixed:70']), '5 group, 70 worker, 70 worker')
  assert.equal(settingsWith([0, '70']), '5 group, 70 worker, 60000 worker')
})
