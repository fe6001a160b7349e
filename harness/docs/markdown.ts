// Tables in Markdown.

export function markdownTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replaceAll('\n', ' ')).join(' | ')} |`
  return [line(head), `|${' --- |'.repeat(head.length)}`, ...rows.map(line)].join('\n')
}

const TABLE_PLACE = /(<!-- table: ([a-z]+) -->\n).*?(<!-- end -->)/gs

/** Regenerates the tables of a handwritten page. Each stands between two comments, `<!-- table: NAME -->` and `<!-- end -->`. */
export function withTables(page: string, tables: Readonly<Record<string, () => string>>): string {
  return page.replaceAll(TABLE_PLACE, (_, begin: string, name: string, end: string) => {
    const table = tables[name]
    if (table === undefined) throw new Error(`there is no table "${name}"`)
    return `${begin}\n${table()}\n\n${end}`
  })
}
