// The broker configs of share group membership (KIP-932), of dead-letter topics (KIP-1191) and of group configs.

import { booleanConfig, intConfig, listConfig, rejectNonDefault, stringConfig } from '../definition.ts'
import { groupDefaultConfigs } from './group-default-configs.ts'

export const shareGroupConfigs = {
  ...groupDefaultConfigs,
  'chronik.group.configs.max': intConfig({
    default: 20_000,
    min: 0,
    documentation: 'The maximum number of group ids in the cluster that have group configs.',
  }),
  'group.share.max.size': intConfig({
    default: 200,
    min: 1,
    max: 1_000,
    documentation: 'The maximum number of members in a share group.',
  }),
  'group.share.assignors': listConfig({
    default: ['simple'],
    documentation: 'The assignor of share groups.',
    refuse: rejectNonDefault<readonly string[]>(['simple'], 'Java classes cannot be loaded'),
  }),
  'errors.deadletterqueue.auto.create.topics.enable': booleanConfig({
    default: false,
    dynamic: 'cluster-wide',
    documentation: "Whether a share group's dead-letter topic is created automatically if it does not exist.",
  }),
  'errors.deadletterqueue.topic.name.prefix': stringConfig({
    default: 'dlq.',
    dynamic: 'cluster-wide',
    documentation: 'The prefix that the name of a dead-letter topic must have. It may be empty.',
  }),
}
