// The last rebalances that a group's members have caused by leaving, timing out or rejoining. First joins are left out:
// a member can only join again after it has left. The log exists only in the coordinator's memory.

export interface RebalanceEvent {
  /** On the monotonic clock. */
  readonly atMs: number
  readonly memberId: string
  readonly clientId: string
  readonly reason: string
}

/** Kubernetes waits up to five minutes before it restarts a container. */
export const RESTART_BACKOFF_MS_MAX = 360_000

const EVENTS_MAX = 5
const TOPICS_MAX = 8
/** Events that are closer together belong to one rebalance. */
const SAME_REBALANCE_MS = 2_000
const TEXT_CHARS_MAX = 120

/** Copies the text, because a slice would keep the whole string in memory. */
export const shortenClientText = (text: string): string =>
  text.length <= TEXT_CHARS_MAX ? text : Buffer.from(text.slice(0, TEXT_CHARS_MAX)).toString()

export class RebalanceLog {
  /** Oldest first. */
  events: readonly RebalanceEvent[] = []
  /** True if the coordinator has loaded the group from the log, and so has not seen its past. */
  isInherited = false
  /** Some of the topics that the members subscribed to, if several members have left. */
  topics: readonly string[] = []

  noteTopics(topics: Iterable<string>): void {
    const some = [...topics].slice(0, TOPICS_MAX)
    if (some.length > 0) this.topics = some
  }

  /** Whether members have left repeatedly, the last one after `sinceMs`. */
  hasRepeatedSince(sinceMs: number): boolean {
    return this.topics.length > 0 && (this.events.at(-1)?.atMs ?? -Infinity) > sinceMs
  }

  add(
    atMs: number,
    member: Pick<RebalanceEvent, 'memberId' | 'clientId'>,
    reason: string,
    topics: Iterable<string>,
  ): void {
    if (atMs - (this.events.at(-1)?.atMs ?? -Infinity) < SAME_REBALANCE_MS) return
    if (this.events.length > 0) this.noteTopics(topics)
    const [memberId, clientId] = [shortenClientText(member.memberId), shortenClientText(member.clientId)]
    this.events = [
      ...this.events.slice(1 - EVENTS_MAX),
      { atMs, memberId, clientId, reason: shortenClientText(reason) },
    ]
  }
}

/** Only some clients say why they leave (KIP-800). */
export const leaveReasonOf = (stated?: string | null): string =>
  stated ? `it left: ${stated}` : 'it left, because it was closed or exceeded max.poll.interval.ms'
