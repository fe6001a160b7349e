// The released versions. The current build must run in a mixed cluster with each of them, and read all data that they wrote.

import { FeatureLevel } from '#foundation/base/format-level.ts'

export interface Release {
  readonly version: string
  /** The release's full commit hash. An abbreviated hash could become ambiguous. */
  readonly commit: string
  /** The highest feature level that this release supports. */
  readonly level: number
  /** Replacements in the sources that `releasedSources` returns. The file is relative to `src`. */
  readonly edits?: readonly (readonly [file: string, text: string, replacement: string])[]
}

export const FIRST_RELEASE = {
  version: '0.1.0',
  commit: '4b2af657a03c1c1bde7b5dbd75496a680856fe7e',
  level: FeatureLevel.FIRST,
} as const satisfies Release

export const RELEASE_0_2 = {
  version: '0.2.0',
  commit: 'b1054b03a9591717d5dc61a7010be795122ffb32',
  level: FeatureLevel.TIERS,
} as const satisfies Release

/** This build reports version 0.2.0, which differs from `version` below. */
export const RELEASE_0_3_RC = {
  version: '0.3.0-rc.1',
  commit: '59adcd4d8a2b890d5ddde2e37fa14f2cc8e43d09',
  level: FeatureLevel.LINK,
} as const satisfies Release

export const RELEASE_0_3 = {
  version: '0.3.0',
  commit: '4b9fd7338337a61f87e5ec305d145569b5c0f994',
  level: FeatureLevel.ICEBERG,
} as const satisfies Release

export const RELEASE_0_4 = {
  version: '0.4.0',
  commit: 'b2e79446b6f3ca0c8e6578634c95f1fea023ca79',
  level: FeatureLevel.SCHEDULES,
} as const satisfies Release

export const RELEASE_0_5 = {
  version: '0.5.0',
  commit: '4d996f2d26a2ec67ecd9e8e18b25f1546f2d380d',
  level: FeatureLevel.GLOBAL_ID_RESERVATIONS,
} as const satisfies Release

export const RELEASE_0_6 = {
  version: '0.6.0',
  commit: 'dd59f963a3a56a4f75d2125f0af371d677f77531',
  level: FeatureLevel.FAILURE_HISTORY,
} as const satisfies Release

export const RELEASE_0_7 = {
  version: '0.7.0',
  commit: '8ae68d20a734ad9a572e83b6f389dbfd4faba076',
  level: FeatureLevel.STREAMS_GROUPS,
} as const satisfies Release

export const RELEASE_0_8 = {
  version: '0.8.0',
  commit: 'a27ee4ce41f54f33b59261f25cafd7f35f627163',
  level: FeatureLevel.QUIET_PEERS,
} as const satisfies Release

/** Oldest first. */
export const RELEASES = [
  FIRST_RELEASE,
  RELEASE_0_2,
  RELEASE_0_3_RC,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
  RELEASE_0_7,
  RELEASE_0_8,
] as const

/** The release that upgrades are tested from, and that the next release's checks count from. */
export const LAST_RELEASE: Release = RELEASES.at(-1)!

export type ReleasedVersion = (typeof RELEASES)[number]['version']

export function findRelease(version: string): (typeof RELEASES)[number] | undefined {
  return RELEASES.find((release) => release.version === version)
}
