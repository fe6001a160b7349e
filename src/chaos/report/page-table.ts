// Tables of `report.html`. On a phone each row of a wide one becomes a block, so every cell carries its column's title; the
// roles say to screen readers that it is a table even then.

import { html, type Markup, type Part } from './markup.ts'

export interface Column {
  readonly title: string
  /** Text, not a figure. */
  readonly words?: boolean
}

export interface PageCell {
  readonly said: Part
  /** For a figure that deserves a look. */
  readonly className?: string
}

/** For few narrow columns and many rows. The first column names the row. */
export function smallTable(titles: readonly string[], rows: readonly (readonly string[])[]): Markup {
  return html`<table class="small">
    <thead>
      <tr>
        ${titles.map((title) => html`<th scope="col">${title}</th>`)}
      </tr>
    </thead>
    <tbody>
      ${rows.map(([name = '', ...cells]) => {
        const drawn = cells.map((cell) => html`<td>${cell}</td>`)
        return html`<tr>
          <th scope="row">${name}</th>
          ${drawn}
        </tr>`
      })}
    </tbody>
  </table>`
}

/** The first column names the row. */
export function tableOf(columns: readonly Column[], rows: readonly (readonly PageCell[])[]): Markup {
  const titles = columns.map(({ title, words }) => {
    const className = words === true && html` class="words"`
    return html`<th role="columnheader" scope="col" ${className}>${title}</th>`
  })
  return html`<table class="stacked" role="table">
    <thead role="rowgroup">
      <tr role="row">
        ${titles}
      </tr>
    </thead>
    <tbody role="rowgroup">
      ${rows.map((row) => rowOf(columns, row))}
    </tbody>
  </table>`
}

function rowOf(columns: readonly Column[], cells: readonly PageCell[]): Markup {
  const drawn = cells.map(({ said, className }, i) => {
    if (i === 0) return html`<th role="rowheader" scope="row">${said}</th>`
    const { title = '', words } = columns[i] ?? {}
    const classes = [words === true ? 'words' : '', className ?? ''].filter((one) => one !== '')
    const attribute = classes.length > 0 && html` class="${classes.join(' ')}"`
    return html`<td role="cell" data-title="${title}" ${attribute}><span>${said}</span></td>`
  })
  return html`<tr role="row">
    ${drawn}
  </tr> `
}
