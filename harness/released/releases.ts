// The released versions. The current build must read all data that they wrote, and run in one cluster with the last of them.

export interface Release {
  readonly version: string
  /** The release's full commit hash. An abbreviated hash could become ambiguous. */
  readonly commit: string
  /** The highest feature level that this release supports. */
  readonly level: number
}

/** Oldest first. */
export const RELEASES = [
  { version: '0.1.0', commit: '4b2af657a03c1c1bde7b5dbd75496a680856fe7e', level: 1 },
  { version: '0.2.0', commit: 'b1054b03a9591717d5dc61a7010be795122ffb32', level: 6 },
  { version: '0.3.0-rc.1', commit: '59adcd4d8a2b890d5ddde2e37fa14f2cc8e43d09', level: 14 },
  { version: '0.3.0', commit: '4b9fd7338337a61f87e5ec305d145569b5c0f994', level: 16 },
  { version: '0.4.0', commit: 'b2e79446b6f3ca0c8e6578634c95f1fea023ca79', level: 21 },
  { version: '0.5.0', commit: '4d996f2d26a2ec67ecd9e8e18b25f1546f2d380d', level: 22 },
  { version: '0.6.0', commit: 'dd59f963a3a56a4f75d2125f0af371d677f77531', level: 26 },
  { version: '0.7.0', commit: '8ae68d20a734ad9a572e83b6f389dbfd4faba076', level: 30 },
  { version: '0.8.0', commit: 'a27ee4ce41f54f33b59261f25cafd7f35f627163', level: 36 },
] as const satisfies readonly Release[]

/** The release that upgrades are tested from, and that the next release's checks count from. */
export const LAST_RELEASE: Release = RELEASES.at(-1)!

export const releaseOf = (version: (typeof RELEASES)[number]['version']): Release =>
  RELEASES.find((release) => release.version === version)!
