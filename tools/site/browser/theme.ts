// Light and dark. The site follows the system until the reader chooses.

const KEY = 'chronik-manual-theme'

export class Theme {
  readonly #system = matchMedia('(prefers-color-scheme: dark)')
  readonly #listeners: (() => void)[] = []
  #chosen: string | null = null

  constructor() {
    try {
      this.#chosen = localStorage.getItem(KEY)
    } catch {
      // The browser blocks storage, so there is no earlier choice.
    }
    this.#system.addEventListener('change', () => this.#apply())
    this.#apply()
  }

  get isDark(): boolean {
    return this.#chosen === null ? this.#system.matches : this.#chosen === 'dark'
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  toggle(): void {
    this.#chosen = this.isDark ? 'light' : 'dark'
    this.#apply()
    try {
      localStorage.setItem(KEY, this.#chosen)
    } catch {
      // The browser blocks storage, so the choice holds for this page only.
    }
  }

  #apply(): void {
    document.documentElement.style.colorScheme = this.isDark ? 'dark' : 'light'
    for (const listener of this.#listeners) listener()
  }
}
