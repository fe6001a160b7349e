// The last line of a terminal, which progress overwrites and other output replaces.

interface Terminal {
  readonly columns?: number
  write(text: string): unknown
}

export class StatusLine {
  readonly #terminal: Terminal
  #isShown = false

  constructor(terminal: Terminal) {
    this.#terminal = terminal
  }

  /** Cuts the text to the terminal's width, because a wrapped line could not be overwritten. */
  show(text: string): void {
    if (text === '' && !this.#isShown) return
    this.#terminal.write(`\r\u001b[K${text.slice(0, (this.#terminal.columns || Infinity) - 1)}`)
    this.#isShown = text !== ''
  }

  erase(): void {
    this.show('')
  }
}
