// The plan of one fuzzer seed: which faults it has, and sizes so small that everything happens within a few hundred operations.

import type { Prng } from '#foundation/env/sim/prng.ts'
import type { StoreOptions } from '#log/storage/options.ts'
import type { LogConfig } from '#log/storage/store.ts'

/** Each seed enables each of these features with a probability of 75%. */
const DRAWN = [
  'large',
  'truncate',
  'drop',
  'log-start',
  'install',
  'rewrite',
  'hard-state',
  'snapshots',
  'reads',
  'power',
  'recovery-crash',
  'full-disk',
  'sync-error',
  'restart-after-sync-error',
  'stall',
  'close',
  'damage',
] as const
/** Features enabled in every second seed. They use no random draw, so they do not change the other seeds' behaviour. */
const ADDED = ['release'] as const
/** The feature that covers voter changes and replica deletion. It is enabled in every third seed, without a random draw. */
const MEMBERSHIP = 'membership'
/** Parts of the fuzz that a reproduction can leave out, to see whether they matter. */
export const FEATURES = [...DRAWN, ...ADDED, MEMBERSHIP] as const
export type Feature = (typeof FEATURES)[number]

export const CRASHES = ['kill', 'cut', 'kill, then cut'] as const

/** A crash at a specific disk step, which replaces the seed's random crashes. */
export interface CrashPoint {
  /** The index of the process lifetime, from 0. */
  readonly life: number
  /** The disk step within that lifetime, counted from the process start so that it includes recovery. */
  readonly step: number
  readonly how: (typeof CRASHES)[number]
}

export interface FuzzOptions {
  readonly seed: number
  readonly crashAt?: CrashPoint | undefined
  /** The number of process lifetimes. */
  readonly rounds?: number | undefined
  /** The maximum number of operations per lifetime. */
  readonly operations?: number | undefined
  readonly without?: readonly Feature[] | undefined
}

export interface Plan {
  readonly rounds: number
  readonly operations: number
  readonly features: ReadonlySet<Feature>
  readonly logs: number
  /** The factor on the time of an fsync. With slow ones, large appends enter the journal too (decision 0229). */
  readonly syncSlowness: number
  readonly store: Partial<StoreOptions>
  readonly valueBytesSmall: number
  readonly valueBytesLarge: number
}

export function makePlan(chance: Prng, options: FuzzOptions): Plan {
  // Each seed has its own subset of the faults, sometimes none.
  const chosen: Feature[] = DRAWN.filter(() => chance.chance(0.75))
  if (options.seed % 2 === 0) chosen.push(...ADDED)
  if (options.seed % 3 === 1) chosen.push(MEMBERSHIP)
  const rounds = chance.between(3, 8)
  const operations = chance.pick([10, 30, 60, 120])
  const journalFileBytes = chance.pick([8, 16, 32]) * 1024
  const plan = {
    logs: chance.pick([1, 1, 2, 3, 5]),
    syncSlowness: options.seed % 11 < 3 ? 16 : 1,
    valueBytesSmall: chance.pick([20, 100, 400]),
    valueBytesLarge: chance.pick([1_500, 3_000, 6_000]),
    store: {
      journalFileBytes,
      journalFirstFileBytes: chance.pick([4096, journalFileBytes]),
      // Every fifth seed starts with small files, without a random draw.
      journalSmallFileBytes: options.seed % 5 === 0 ? 4096 : journalFileBytes,
      journalBytesMax: journalFileBytes * chance.pick([4, 6, 12]),
      directBytesMin: chance.pick([300, 1_000, 4_000]),
      groupBytesMax: chance.pick([1_000, 4_000, 16_000]),
      copyForwardBytesMax: chance.pick([0, 300, 2_000]),
      writebackBytes: chance.pick([500, 2_000, 8_000]),
      dirtyBytesMax: chance.pick([4_000, 16_000, 64_000]),
      queuedBytesMax: chance.pick([20_000, 200_000]),
      tailCacheBytes: chance.pick([0, 2_000, 20_000]),
      readAheadBytesMin: 1,
      maxOpenFiles: chance.pick([4, 8, 64]),
      indexEntriesMax: 4 ** (options.seed % 5),
      indexSaveBytes: 200 * 2 ** (options.seed % 7),
      freeBytesMin: 4_096,
      probeMs: chance.pick([5, 20]),
      idleWritebackMs: chance.pick([1, 5, 50]),
      rollDelayMsMin: 3,
    },
  }
  return {
    ...plan,
    rounds: options.rounds ?? rounds,
    operations: options.operations ?? operations,
    features: new Set(chosen.filter((feature) => options.without?.includes(feature) !== true)),
  }
}

export function pickLogConfig(chance: Prng): LogConfig {
  return {
    segmentBytes: chance.pick([600, 2_000, 8_000, 1 << 20]),
    segmentMs: chance.pick([3, 50, 1_000_000]),
    indexIntervalBytes: chance.pick([1, 200, 4_096]),
  }
}
