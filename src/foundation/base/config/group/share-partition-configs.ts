// The broker configs of share partitions and the share coordinator (KIP-932).

import { intConfig } from '../definition.ts'

export const sharePartitionConfigs = {
  'group.share.max.share.sessions': intConfig({
    default: 2000,
    min: 1,
    documentation:
      'The maximum number of share sessions on this node. A share consumer has one session on each node that it ' +
      'fetches from.',
  }),
  'chronik.share.session.partitions.max': intConfig({
    default: 500_000,
    min: 1,
    documentation: 'The maximum number of partitions in all share sessions of this node together.',
  }),
  'chronik.share.sessions.per.principal.max': intConfig({
    default: -1,
    min: -1,
    documentation:
      'The maximum number of share sessions of one principal on this node. With -1, it is three quarters of ' +
      'group.share.max.share.sessions, or all for User:ANONYMOUS.',
  }),
  'chronik.share.session.partitions.per.principal.max': intConfig({
    default: -1,
    min: -1,
    documentation:
      'The maximum number of partitions in the share sessions of one principal on this node. With -1, it is three ' +
      'quarters of chronik.share.session.partitions.max, or all for User:ANONYMOUS.',
  }),
  'chronik.share.partitions.max': intConfig({
    default: 200_000,
    min: 1,
    documentation:
      'The maximum number of share partitions whose state this node coordinates. A partition counts once for each ' +
      'share group that reads it. A small chronik.memory.bytes lowers the default.',
  }),
  'chronik.share.read.cache.bytes': intConfig({
    default: 64 * 1024 * 1024,
    min: 1024 * 1024,
    documentation:
      'The maximum size of the records that this node has read for share groups and not yet delivered. ' +
      'A small chronik.memory.bytes lowers the default.',
  }),
  'share.coordinator.write.timeout.ms': intConfig({
    default: 5000,
    min: 1,
    documentation:
      'How long an acknowledgement waits for its commit in __share_group_state. After the timeout, its outcome is ' +
      'unknown.',
  }),
  'share.coordinator.snapshot.update.records.per.snapshot': intConfig({
    default: 500,
    min: 0,
    max: 500,
    documentation:
      'The number of updates of a share partition that the share coordinator writes between two snapshots.',
  }),
  'share.coordinator.state.topic.prune.interval.ms': intConfig({
    default: 300_000,
    min: 1,
    documentation:
      'How often the share coordinator deletes the records of __share_group_state that snapshots have replaced.',
  }),
  'share.coordinator.cold.partition.snapshot.interval.ms': intConfig({
    default: 300_000,
    min: 1,
    documentation:
      'The age at which the snapshot of an idle share partition is written again, if it prevents the pruning of ' +
      '__share_group_state.',
  }),
}
