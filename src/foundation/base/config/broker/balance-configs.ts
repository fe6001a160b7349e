// Configs for automatic balancing, rack repair and dead node replacement by the controller.
// A drained node is one whose leaderships an operator has moved away, for maintenance.

import { booleanConfig, enumConfig, longConfig } from '../definition.ts'

/** The lower bound keeps the controller from replacing a node that is merely restarting. */
const REPLACE_AFTER_MS_MIN = 10_000

export const balanceConfigs = {
  'chronik.balance.enable': booleanConfig({
    default: false,
    dynamic: 'cluster-wide',
    documentation: 'Whether the controller balances replicas and preferred leaders continuously.',
  }),
  'chronik.balance.interval.ms': longConfig({
    default: 300_000,
    min: 1_000,
    dynamic: 'cluster-wide',
    documentation:
      'With chronik.balance.enable: how long the cluster must be stable, with no reassignment and no node joining, ' +
      'leaving, failing or returning, before the controller checks the balance.',
  }),
  'chronik.rack.repair.enable': booleanConfig({
    default: true,
    dynamic: 'cluster-wide',
    documentation:
      'Whether the controller moves replicas of internal topics, and changes the metadata voters, so that they ' +
      'survive the loss of any rack.',
  }),
  'chronik.survival.priority': enumConfig({
    default: 'current',
    values: ['current', 'rack', 'nodes'],
    documentation:
      'What the metadata log and the internal topics survive if the racks allow only one of two things, as racks ' +
      'a, a, a, b, c do. With rack, any one rack; with nodes, any two nodes; with current, what they survive now. ' +
      'Set it on every node.',
  }),
  'chronik.dead.node.replace.after.ms': longConfig({
    default: -1,
    min: -1,
    dynamic: 'cluster-wide',
    documentation:
      'How long a node may be down before the controller rebuilds its replicas on other nodes; -1 for never. ' +
      'Nothing is replaced while more than one node and more than a fifth of the nodes are down.',
    refuse: (ms) =>
      ms >= 0 && ms < REPLACE_AFTER_MS_MIN
        ? `give at least ${REPLACE_AFTER_MS_MIN}, so that a restart moves nothing, or -1 for never`
        : undefined,
  }),
}
