// The seed of a run of `npm run verify`. It is the first seed of every search, and chooses the command of each slot.

import { hash } from 'node:crypto'

/** Derived seeds begin above those of CI and of the planted bugs, and leave room for a range of seeds below 2^31. */
const SEED_MIN = 1_000_000
const SEED_COUNT = 1_000_000_000

/** The seed of the version that follows this release. It does not depend on that version's number, which is set late. */
export const seedAfterRelease = (version: string): number =>
  SEED_MIN + (hash('sha256', version, 'buffer').readUInt32BE() % SEED_COUNT)

const DAY_MS = 86_400_000
/** A prime above the gate's longest range of seeds: no two days share a seed, and N days in a row take each of a slot's N choices. */
const SEEDS_PER_DAY = 10_007

/** The seed of the UTC day that contains the time. */
export const seedOfDay = (timeMs: number): number =>
  SEED_MIN + ((Math.floor(timeMs / DAY_MS) * SEEDS_PER_DAY) % SEED_COUNT)
