// Tells the reader what was done, for some seconds. The text and its timer change in one step: a timer that belonged to a component's
// effect would be ended a frame later, and could take the next text away meanwhile.

import { Cell } from './cell.ts'

const SHOWN_MS = 6000

export class Notice {
  /** It is empty while there is nothing to tell. */
  readonly text = new Cell('')
  #timer: ReturnType<typeof setTimeout> | undefined

  /** Each text gets its whole time, also one that is shown already. */
  say(text: string): void {
    clearTimeout(this.#timer)
    this.text.set(text)
    this.#timer = setTimeout(() => this.text.set(''), SHOWN_MS)
  }
}
