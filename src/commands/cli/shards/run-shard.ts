// The process of one shard, which the supervisor starts as `chronik start --as-shard INDEX`.

import { usageError } from '#foundation/base/failure.ts'
import { tuneWhenHeapIsLarge } from '#foundation/env/node/host/garbage-collector.ts'
import { linkToParent } from '#foundation/env/node/processes/linked-process.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { scheduleV8Tuning } from '../start/real-start-context.ts'
import type { Signals } from '../start/stopping.ts'
import type { MessageFromShard, MessageToShard } from './messages.ts'
import { ShardNode } from './shard-node.ts'

export function runShard(signals: Signals): void {
  const link = linkToParent<MessageFromShard, MessageToShard>()
  if (link === undefined) throw usageError('--as-shard is internal; use --shards')
  let shard: ShardNode | undefined
  signals.on(() => shard?.onSignal())
  link.onMessage((message) => {
    if (message.kind !== 'start') return shard?.receive(message)
    const env = nodeEnv({ log: message.spec.options.log })
    shard = new ShardNode(message.spec, env, link)
    const stopWatchingHeap = tuneWhenHeapIsLarge()
    void shard.start().then((node) => node && scheduleV8Tuning(env, node.metrics, stopWatchingHeap))
  })
}
