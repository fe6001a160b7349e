// Decides when a cluster link is complete, so that the destination has replaced the source. A complete link changes
// nothing, whatever happens in the source, and stays complete when its command is restarted (decision 0057).

import { LinkPhase } from '#foundation/base/features/topic-link.ts'
import type { LinkStates } from './link-state.ts'
import type { LinkOptions } from './link-types.ts'

export const LINK_COMPLETE_ADVICE =
  'every topic of this link is promoted, so it copies nothing more; to link further topics, choose them with --topic'

type Choice = Pick<LinkOptions, 'includesTopic' | 'selection'>

export class LinkCompletionDetector {
  readonly #choice: Choice
  #isComplete = false
  /**
   * True if this link selects different topics than earlier links did. Topics that those links promoted then do not
   * make this link complete.
   */
  #isNewChoice: boolean | undefined

  constructor(choice: Choice) {
    this.#choice = choice
  }

  get isComplete(): boolean {
    return this.#isComplete
  }

  /** Updates the state from the destination's link metadata. Returns whether the link is complete. */
  note({ topics, reports }: LinkStates, sourceClusterId: string): boolean {
    const { includesTopic, selection = '' } = this.#choice
    const own = topics.filter((link) => link.sourceClusterId === sourceClusterId && includesTopic(link.name))
    const earlier = reports.filter((report) => report.sourceClusterId === sourceClusterId)
    this.#isNewChoice ??=
      own.length > 0 && earlier.length > 0 && earlier.every((report) => report.selection !== selection)
    if (own.some(({ phase }) => phase === LinkPhase.linked)) this.#isNewChoice = false
    else if (own.length > 0 && !this.#isNewChoice) this.#isComplete = true
    return this.#isComplete
  }
}
