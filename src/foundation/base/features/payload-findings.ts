// What payload validation has found (decision 0225), and how the command line and the console put it. Each node counts
// the batches that it stored as leader, in memory, so a cluster's findings are the sum over the nodes that respond.

export interface PayloadFinding {
  readonly atMs: number
  readonly partition: number
  readonly offset: number
  /** Names the key or value and the field, never the field's value. Empty for a caller who may not read the topic. */
  readonly message: string
}

export interface TopicFindings {
  readonly topic: string
  /** Stored records by the result of `warn`. The skipped ones were not checked. */
  readonly valid: number
  readonly invalid: number
  readonly skipped: number
  /** The batches that `reject` has refused for good. */
  readonly rejectedBatches: number
  readonly latestInvalid: PayloadFinding | null
  readonly latestSkipped: PayloadFinding | null
  /** Some clients, such as librdkafka, do not pass the reason of a refusal on to the application. */
  readonly latestRejected: Pick<PayloadFinding, 'atMs' | 'message'> | null
}

export interface ClusterTopicFindings extends TopicFindings {
  readonly skippedOnNodes: readonly number[]
}

export interface PayloadReport {
  /** The topics with the latest findings come first. */
  readonly topics: readonly ClusterTopicFindings[]
  /** The nodes that are counted, each since its start. */
  readonly nodes: readonly { readonly nodeId: number; readonly sinceMs: number }[]
  readonly missingNodes: readonly number[]
  /** What the counts lack, and the topics whose subject for plain JSON is unusable. */
  readonly warnings: readonly string[]
}

export const REPORTED_TOPICS_MAX = 1000

/** A topic needs attention for this long after its latest invalid, skipped or rejected record. */
const ATTENTION_MS = 24 * 60 * 60_000

export const noFindings = (topic: string): TopicFindings => ({
  topic,
  valid: 0,
  invalid: 0,
  skipped: 0,
  rejectedBatches: 0,
  latestInvalid: null,
  latestSkipped: null,
  latestRejected: null,
})

export function addFindings(a: TopicFindings, b: TopicFindings): TopicFindings {
  return {
    topic: a.topic,
    valid: a.valid + b.valid,
    invalid: a.invalid + b.invalid,
    skipped: a.skipped + b.skipped,
    rejectedBatches: a.rejectedBatches + b.rejectedBatches,
    latestInvalid: later(a.latestInvalid, b.latestInvalid),
    latestSkipped: later(a.latestSkipped, b.latestSkipped),
    latestRejected:
      (a.latestRejected?.atMs ?? -1) > (b.latestRejected?.atMs ?? -1) ? a.latestRejected : b.latestRejected,
  }
}

function later(a: PayloadFinding | null, b: PayloadFinding | null): PayloadFinding | null {
  if (a === null || b === null) return a ?? b
  return (b.atMs - a.atMs || (a.partition === b.partition ? b.offset - a.offset : 1)) > 0 ? b : a
}

/** For a caller who may not read the topic, because a reason can name the members of a record. */
export const withoutReason = <Found extends TopicFindings>(found: Found): Found => ({
  ...found,
  latestInvalid: found.latestInvalid && { ...found.latestInvalid, message: '' },
  latestRejected: found.latestRejected && { ...found.latestRejected, message: '' },
})

const latestMsOf = ({ latestInvalid, latestSkipped, latestRejected }: TopicFindings): number =>
  Math.max(latestInvalid?.atMs ?? 0, latestSkipped?.atMs ?? 0, latestRejected?.atMs ?? 0)

export const latestFirst = (a: TopicFindings, b: TopicFindings): number =>
  latestMsOf(b) - latestMsOf(a) || (a.topic < b.topic ? -1 : 1)

export const hasRecentFindings = (found: TopicFindings, nowMs: number): boolean =>
  found.invalid + found.skipped + found.rejectedBatches > 0 && nowMs - latestMsOf(found) < ATTENTION_MS

/** A sentence each for the invalid, the skipped and the rejected records, if there are any. They hold producers' text. */
export function findingSentences(found: ClusterTopicFindings, timeText: (atMs: number) => string): string[] {
  const { valid, invalid, skipped, latestInvalid, latestSkipped, skippedOnNodes, rejectedBatches, latestRejected } =
    found
  const when = ({ atMs, message }: Pick<PayloadFinding, 'atMs' | 'message'>): string =>
    `${timeText(atMs)}${message === '' ? '' : `: ${message}`}`
  const place = (at: PayloadFinding): string => `partition ${at.partition}, offset ${at.offset}, ${when(at)}`
  const verb = invalid === 1 ? 'is' : 'are'
  const nodes = `${skippedOnNodes.length === 1 ? 'node' : 'nodes'} ${skippedOnNodes.join(', ')}`
  return [
    ...(latestInvalid === null
      ? []
      : [`${invalid} of ${valid + invalid} checked records ${verb} invalid; the latest is at ${place(latestInvalid)}`]),
    ...(latestSkipped === null
      ? []
      : [
          `${nodes} stored ${skipped} ${skipped === 1 ? 'record' : 'records'} unchecked; the latest batch is at ${place(latestSkipped)}`,
        ]),
    ...(latestRejected === null
      ? []
      : [
          `${rejectedBatches} ${rejectedBatches === 1 ? 'batch was' : 'batches were'} rejected; the latest at ${when(latestRejected)}`,
        ]),
  ]
}

/** Says since when the counts are complete. */
export function countedSinceText({ nodes }: Pick<PayloadReport, 'nodes'>, timeText: (atMs: number) => string): string {
  const [latest] = nodes.toSorted((a, b) => b.sinceMs - a.sinceMs)
  if (latest === undefined) return 'no node is counted'
  return `each node counts from its start; the last to start was node ${latest.nodeId}, ${timeText(latest.sinceMs)}`
}
