// The broker config that decides which replica serves a consumer (KIP-392).

import { stringConfig } from '../definition.ts'

export const RACK_AWARE_SELECTOR = 'org.apache.kafka.common.replica.RackAwareReplicaSelector'

export const replicaSelectorConfigs = {
  'replica.selector.class': stringConfig({
    default: RACK_AWARE_SELECTOR,
    refuse: (value) =>
      value === '' || value === RACK_AWARE_SELECTOR
        ? undefined
        : `Chronik loads no Java classes; use ${RACK_AWARE_SELECTOR}, or an empty value to fetch from leaders only`,
    documentation:
      'With the default, a consumer with `client.rack` fetches from an in-sync replica in that rack. With an empty ' +
      "value, Kafka's default, it fetches from leaders only. Use the same value on all nodes.",
  }),
}
