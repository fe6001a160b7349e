// Finds out whether moving a congested node's leaderships would help. Idle network links look healthy, so if all links
// are too narrow, the health monitor would blame whichever node leads. To prevent that, the congested node reports its
// send rate, and its peers measure the links between them with a short burst. Until their results arrive, the
// congestion counts as that node's own fault.

import { upperMedian } from './symptoms.ts'
import type { HealthReport } from './health-rpc.ts'
import type { PeerLink } from './peer-link.ts'

/** A link that carries this much is not narrow, unless a peer's link has recently carried several times as much. */
export const WIDE_BYTES_PER_SECOND = 8 << 20
/** A link that carries less than this is not slow because of its load. */
const LOADED_BYTES_PER_SECOND = 16 << 10
/** A burst has as many bytes as the congested node sends in this time. */
const BURST_SECONDS = 0.5
const TEST_INTERVAL_MS = 20_000
const RESULT_AGE_MS_MAX = 45_000
/** The peers are better off only if their links carry this many times as much. */
const WIDER_FACTOR = 1.5

type TestedLink = Pick<PeerLink, 'bytesPerSecond' | 'testBandwidth'> & {
  readonly report: Pick<HealthReport, 'congestedBytesPerSecond'> | undefined
}

export interface CongestionObservation {
  /** Whether this node's own links have a backlog or a high latency, however briefly. */
  readonly isSlow: boolean
  readonly links: readonly TestedLink[]
  readonly nowMs: number
}

export class LinkCapacity {
  /** The highest rate on one link since the links became slow. */
  #carriedBytesPerSecond = 0
  #testedMs = -Infinity
  #tested: number | undefined

  /** See `HealthReport`. */
  get report(): Pick<HealthReport, 'congestedBytesPerSecond' | 'testedBytesPerSecond'> {
    const rate = Math.round(this.#carriedBytesPerSecond)
    const isCongested = rate >= LOADED_BYTES_PER_SECOND && rate < WIDE_BYTES_PER_SECOND
    return { congestedBytesPerSecond: isCongested ? rate : undefined, testedBytesPerSecond: this.#tested }
  }

  /** Must be called once per check. Resolves when the test that it has started, if any, is over. */
  async check({ isSlow, links, nowMs }: CongestionObservation): Promise<void> {
    const rates = links.map(({ bytesPerSecond }) => bytesPerSecond)
    this.#carriedBytesPerSecond = isSlow ? Math.max(this.#carriedBytesPerSecond, ...rates) : 0
    if (nowMs - this.#testedMs > RESULT_AGE_MS_MAX) this.#tested = undefined
    const wanted = Math.max(0, ...links.map(({ report }) => report?.congestedBytesPerSecond ?? 0))
    const others = links.filter(({ report }) => report?.congestedBytesPerSecond === undefined)
    if (wanted === 0 || others.length === 0 || nowMs - this.#testedMs < TEST_INTERVAL_MS) return
    this.#testedMs = nowMs
    const bytes = Math.ceil(BURST_SECONDS * Math.min(wanted, WIDE_BYTES_PER_SECOND))
    // Two links suffice, because at most one of them leads to a second sick node in a cluster of five.
    const results = await Promise.all(others.slice(0, 2).map((link) => link.testBandwidth(bytes)))
    const known = results.filter((result) => result !== undefined)
    this.#tested = known.length === 0 ? undefined : Math.round(Math.max(...known))
  }

  /** True if the peers' links are known to be about as narrow as this node's. */
  isShared(peers: readonly Pick<HealthReport, 'testedBytesPerSecond'>[]): boolean {
    const own = this.report.congestedBytesPerSecond
    const typical = upperMedian(peers.flatMap(({ testedBytesPerSecond }) => testedBytesPerSecond ?? []))
    return own !== undefined && typical !== undefined && typical < WIDER_FACTOR * own
  }
}
