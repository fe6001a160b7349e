// Where the live view is drawn: what it needs of a terminal, and a few lines that are redrawn in place.

export interface Terminal {
  /** False: lines are written one after the other, and nothing is redrawn. */
  readonly redraws: boolean
  readonly colour: boolean
  /** Asked anew for each frame, since windows change. */
  size(): { readonly columns: number; readonly rows: number }
  write(text: string): void
}

const hideCursor = '\x1b[?25l'
const showCursor = '\x1b[?25h'
/** Terminals that know these show a frame only when it is whole; the others ignore them. */
const beginFrame = '\x1b[?2026h'
const endFrame = '\x1b[?2026l'
const eraseRest = '\x1b[K'
const eraseBelow = '\x1b[J'

export class ScreenFrame {
  readonly #terminal: Terminal
  /** As last drawn, without colours. */
  #shown: readonly string[] = []
  #hidden = false

  constructor(terminal: Terminal) {
    this.#terminal = terminal
  }

  /** `above` stays where it is, over the frame, and scrolls away. Each line of the frame must fit the terminal's width. */
  draw(lines: readonly string[], above = ''): void {
    const { rows } = this.#terminal.size()
    const fitting = lines.slice(0, Math.max(1, rows - 1))
    const kept = above === '' ? '' : `${above}${eraseRest}\n`
    const drawn = fitting.map((line) => `${line}${eraseRest}\n`).join('')
    const cursor = this.#hidden ? '' : hideCursor
    const text = `${beginFrame}${cursor}${this.#back()}${kept}${drawn}${eraseBelow}${endFrame}`
    this.#terminal.write(text)
    this.#hidden = true
    this.#shown = fitting.map((line) => plain(line))
  }

  /** Takes the frame away. */
  end(): void {
    if (!this.#hidden) return
    this.#terminal.write(`${this.#back()}${eraseBelow}${showCursor}`)
    this.#shown = []
    this.#hidden = false
  }

  /** To the first line of what was drawn. In a window that became narrower, its lines have been folded into more. */
  #back(): string {
    const { columns } = this.#terminal.size()
    const up = this.#shown.reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / Math.max(1, columns))), 0)
    return up === 0 ? '' : `\x1b[${up}A\r`
  }
}

const escapes = new RegExp(String.raw`\x1b\[[\d;?]*[A-Za-z]`, 'g')

function plain(line: string): string {
  return line.replace(escapes, '')
}
