// The inputs of the model checker: the bounds for the correct ("sound") rules, and the variants that each break one rule. Each
// variant has bounds within which TLC must find a violation, and may script its first steps to shorten the search.

/** A step of Replication.tla: its action and arguments. */
export type Step = readonly [action: string, ...args: (string | number)[]]

export interface Bounds {
  readonly voters: 3 | 5
  readonly epochs: number
  /** The maximum number of records in a log. */
  readonly records: number
  /** The maximum number of unsynced journal records per node. */
  readonly unsynced: number
  readonly damages: number
  /** Whether each damage is a rollback to an earlier term and log. */
  readonly rollbacks?: boolean
  /** Whether a follower's writes are synced in a separate step. */
  readonly slowFollowers: boolean
  /** Whether replicas are reset when the leader has compacted tombstones away. */
  readonly compacted?: boolean
}

export interface Variant {
  readonly name: string
  readonly law: string
  /** Describes the faulty behaviour that replaces the rule. */
  readonly breaks: string
  readonly bounds: Bounds
  /** The search begins after these steps. */
  readonly script: readonly Step[]
}

const small: Bounds = { voters: 3, epochs: 2, records: 1, unsynced: 2, damages: 0, slowFollowers: false }

/** Bounds within which the sound rules are checked. */
export interface SearchScope {
  readonly bounds: Bounds
  /** If set, TLC samples this many random behaviours of up to `randomDepthMax` steps, with a fixed seed, instead of searching all. */
  readonly random?: number
  /** See `SoundCheck`. */
  readonly isCheap?: boolean
}

export const randomDepthMax = 50

/** The bounds that every run checks. */
export const defaultSearchScopes: readonly SearchScope[] = [
  { bounds: { ...small, epochs: 3 } },
  { bounds: { ...small, slowFollowers: true } },
  { bounds: { ...small, unsynced: 1, damages: 1 } },
  { bounds: { ...small, records: 0, unsynced: 1, damages: 1, rollbacks: true } },
  { bounds: { ...small, unsynced: 1, compacted: true }, isCheap: true },
  { bounds: { ...small, slowFollowers: true, unsynced: 1, compacted: true } },
  { bounds: { ...small, voters: 5, epochs: 3, records: 2, damages: 2 }, random: 500 },
]

/** The larger bounds that are checked only with `--large`. */
export const largeSearchScopes: readonly SearchScope[] = [
  { bounds: { ...small, epochs: 4, unsynced: 1 } },
  { bounds: { ...small, epochs: 3, records: 2 } },
  { bounds: { ...small, epochs: 3, slowFollowers: true } },
  { bounds: { ...small, epochs: 3, unsynced: 1, damages: 1 } },
  { bounds: { ...small, epochs: 3, unsynced: 1, compacted: true } },
  { bounds: { ...small, unsynced: 1, damages: 1, compacted: true } },
  { bounds: { ...small, unsynced: 1, damages: 1, rollbacks: true } },
  { bounds: { ...small, voters: 5, unsynced: 1 } },
  { bounds: { ...small, voters: 5, epochs: 4, records: 2, damages: 3 }, random: 100_000 },
]

/** A script with three successive leaders, each elected with b's vote: a (which alone stores a record), then c, then a again. */
const threeLeaders: readonly Step[] = [
  ['Vote', 'b', 'a', 1],
  ['Produce', 'a'],
  ['Vote', 'b', 'c', 2],
  ['Vote', 'b', 'a', 3],
]

