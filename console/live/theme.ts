// The light or dark theme. It follows the system setting until the user chooses one.

export type Theme = 'system' | 'light' | 'dark'

const KEY = 'chronik.theme'
export const themes: readonly Theme[] = ['system', 'light', 'dark']

export function currentTheme(): Theme {
  return themes.find((theme) => theme === localStorage.getItem(KEY)) ?? 'system'
}

export function applyTheme(theme: Theme = currentTheme()): void {
  localStorage.setItem(KEY, theme)
  document.documentElement.dataset['theme'] = theme
  // Charts are drawn on a canvas, so they must be notified to pick up the new colours.
  dispatchEvent(new Event('themechange'))
}
