// The configs of scrubbing, which verifies a node's stored data in the background.

import { longConfig } from '../definition.ts'

export const scrubConfigs = {
  'chronik.scrub.interval.ms': longConfig({
    default: 14 * 24 * 3_600_000,
    min: -1,
    dynamic: 'cluster-wide',
    refuse: (value) =>
      value === -1 || value >= 1000 ? undefined : 'give at least 1000, or -1 to turn scheduled scrubs off',
    documentation:
      'Each node scrubs all of its data at least once in this time. With -1, only `chronik cluster scrub` starts a ' +
      'scrub.',
  }),
  'chronik.scrub.max.bytes.per.second': longConfig({
    default: 32 * 1024 * 1024,
    min: 64 * 1024,
    dynamic: 'cluster-wide',
    documentation:
      'The maximum rate at which a node reads its disk for a scrub. A scheduled scrub reads only as fast as it must; ' +
      '`chronik cluster scrub` reads at this rate.',
  }),
}
