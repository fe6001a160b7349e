// The output of live views, such as that of `chronik top`. A frame is a block of lines that is redrawn in place.

export interface Terminal {
  /** False if the output can only be appended to, as with a pipe or a file. */
  readonly redraws: boolean
  readonly colour: boolean
  /** Called for each frame, because the window may be resized. */
  size(): { readonly columns: number; readonly rows: number }
  write(text: string): void
}

export function terminalOf(stream: NodeJS.WriteStream): Terminal {
  const isTerminal = stream.isTTY && process.env['TERM'] !== 'dumb'
  return {
    redraws: isTerminal,
    colour: isTerminal && process.env['NO_COLOR'] === undefined,
    // A pseudo-terminal whose size was never set reports 0.
    size: () => ({ columns: stream.columns || 100, rows: stream.rows || 24 }),
    write: (text) => void stream.write(text),
  }
}

const hideCursor = '\x1b[?25l'
const showCursor = '\x1b[?25h'
/** The escape codes for synchronized output, which prevents flicker. Terminals without support ignore the codes. */
const beginFrame = '\x1b[?2026h'
const endFrame = '\x1b[?2026l'
const eraseRest = '\x1b[K'
const eraseBelow = '\x1b[J'

export class ScreenFrame {
  readonly #terminal: Terminal
  /** The lines last drawn, without colour codes. */
  #shown: readonly string[] = []
  #hidden = false

  constructor(terminal: Terminal) {
    this.#terminal = terminal
  }

  /**
   * Redraws the frame. `above` is printed once above it and scrolls normally. Each line must fit the terminal's width.
   */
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

  end(): void {
    if (!this.#hidden) return
    this.#terminal.write(`${this.#back()}${eraseBelow}${showCursor}`)
    this.#shown = []
    this.#hidden = false
  }

  /**
   * The escape sequence that moves the cursor to the frame's first line. It allows for lines that wrapped after a
   * resize.
   */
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
