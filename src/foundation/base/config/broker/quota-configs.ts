// The quota window configs, which bound bursts and use Kafka's names (QuotaConfig), and the limits on the number of
// quotas and ACLs.

import { intConfig } from '../definition.ts'

const window = (documentation: string, count: number) =>
  intConfig({ default: count, min: 1, importance: 'low', documentation })

export const quotaConfigs = {
  'quota.window.num': window(
    'The number of quota windows. An idle client may use the quota of all but one of them in one burst.',
    11,
  ),
  'quota.window.size.seconds': window('The length of a quota window.', 1),
  'controller.quota.window.num': window(
    'The number of windows for `controller_mutation_rate`. An idle client may use the quota of all of them in one ' +
      'burst.',
    11,
  ),
  'controller.quota.window.size.seconds': window('The length of a quota window.', 1),
  'max.connection.creation.rate': intConfig({
    default: 2 ** 31 - 1,
    min: 0,
    dynamic: 'cluster-wide',
    documentation: 'The maximum number of new connections that the node accepts per second. Further ones are delayed.',
  }),
  'chronik.acls.max': intConfig({
    default: 100_000,
    min: 1,
    documentation: 'The maximum number of ACLs in the cluster.',
  }),
  'chronik.quotas.max': intConfig({
    default: 100_000,
    min: 1,
    documentation: 'The maximum number of quota entities (users, client ids and IP addresses) in the cluster.',
  }),
}
