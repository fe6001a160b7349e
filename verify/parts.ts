// The parts of `npm run verify`: every check that takes too long for `npm test`, or needs more than npm. `runner/parts.test.ts` checks
// that the gate's budgets add up to three hours at most, and that no suite, scenario or planted bug is omitted.

import { processParts } from './parts/processes.ts'
import { shippingParts } from './parts/shipping.ts'
import { simulationParts } from './parts/simulations.ts'
import { sourceParts } from './parts/sources.ts'
import type { Part } from './runner/part.ts'

/** `seed` is the first seed of every random search. The samples ignore it. */
export const partsOf = (seed: number): readonly Part[] => [
  ...sourceParts(seed),
  ...simulationParts(seed),
  ...processParts(seed),
  ...shippingParts(),
]
