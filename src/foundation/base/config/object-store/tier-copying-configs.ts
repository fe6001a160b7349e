// The config that throttles uploads to tiered storage, with Kafka's name (RemoteLogManagerConfig).

import { LONG_MAX, longConfig } from '../definition.ts'

export const tieredUploadConfigs = {
  'remote.log.manager.copy.max.bytes.per.second': longConfig({
    default: LONG_MAX,
    min: 1,
    dynamic: 'cluster-wide',
    documentation: 'The maximum rate at which the node uploads segments to tiered storage.',
  }),
}
