// The configs that limit how fast partitions move: Kafka's replication throttles (KIP-73), and the number of concurrent
// moves.

import { type ConfigDefinition, intConfig, listConfig, LONG_MAX, longConfig } from '../definition.ts'

type Side = 'leader' | 'follower'

const throttledRate = (side: Side, does: string): ConfigDefinition<number> =>
  longConfig({
    default: LONG_MAX,
    min: 1,
    dynamic: 'cluster-wide',
    documentation:
      `The maximum rate, in bytes per second, at which this node ${does} replicas that are catching up. It applies to the ` +
      `replicas in the topic config ${side}.replication.throttled.replicas.`,
  })

export const reassignmentConfigs = {
  'leader.replication.throttled.rate': throttledRate('leader', 'sends records to'),
  'follower.replication.throttled.rate': throttledRate('follower', 'receives records for'),
  'chronik.reassignment.max.bytes.per.second': longConfig({
    default: LONG_MAX,
    min: 1,
    dynamic: 'cluster-wide',
    documentation:
      "The maximum rate at which a node copies records for new replicas. Unlike Kafka's throttles, it applies to " +
      'every topic.',
  }),
  'chronik.reassignment.partitions.per.node.max': intConfig({
    default: 4,
    min: 1,
    max: 1000,
    dynamic: 'cluster-wide',
    documentation: 'The maximum number of partitions that move to or from one node at a time.',
  }),
}

export const throttledReplicasConfig = (side: Side): ConfigDefinition<readonly string[]> =>
  listConfig({
    default: [],
    documentation:
      `The replicas to which ${side}.replication.throttled.rate applies on the ${side}'s side, as partition:node ` +
      'pairs, or * for all.',
    refuse: (items) =>
      items.join() === '*' || items.every((item) => /^(\d+:\d+)?$/.test(item))
        ? undefined
        : 'give a list of partition:node pairs such as 0:1,1:2, or * for all replicas',
  })
