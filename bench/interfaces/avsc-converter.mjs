// The peer of Avro input and output: converts standard input with avsc, in Confluent's wire format. It is JavaScript, so that it starts
// as fast as it can.
//   SCHEMA_FILE ID encode DELIMITER   JSON lines to records, each followed by the delimiter
//   SCHEMA_FILE ID decode             records, each after its length in four bytes, to JSON lines

import { readFileSync } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import avro from 'avsc'

const [schemaFile, id, direction, delimiter = ''] = process.argv.slice(2)
const type = avro.Type.forSchema(JSON.parse(readFileSync(schemaFile, 'utf8')))
const LENGTH_BYTES = 4
const prefix = Buffer.alloc(5)
prefix.writeInt32BE(Number(id), 1)

async function* encode(input) {
  const end = Buffer.from(delimiter)
  let rest = ''
  for await (const text of input.setEncoding('utf8')) {
    const lines = (rest + text).split('\n')
    rest = lines.pop()
    yield Buffer.concat(lines.flatMap((line) => [prefix, type.toBuffer(JSON.parse(line)), end]))
  }
}

async function* decode(input) {
  let bytes = Buffer.alloc(0)
  for await (const chunk of input) {
    bytes = Buffer.concat([bytes, chunk])
    let [at, lines] = [0, '']
    while (at + LENGTH_BYTES <= bytes.length && at + LENGTH_BYTES + bytes.readInt32BE(at) <= bytes.length) {
      const { value, offset } = type.decode(bytes, at + LENGTH_BYTES + prefix.length)
      lines += `${JSON.stringify(value)}\n`
      at = offset
    }
    bytes = bytes.subarray(at)
    yield lines
  }
}

await pipeline(process.stdin, direction === 'encode' ? encode : decode, process.stdout)
