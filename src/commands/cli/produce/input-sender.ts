// Reads the input of `chronik produce`, passes its records to a producer, shows progress, and counts the outcomes.
//
// With `whole` in the format, the entire input is one record. With a `scheduler`, each record is converted into one
// that the broker delivers at a later time.

import { Failure } from '#foundation/base/failure.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import type { ProduceOutcome } from '#clients/client/producer/submission.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import { ProgressLine } from '#commands/cli-common/terminal/progress-line.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { type InputFormat, readInputRecords, takesAnyLine } from './record-input.ts'
import type { InputNoticePrinter } from './table-records.ts'

interface RecordSink {
  whenRoom(): Promise<void>
  sendAll(records: readonly ProducerRecord[]): Promise<readonly ProduceOutcome[]>
}

/** The records are passed on in parts of about this size, so that each finds room in the producer's buffer. */
const PART_BYTES = 1024 * 1024
const PART_RECORDS_MAX = 10_000

export class InputSender {
  readonly tally = new Tally()
  readonly #context: CliContext
  readonly #format: InputFormat
  readonly #quiet: boolean
  readonly #reading: InputReader
  #progress: ProgressLine | undefined

  constructor(context: CliContext, format: InputFormat, quiet: boolean) {
    this.#context = context
    this.#format = format
    this.#quiet = quiet
    this.#reading = new InputReader(context)
  }

  /** True if the input ended normally and all its records were passed to the producer. */
  get hasEnded(): boolean {
    return this.#reading.ended
  }

  get isStopped(): boolean {
    return this.#reading.stopped
  }

  /** Returns early after `stop`, or once a record has failed. Throws Failure for invalid input. */
  async sendAll(producer: RecordSink): Promise<void> {
    const { tally } = this
    const [context, reading] = [this.#context, this.#reading]
    if (context.inputIsTerminal && !this.#quiet) {
      context.say(
        `${this.#format.whole === true ? 'the input' : 'each line'} becomes a record in ${this.#format.topic}; press Ctrl-D to finish`,
      )
    }
    const remark: InputNoticePrinter = (text, kind) => {
      if (kind === 'warning') context.say(`warning: ${text}`)
      else if (!this.#quiet) context.say(text)
    }
    const schedule = this.#format.scheduler?.converter()
    const sent = () => ({ text: tally.summary, share: reading.share })
    // The line would overwrite what the user types.
    this.#progress = new ProgressLine(context, this.#quiet || context.inputIsTerminal ? undefined : sent)
    for await (const records of readInputRecords(reading.chunks(), this.#format, {
      isCut: () => reading.stopped,
      remark,
      onDocument: () => remark('the input is a JSON document, so each object becomes one record'),
    })) {
      for (const part of partsOf(records, schedule)) {
        await producer.whenRoom()
        if (tally.first !== undefined) return
        const { sizes } = part
        void producer.sendAll(part.records).then((outcomes) => {
          tally.add(sizes, outcomes)
          if (tally.written > 0) this.#format.onWritten?.()
        })
      }
    }
    reading.ended = !reading.stopped
  }

  stop(): void {
    this.#reading.stopped = true
    this.#context.stopInput()
  }

  finish(): void {
    this.#progress?.end()
  }
}

/** The bytes of a record's key and value, which the summary counts. */
export const talliedBytesOf = ({ key, value }: ProducerRecord): number => (key?.length ?? 0) + (value?.length ?? 0)

/** Yields the records to send, with their sizes as they were read. If `convert` throws, it yields the earlier ones first. */
function* partsOf(
  input: readonly ProducerRecord[],
  convert: ((record: ProducerRecord) => ProducerRecord) | undefined,
): Generator<{ readonly records: readonly ProducerRecord[]; readonly sizes: readonly number[] }> {
  for (let next = 0; next < input.length;) {
    const [records, sizes]: [ProducerRecord[], number[]] = [[], []]
    try {
      for (let bytes = 0; next < input.length && bytes < PART_BYTES && records.length < PART_RECORDS_MAX; next++) {
        const record = convert?.(input[next]!) ?? input[next]!
        bytes += contentBytes(record)
        records.push(record)
        sizes.push(talliedBytesOf(input[next]!))
      }
    } finally {
      if (records.length > 0) yield { records, sizes }
    }
  }
}

/** After this many plain lines, the rest of a file is taken for more of them, so that a large one is not parsed twice. */
const PLAIN_LINES_CHECKED = 10_000

/** Validates the input file, so that an invalid line fails the command before anything is written. */
export async function checkInputFile(context: CliContext, format: InputFormat, quiet: boolean): Promise<void> {
  const reading = new InputReader(context)
  using _progress = new ProgressLine(context, quiet ? undefined : () => ({ text: 'checking', share: reading.share }))
  const schedule = format.scheduler?.converter()
  let isDocument = false
  let count = 0
  const isKnownValid = (): boolean => takesAnyLine(format) && !isDocument && count >= PLAIN_LINES_CHECKED
  let isSkipping = false
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for await (const chunk of reading.chunks()) {
      if ((isSkipping = isKnownValid())) return
      yield chunk
    }
  }
  try {
    const events = { isCut: () => isSkipping, onDocument: () => (isDocument = true) }
    for await (const records of readInputRecords(chunks(), format, events)) {
      count += records.length
      if (schedule !== undefined) records.forEach(schedule)
    }
  } catch (error) {
    if (error instanceof Failure) error.message += '\nnothing was written'
    throw error
  }
}

/** Names the topic for the command's last message, and says when scheduled records are due. */
export function destinationText({ topic, scheduler }: InputFormat): string {
  return scheduler === undefined ? topic : `${topic}, ${scheduler.dueText}`
}

/** Reads the input and tracks how much of it has been read. */
class InputReader {
  readonly #context: CliContext
  #bytes = 0
  /** True if reading was stopped early, as by Ctrl-C. */
  stopped = false
  /** True once the whole input has been read. */
  ended = false

  constructor(context: CliContext) {
    this.#context = context
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    for await (const chunk of this.#context.inputFile?.read() ?? this.#context.input) {
      if (this.stopped) return
      this.#bytes += chunk.length
      yield chunk
    }
  }

  /** The fraction read so far. Undefined if the size is unknown. */
  get share(): number | undefined {
    return this.#context.inputFile && this.#bytes / this.#context.inputFile.bytes
  }
}

/** Follows an error in the input, because a `Tally` counts only the records that were sent. */
export const REST_NOT_SENT = 'the rest of the input was not sent, and is not counted below'

/** Counts the records that were written, were refused, or have an unknown outcome. */
export class Tally {
  written = 0
  bytes = 0
  refused = 0
  unknown = 0
  first: ProduceError | undefined

  add(sizes: readonly number[], outcomes: readonly ProduceOutcome[]): void {
    outcomes.forEach((outcome, index) => {
      if (outcome instanceof ProduceError) {
        this.first ??= outcome
        this[outcome.outcome]++
        return
      }
      this.written++
      this.bytes += sizes[index]!
    })
  }

  get fates(): string {
    const { written, refused, unknown } = this
    return `${plural(written, 'record')} written, ${refused} not written, ${unknown} may have been written`
  }

  get summary(): string {
    return `${plural(this.written, 'record')}, ${bytesText(this.bytes)}`
  }
}
