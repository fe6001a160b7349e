// Keeps `chronik produce` from cutting a document into lines. JSON objects that span lines become one record each. Other
// input whose lines are not records, such as XML or a binary file, is refused.

import { Failure } from '#foundation/base/failure.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import { decodeValidUtf8, INVALID_TEXT_MESSAGE } from '#commands/cli-common/text-encoding.ts'
import { JsonObjectSplitter, type JsonText } from './json-values.ts'

/** The content of one record, and the line on which it begins. */
export interface InputLine {
  readonly line: number
  readonly bytes: Uint8Array
}

export interface DocumentFormat {
  /** The input's file, if the command line names one. */
  readonly path?: string | undefined
  readonly keySeparator: string | undefined
}

const WHOLE_ADVICE = 'use --whole to send the input as one record'
const LINES_ADVICE = '--lines to send each line as it is'

/** The first bytes of gzip, zstd, zip (and so of spreadsheets), PNG, JPEG, PDF, Parquet and Avro files, as hex. */
const BINARY_FILE = /^(?:1f8b08|28b52ffd|504b0304|89504e47|ffd8ff|255044462d|5041523115|4f626a01)/
/** A comment or a Markdown fence, which may precede a document. */
const COMMENT = /^(?:#|\/\/|```)/
const LEADING_BLANKS_MAX = 1000
const OPENING_BRACE = 0x7b

export class DocumentReader {
  readonly #format: DocumentFormat
  readonly #onDocument: () => void
  readonly #splitter = new JsonObjectSplitter()
  #state: 'start' | 'lines' | 'json-lines' | 'document' = 'start'
  /** The blank lines at the start, which are records unless JSON follows. */
  #blanks: InputLine[] = []
  #commentLine: number | undefined
  /** The input's first line, while nothing has followed it. */
  #onlyLine: InputLine | undefined
  #previousText = ''

  constructor(format: DocumentFormat, onDocument: () => void) {
    this.#format = format
    this.#onDocument = onDocument
  }

  /** Returns what the line completes, or undefined if it is simply a record. Throws Failure. */
  take(bytes: Uint8Array, line: number): readonly InputLine[] | undefined {
    if (this.#state === 'lines') return undefined
    if (this.#state === 'json-lines' && bytes[0] === OPENING_BRACE && bytes.length > 4) return undefined
    const text = Buffer.from(bytes).toString().trim()
    if (this.#state === 'start') return this.#takeFirst({ bytes, line }, text)
    if (text === '') return []
    if (this.#state === 'json-lines') {
      if (text !== '{' && text !== '[') return undefined
      this.#begin()
    }
    this.#onlyLine = undefined
    return this.#takeJson({ bytes, line }, text)
  }

  /** Throws Failure if the input ends within a document. */
  end(): readonly InputLine[] {
    // A single line is not cut into pieces, whatever it holds.
    if (this.#onlyLine !== undefined) return [this.#onlyLine]
    withAdvice(() => this.#splitter.end())
    return this.#blanks
  }

  #takeFirst(input: InputLine, text: string): readonly InputLine[] {
    if (text === '' && this.#blanks.length < LEADING_BLANKS_MAX) {
      this.#blanks.push(input)
      return []
    }
    const blanks = this.#blanks.splice(0)
    refuseOtherFormat(input.bytes, text, this.#format)
    if (COMMENT.test(text)) {
      this.#commentLine ??= input.line
      return [...blanks, input]
    }
    const { keySeparator, path = '' } = this.#format
    const isDocument = opensJsonDocument(text) || (/\.json$/i.test(path) && /^\[\s*\{/.test(text))
    const isJson = keySeparator === undefined && text.startsWith('{"') && text.endsWith('}')
    if ((isDocument || isJson) && this.#commentLine !== undefined) {
      throw new Failure(
        `line ${this.#commentLine} is not part of the JSON that follows; remove it, or use ${LINES_ADVICE}`,
      )
    }
    if (isDocument) {
      if (keySeparator !== undefined) throw refusal('a JSON document', 'use --json to give keys')
      this.#begin()
      const values = this.#takeJson(input, text)
      if (values.length === 0) this.#onlyLine = input
      return values
    }
    this.#state = isJson ? 'json-lines' : 'lines'
    return isJson ? [input] : [...blanks, input]
  }

  #begin(): void {
    this.#state = 'document'
    this.#onDocument()
  }

  #takeJson({ bytes, line }: InputLine, text: string): InputLine[] {
    if (decodeValidUtf8(bytes) === undefined) throw new Failure(`line ${line}: ${INVALID_TEXT_MESSAGE}`)
    return withAdvice(() => {
      // Without this, an endless stream of JSON lines whose first one is truncated would only be buffered.
      if (this.#splitter.isInValue && text.startsWith('{') && !/[[,:]$/.test(this.#previousText)) this.#splitter.end()
      this.#previousText = text
      return this.#splitter.take(text, line).map(onOneLine)
    })
  }
}

function withAdvice<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (error instanceof Failure) error.message += `; ${WHOLE_ADVICE}, or ${LINES_ADVICE}`
    throw error
  }
}

/** Removes only white space, so that every number keeps its digits. */
function onOneLine({ text, line }: JsonText): InputLine {
  if (!text.startsWith('{')) throw new Failure(`line ${line}: expected a JSON object`)
  if (tryParseJson(text) === undefined) throw new Failure(`line ${line}: the object that begins here is not valid JSON`)
  return { line, bytes: Buffer.from(text.replaceAll(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g, '$1')) }
}

/** Whether a trimmed line is the beginning of a JSON value that continues on the next line. */
function opensJsonDocument(text: string): boolean {
  const isOpening = /^[[{][[{\s]*(?:$|")/.test(text) || /^\[[-\d.,\s[\]]*,$/.test(text)
  if (!isOpening) return false
  const syntax = text.replaceAll(/\\./g, '').replaceAll(/"[^"]*"/g, '')
  return syntax.split(/[[{]/).length > syntax.split(/[\]}]/).length
}

const refusal = (what: string, advice: string): Failure =>
  new Failure(`the input looks like ${what}, so its lines are not records; ${advice}, or ${LINES_ADVICE}`)

function refuseOtherFormat(bytes: Uint8Array, text: string, { path = '' }: DocumentFormat): void {
  if (BINARY_FILE.test(Buffer.from(bytes.subarray(0, 5)).toString('hex'))) throw refusal('a binary file', WHOLE_ADVICE)
  if (/^(?:\uFFFD{2}.?\0|(?:[^\0]\0){2,}$|(?:\0[^\0]){2,}\0?$)/.test(text))
    throw refusal('UTF-16', 'use --trim to convert it')
  if (/^[[{].*\r/.test(text)) throw refusal('JSON with carriage returns for line ends', 'use --trim to split at them')
  if (/^(?:<\?xml|<[!a-z][^<>]*(?<!\/)>$)/i.test(text) && !/<\/[^<>]+>$|\/>$/.test(text))
    throw refusal('an XML document', WHOLE_ADVICE)
  if (/^\{"topic":"[^"]+","partition":\d+,"offset":\d+,"timestamp":/.test(text))
    throw refusal('the output of consume --json', 'use --json to copy the records with their keys')
  if (/\.ya?ml$/i.test(path)) throw refusal('a YAML document', WHOLE_ADVICE)
  if (/\.[ct]sv$/i.test(path) && !/(?:^|[,;\t])"?-?\d/.test(text))
    throw refusal('a table with a header', 'use --csv to send its rows')
}
