// Reduces a source map to what a stack trace needs: the source file and line of each generated position. Exact columns and names make up
// three quarters of a map. Plain JavaScript, as tools/build/bundle.mjs, which calls it.

const DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'

/** Keeps only the segments that start a generated line or a new source line. */
export function withLinesOnly(map) {
  const source = [0, 0, 0]
  let written = [0, 0, 0]
  const lines = map.mappings.split(';').map((line) => {
    const kept = []
    let [column, writtenColumn] = [0, 0]
    for (const segment of line === '' ? [] : line.split(',')) {
      const [columns, ...steps] = decode(segment)
      column += columns
      if (steps.length === 0) continue
      for (const i of source.keys()) source[i] += steps[i]
      if (kept.length > 0 && source[0] === written[0] && source[1] === written[1]) continue
      const fields = [column - writtenColumn, ...source.map((value, i) => value - written[i])]
      kept.push(fields.map(encode).join(''))
      writtenColumn = column
      written = [...source]
    }
    return kept.join(',')
  })
  return { ...map, mappings: lines.join(';'), names: [] }
}

/** Base64 VLQ: five bits a digit, least significant first, with the sign in the lowest bit. */
function decode(segment) {
  const values = []
  let [value, shift] = [0, 0]
  for (const character of segment) {
    const digit = DIGITS.indexOf(character)
    value |= (digit & 31) << shift
    shift += 5
    if (digit >= 32) continue
    values.push(value & 1 ? -(value >> 1) : value >> 1)
    value = shift = 0
  }
  return values
}

function encode(number) {
  let rest = number < 0 ? (-number << 1) | 1 : number << 1
  let text = ''
  for (; rest >= 32; rest >>= 5) text += DIGITS[(rest & 31) | 32]
  return text + DIGITS[rest]
}