export const variants: readonly Variant[] = [
  { name: 'vote-not-persisted', law: 'R2', breaks: 'a vote is sent before it is durable', bounds: small, script: [] },
  {
    name: 'leader-counts-unsynced',
    law: 'R2',
    breaks: 'a leader counts itself towards the majority before its fsync',
    bounds: small,
    script: [],
  },
  {
    name: 'follower-acks-unsynced',
    law: 'R2',
    breaks: 'a follower acknowledges before its fsync',
    bounds: { ...small, slowFollowers: true },
    script: [],
  },
  {
    name: 'votes-by-offset',
    law: 'R1',
    breaks: 'voters compare only the offset, not the position (epoch and offset)',
    bounds: { ...small, epochs: 3, records: 2, unsynced: 1 },
    script: [],
  },
  {
    name: 'epoch-start-not-durable',
    law: 'R2',
    breaks:
      'a replica acknowledges once the records are durable, without waiting for the entry that starts the epoch to be durable',
    bounds: { ...small, epochs: 4, slowFollowers: true },
    script: threeLeaders,
  },
  {
    name: 'commit-older-epoch',
    law: 'R2',
    breaks:
      "a leader commits a position that a majority holds, before a majority has acknowledged the leader's own epoch",
    bounds: { ...small, epochs: 4 },
    script: threeLeaders,
  },
  {
    name: 'acks-of-any-epoch',
    law: 'R2',
    breaks: 'a leader counts acknowledgements that were given in other epochs',
    bounds: { ...small, voters: 5, epochs: 4 },
    script: [
      ['Vote', 'b', 'a', 1],
      ['Vote', 'c', 'a', 1],
      ['Sync', 'a'],
      ['Produce', 'a'],
      ['Sync', 'a'],
      ['Vote', 'c', 'e', 2],
      ['Vote', 'd', 'e', 2],
      ['Receive', 'b', 1, 2],
      ['Vote', 'c', 'b', 3],
      ['Vote', 'd', 'b', 3],
    ],
  },
  {
    name: 'durable-votes-late-acks',
    law: 'R2',
    breaks:
      'voters compare candidates with their durable log end only, and still send pending acknowledgements after their term has changed',
    bounds: { ...small, slowFollowers: true },
    script: [],
  },
  {
    name: 'truncate-to-message-end',
    law: 'R1',
    breaks: "a follower's log is truncated at the end of an append message, even without a conflict",
    bounds: small,
    script: [],
  },
  {
    name: 'truncate-by-offset',
    law: 'R1',
    breaks: 'a follower truncates by offset before it appends, which also removes the epoch starts at that offset',
    bounds: small,
    script: [],
  },
  {
    name: 'drop-empty-epochs',
    law: 'R1',
    breaks: 'crash recovery forgets the epochs in which no records were written',
    bounds: { ...small, epochs: 4 },
    script: threeLeaders,
  },
  {
    name: 'commit-from-log-end',
    law: 'R9',
    breaks: "a follower's commit position is min(leader's commit, own log end), regardless of its last epoch",
    bounds: { ...small, epochs: 3, unsynced: 1 },
    script: [],
  },
  {
    name: 'suspect-votes',
    law: 'R5',
    breaks: 'a damaged replica truncates its log and keeps voting',
    bounds: { ...small, damages: 1 },
    script: [],
  },
  {
    name: 'acks-survive-damage',
    law: 'R5',
    breaks: 'a leader still counts the acknowledgements that a replica sent before its data was damaged',
    bounds: { ...small, damages: 1 },
    script: [
      ['Vote', 'b', 'a', 1],
      ['Sync', 'a'],
      ['Receive', 'c', 1, 1],
      ['Commit', 'a', 1],
      ['Produce', 'a'],
      ['Receive', 'b', 1, 2],
      ['Damage', 'b', 0],
    ],
  },
  {
    name: 'heal-by-acknowledging-again',
    law: 'R5',
    breaks: 'a damaged replica counts as recovered after any new acknowledgement in the same epoch',
    bounds: { ...small, damages: 1 },
    script: [
      ['Vote', 'b', 'a', 1],
      ['Sync', 'a'],
      ['Produce', 'a'],
      ['Sync', 'a'],
      ['Receive', 'c', 1, 1],
      ['Receive', 'b', 1, 2],
      ['Damage', 'b', 0],
    ],
  },
  {
    name: 'heal-with-a-majority',
    law: 'R5',
    breaks: 'a damaged replica counts as recovered once a majority has reported its term, instead of every other voter',
    bounds: { ...small, voters: 5, damages: 1 },
    script: [
      ['Vote', 'b', 'a', 1],
      ['Vote', 'c', 'a', 1],
      ['Sync', 'a'],
      ['Receive', 'b', 1, 1],
      ['Receive', 'c', 1, 1],
      ['Receive', 'd', 1, 1],
      ['Receive', 'e', 1, 1],
      ['Commit', 'a', 1],
      ['Vote', 'd', 'e', 2],
      ['Damage', 'd', 0],
      ['Receive', 'd', 1, 1],
      ['Meet', 'a', 'd'],
      ['Answer', 'a', 'd', 'b'],
      ['Answer', 'a', 'd', 'c'],
      ['Heal', 'a', 'd', 1],
      ['Sync', 'd'],
      ['Produce', 'a'],
      ['Sync', 'a'],
    ],
  },
  {
    name: 'grant-names-no-candidacy',
    law: 'R5',
    breaks: 'a candidate counts a vote that it had requested before its data was damaged',
    bounds: { ...small, damages: 1 },
    script: [
      ['Vote', 'b', 'a', 1],
      ['Sync', 'a'],
      ['Receive', 'c', 1, 1],
      ['Commit', 'a', 1],
      ['Produce', 'a'],
      ['Sync', 'a'],
      ['Receive', 'b', 1, 2],
      ['Campaign', 'b', 2],
      ['Damage', 'b', 0],
      ['Receive', 'b', 1, 1],
      ['Meet', 'a', 'b'],
      ['Answer', 'a', 'b', 'c'],
      ['Heal', 'a', 'b', 1],
      ['Sync', 'b'],
    ],
  },
  {
    name: 'begin-anew-in-any-case',
    law: 'R10',
    breaks: 'a replica discards its log when the leader asks, even if it has not missed any compacted tombstones',
    bounds: { ...small, compacted: true },
    script: [],
  },
  {
    name: 'rolled-back-votes',
    law: 'R16',
    breaks: 'a replica that returns with an older term, vote and log is not a suspect',
    bounds: { ...small, damages: 1, rollbacks: true },
    script: [],
  },
]
