// Intervals that are longer than a timer can be.

import { test } from 'node:test'
import { Chronik } from '../../../src/server/chronik.ts'

test('a node starts with an interval of a month between looks at its leaderships', async () => {
  const node = await Chronik.start({
    listeners: [{ name: 'PLAINTEXT', host: '127.0.0.1', port: 0 }],
    config: { 'leader.imbalance.check.interval.seconds': String(30 * 24 * 3600) },
  })
  await node.stop()
})
