// What a seed of the link simulation decides in advance.

import type { Prng } from '../../../../src/env/sim/prng.ts'

export const TIMELINE_MS = 10_000

const ENDINGS = ['promote', 'promote', 'failover', 'failover', 'truncate', 'recreate'] as const
const FAULTS = [
  'kill-link',
  'kill-link',
  'freeze-link',
  'second-link',
  'crash-source',
  'crash-destination',
  'isolate-source',
  'isolate-destination',
] as const

export interface LinkConditions {
  readonly ending?: (typeof ENDINGS)[number]
  /** False: the link sees no topic ids and fetches by name, as from an old Kafka. */
  readonly hasTopicIds?: boolean
}

export interface LinkFault {
  readonly index: number
  readonly name: (typeof FAULTS)[number]
  readonly atMs: number
  readonly forMs: number
}

export interface LinkPlan extends Required<LinkConditions> {
  readonly sourceNodes: number
  readonly destinationNodes: number
  readonly bytesPerSecondMax: number | undefined
  readonly faults: readonly LinkFault[]
}

export function planLink(chance: Prng, nodes: number | undefined, given: LinkConditions = {}): LinkPlan {
  const { ending = chance.pick(ENDINGS), hasTopicIds = chance.chance(0.6) } = given
  return {
    ending,
    hasTopicIds,
    // The truncation puts back an old copy of the only disk.
    sourceNodes: ending === 'truncate' ? 1 : (nodes ?? chance.pick([1, 3])),
    destinationNodes: nodes ?? chance.pick([1, 3, 3]),
    bytesPerSecondMax: chance.chance(0.3) ? 8_000 : undefined,
    faults: Array.from({ length: chance.between(3, 10) }, (_, index) => ({
      index,
      name: chance.pick(FAULTS),
      atMs: chance.between(0, TIMELINE_MS),
      forMs: chance.between(50, 2_500),
    })),
  }
}
