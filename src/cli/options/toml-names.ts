// Dotted names in TOML. To TOML `http.api` is an entry of the table `http`, so that `http` can't have a value beside it; to us both are
// names of settings. This writes such a file anew with each name as one quoted key, line by line, for the parser to read.

/** Undefined where the text is no list of names, tables and values: the parser then says what is wrong with it. */
export function withWholeNames(text: string): string | undefined {
  let table = ''
  let written = ''
  for (let at = 0; at < text.length;) {
    const start = /[ \t\r\n]*(?:#[^\n]*[ \t\r\n]*)*/y
    start.lastIndex = at
    const blank = start.exec(text)?.[0] ?? ''
    written += blank
    at += blank.length
    if (at >= text.length) break
    const isTable = text[at] === '['
    const key = keyAt(text, isTable ? at + 1 : at)
    if (key === undefined || text[key.end] !== (isTable ? ']' : '=')) return undefined
    if (isTable) {
      table = `${key.name}.`
      at = key.end + 1
      continue
    }
    const end = valueEnd(text, key.end + 1)
    written += `${JSON.stringify(table + key.name)} ${text.slice(key.end, end)}`
    at = end
  }
  return written
}

/** A name in its parts, bare or quoted; `end` is behind the blanks that follow. */
function keyAt(text: string, from: number): { readonly name: string; readonly end: number } | undefined {
  const part = /[ \t]*(?:([\w-]+)|"([^"\\\n]*)"|'([^'\n]*)')[ \t]*/y
  const parts: string[] = []
  for (let at = from; ; at = part.lastIndex + 1) {
    part.lastIndex = at
    const match = part.exec(text)
    if (match === null) return undefined
    parts.push(match[1] ?? match[2] ?? match[3] ?? '')
    if (text[part.lastIndex] !== '.') return { name: parts.join('.'), end: part.lastIndex }
  }
}

/** Where the value's last line ends: behind its strings, and its brackets with all that they hold. */
function valueEnd(text: string, from: number): number {
  const token = /"""[^]*?"""|'''[^]*?'''|"(?:\\.|[^"\\\n])*"|'[^'\n]*'|#[^\n]*|[^]/y
  token.lastIndex = from
  let depth = 0
  for (let match = token.exec(text); match !== null; match = token.exec(text)) {
    const [found] = match
    if (found === '[' || found === '{') depth++
    if (found === ']' || found === '}') depth--
    if (found === '\n' && depth <= 0) return match.index
  }
  return text.length
}
