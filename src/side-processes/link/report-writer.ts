// Stores the report of what a cluster link could not copy in the destination's metadata, where status commands, the
// console and the nodes' metrics find it. A report has a lease: unless it is renewed within that time, the link process
// counts as gone.

import { assert } from '#foundation/base/assert.ts'
import {
  type LinkProblem,
  LINK_REPORT_LENGTH_MAX,
  linkReportTextLength,
  summarizeLinkProblems,
} from '#foundation/base/features/link-report.ts'
import { LinkAction } from '#foundation/protocol/messages/link.ts'
import { alterLinks } from './link-state.ts'
import type { LinkOptions } from './link-types.ts'

/** An unchanged report is rewritten this many times per lease. */
const REPORTS_PER_LEASE = 3

export class LinkProblemReportWriter {
  readonly #options: LinkOptions
  #last: { readonly text: string; readonly atMs: number } | undefined

  constructor(options: LinkOptions) {
    this.#options = options
  }

  /** A lease of 0 means that the process is exiting. Throws as `alterLinks` does. */
  async write(sourceClusterId: string, all: readonly LinkProblem[], leaseMs: number): Promise<void> {
    // `selection` identifies the set of topics that this link copies.
    const { destination, selection = '' } = this.#options
    const problems = summarizeLinkProblems(all)
    assert(linkReportTextLength(problems) <= LINK_REPORT_LENGTH_MAX, 'a link report exceeds its limit')
    const text = JSON.stringify([leaseMs, problems])
    const atMs = destination.env.clock.monotonicMs()
    const renewMs = leaseMs === 0 ? Infinity : leaseMs / REPORTS_PER_LEASE
    if (this.#last?.text === text && atMs - this.#last.atMs < renewMs) return
    this.#last = undefined
    const report = { selection, problems }
    const change = { action: LinkAction.reportProblems, name: '', sourceClusterId, leaseMs, report }
    const [refusal] = (await alterLinks(destination, [change])).values()
    if (refusal !== undefined) throw refusal
    this.#last = { text, atMs }
  }
}
