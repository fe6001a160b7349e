// The broker configs with which `__transaction_state` and `__share_group_state` are created.

import { intConfig } from '../definition.ts'

const partitions = (topic: string) =>
  intConfig({
    default: 50,
    min: 1,
    importance: 'high',
    documentation: `The number of partitions of ${topic}. It applies when the topic is created.`,
  })

const replicationFactor = (topic: string) =>
  intConfig({
    default: -1,
    min: -1,
    importance: 'high',
    documentation: `The replication factor of ${topic}. It works like offsets.topic.replication.factor.`,
    refuse: (value) =>
      value === 0 ? 'give a positive replication factor, or -1 to derive it from the cluster size' : undefined,
  })

const segmentBytes = (topic: string) =>
  intConfig({
    default: 100 * 1024 * 1024,
    min: 4096,
    documentation: `The segment size of ${topic}. It applies when the topic is created.`,
  })

export const internalTopicConfigs = {
  'transaction.state.log.num.partitions': partitions('__transaction_state'),
  'transaction.state.log.replication.factor': replicationFactor('__transaction_state'),
  'transaction.state.log.segment.bytes': segmentBytes('__transaction_state'),
  'share.coordinator.state.topic.num.partitions': partitions('__share_group_state'),
  'share.coordinator.state.topic.replication.factor': replicationFactor('__share_group_state'),
  'share.coordinator.state.topic.segment.bytes': segmentBytes('__share_group_state'),
}
