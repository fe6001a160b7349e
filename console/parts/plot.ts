// What the console's charts share: a uPlot instance that follows its element's width and the theme, and the colours of its canvas.

import type { RefObject } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'

/** Returns the ref of the element to draw in. The chart is rebuilt when `layout` changes, and redrawn when `data` does. */
export function usePlot(
  layout: unknown,
  data: uPlot.AlignedData,
  optionsOf: (element: HTMLElement) => uPlot.Options,
): RefObject<HTMLDivElement | null> {
  const place = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>(undefined)
  const [theme, setTheme] = useState(0)
  useThemeChange(() => setTheme((before) => before + 1))
  useEffect(() => {
    const element = place.current
    if (element === null) return undefined
    const options = optionsOf(element)
    const made = new uPlot(options, data, element)
    plot.current = made
    const sized = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: options.height }))
    sized.observe(element)
    return () => {
      sized.disconnect()
      made.destroy()
    }
  }, [layout, theme])
  useEffect(() => plot.current?.setData(data), [data])
  return place
}

function useThemeChange(changed: () => void): void {
  useEffect(() => {
    const system = matchMedia('(prefers-color-scheme: dark)')
    addEventListener('themechange', changed)
    system.addEventListener('change', changed)
    return () => {
      removeEventListener('themechange', changed)
      system.removeEventListener('change', changed)
    }
  }, [])
}

export function axisStyle(element: HTMLElement): uPlot.Axis {
  return { stroke: colourOf(element, 'axis'), font: '11px system-ui, sans-serif', ticks: { show: false } }
}

/** A canvas cannot use CSS variables, so the colour is read from a temporary element with the class `name`. */
export function colourOf(parent: HTMLElement, name: string): string {
  const probe = parent.appendChild(document.createElement('i'))
  probe.className = name
  const { color } = getComputedStyle(probe)
  probe.remove()
  return color
}
