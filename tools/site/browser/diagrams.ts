// Draws the page's Mermaid diagrams. Only pages with a diagram load Mermaid. A diagram that can't be drawn keeps its text.

import { loadScript } from './dom.ts'
import type { Theme } from './theme.ts'

/** Defined by `mermaid.js`. */
declare const mermaid: {
  initialize(config: object): void
  render(id: string, text: string): Promise<{ readonly svg: string }>
}

/** On a narrow screen a large diagram scrolls instead of shrinking below this width, so that its text stays legible. */
const WIDTH_MIN_PX = 600

export async function showDiagrams(theme: Theme): Promise<void> {
  const diagrams = [...document.querySelectorAll('.diagram')].map((figure) => ({ figure, text: figure.textContent }))
  if (diagrams.length === 0) return
  await loadScript('assets/mermaid.js')
  let drawn = 0
  const draw = async (): Promise<void> => {
    mermaid.initialize({
      startOnLoad: false,
      suppressErrorRendering: true,
      theme: theme.isDark ? 'dark' : 'neutral',
      themeVariables: { edgeLabelBackground: getComputedStyle(document.body).backgroundColor },
      look: 'classic',
      fontFamily: getComputedStyle(document.body).fontFamily,
      sequence: { mirrorActors: false, width: 110, actorMargin: 30 },
    })
    for (const { figure, text } of diagrams) {
      figure.innerHTML = (await mermaid.render(`diagram-${drawn++}`, text)).svg
      const svg = figure.querySelector('svg')
      svg?.style.setProperty('min-width', `${Math.min(svg.viewBox.baseVal.width * 0.7, WIDTH_MIN_PX)}px`)
    }
  }
  theme.onChange(() => void draw())
  await draw()
  // The diagrams have moved the heading that the address names.
  document.querySelector(':target')?.scrollIntoView()
}
