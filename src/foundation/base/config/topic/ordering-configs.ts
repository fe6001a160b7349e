// The topic config that makes share groups deliver each key's records in order (decision 0221).

import { enumConfig } from '../definition.ts'

export const SHARE_ORDERING_CONFIG = 'chronik.share.ordering'

export const orderingTopicConfigs = {
  'chronik.share.ordering': enumConfig({
    default: 'none',
    values: ['none', 'key'],
    documentation:
      'With `key`, a share group gets a record only after it has finished every earlier one with that key in the ' +
      'partition.',
  }),
}

export const isOrderedByKey = (overrides: ReadonlyMap<string, string | null>): boolean =>
  overrides.get(SHARE_ORDERING_CONFIG)?.trim().toLowerCase() === 'key'
