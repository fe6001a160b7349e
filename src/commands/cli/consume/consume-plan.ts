// Turns the options of `chronik consume` into a plan: which partitions and records to read, where to start, and how to
// print.

import { messageOfError } from '#foundation/base/error-text.ts'
import { describeTopics, listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster, TopicInfo } from '#clients/client/cluster.ts'
import type { ConsumedRecord } from '#clients/client/consumer/consumer.ts'
import type { Isolation } from '#clients/client/consumer/consumer-options.ts'
import { offsetsOfLastRecords } from '#clients/client/consumer/last-records.ts'
import { tailOffsetsReadUncommitted } from '#clients/client/consumer/last-uncommitted.ts'
import type { ConsumeStartPosition, TopicPartition } from '#clients/client/partition-offsets.ts'
import type { RecordPart } from '#foundation/schemas/records/decoder.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import {
  type KafkaConnectionOptions,
  parseTimeOptionMs,
  timeoutMsOf,
} from '#commands/cli-common/connect/cluster-access.ts'
import type { RecordRegistryOptions } from '../schema/external-registry.ts'
import type { UnframedOptions } from '../schema/schema-options.ts'
import type { ConsumeSchemaDecoder } from './decoding.ts'
import { ConsumeFormatDecoder } from './formats.ts'
import { WhereFilter, type WhereFilterOptions } from './where.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { type FormatOptions, unescapeSeparator } from '../format-options.ts'
import { parseTemplate, printRecordTemplate } from './record-template.ts'
import { OutputLines, type RecordPrinter } from './output-lines.ts'
import { printRecordLine, type PrintedRecord } from '../record-text.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'

/** `UnframedOptions` name the schemas of Protobuf records that carry no schema id. */
export interface ConsumeOptions
  extends UnframedOptions, RecordRegistryOptions, KafkaConnectionOptions, WhereFilterOptions, FormatOptions {
  readonly decode?: boolean
  readonly rawKeys?: boolean
  readonly regex?: boolean
  readonly from?: string
  readonly partition?: readonly string[]
  readonly max?: string
  readonly untilEnd?: boolean
  readonly group?: string
  readonly commitSkipped?: boolean
  readonly share?: string
  readonly exec?: readonly string[]
  readonly fromBeginning?: boolean
  readonly uncommitted?: boolean
  readonly isolationLevel?: Isolation
  readonly json?: boolean
  readonly printKeys?: boolean
  readonly keySeparator?: string
  readonly format?: string
  readonly quiet?: boolean
}

/** A position that applies to every partition. `last` means that many records before the end. */
export type ConsumePosition = ConsumeStartPosition | { readonly last: number }

export interface ShareConsumeSettings {
  readonly groupId: string
  /** The program to run for each record. If undefined, the records are printed. */
  readonly command:
    | {
        readonly program: string
        readonly args: readonly string[]
        readonly input: (record: ConsumedRecord) => Uint8Array
      }
    | undefined
}

export interface ConsumePlan {
  /** Topic names or, with `regex`, patterns that must match whole names. */
  readonly topics: readonly string[]
  readonly regex: boolean
  readonly from: ConsumePosition
  readonly partitions: readonly number[] | undefined
  readonly max: number
  readonly untilEnd: boolean
  readonly group: string | undefined
  readonly share: ShareConsumeSettings | undefined
  readonly isolation: Isolation
  readonly decoding?: ConsumeSchemaDecoder | undefined
  readonly formats: ConsumeFormatDecoder
  readonly where: WhereFilter
  readonly print: RecordPrinter<PrintedRecord>
  readonly quiet: boolean
  readonly timeoutMs: number
}

export function consumePlanOf(topics: readonly string[], options: ConsumeOptions, context: CliContext): ConsumePlan {
  const { group } = options
  const partitions = options.partition?.map((text) => parseWholeNumber(text, '--partition'))
  const from = parseConsumePosition(options.from ?? 'beginning', '--from', context)
  if (group !== undefined && partitions !== undefined) {
    throw usageError('--partition cannot be used with --group, because the group assigns the partitions')
  }
  if (group !== undefined && typeof from === 'object') {
    throw usageError(
      'with --group, --from must be beginning or end; it applies only to partitions that have no committed offset',
    )
  }
  if (group !== undefined && (options.where ?? options.whereKey) !== undefined && options.commitSkipped !== true) {
    throw usageError(
      `group ${group} would never get the records that the conditions skip; omit --group to search, or add --commit-skipped`,
    )
  }
  if (options.rawKeys === true && options.decode !== true) throw usageError('--raw-keys needs --decode')
  return {
    topics: [...new Set(topics)],
    regex: options.regex === true,
    from,
    partitions: partitions && [...new Set(partitions)],
    max: options.max === undefined ? Infinity : parseWholeNumber(options.max, '--max', 1),
    untilEnd: options.untilEnd === true,
    group,
    share: shareOf(options, context),
    isolation: options.uncommitted === true ? 'read_uncommitted' : (options.isolationLevel ?? 'read_committed'),
    formats: new ConsumeFormatDecoder(
      context,
      { key: options.keyFormat, value: options.valueFormat },
      hintedParts(options),
    ),
    where: new WhereFilter(options),
    print: printerOf(options),
    quiet: options.quiet === true,
    timeoutMs: timeoutMsOf(options),
  }
}

/** Returns the record parts (key, value) that are printed, and for which a format hint is shown if they are binary. */
function hintedParts(options: ConsumeOptions): RecordPart[] {
  const { quiet, exec, json, printKeys, keySeparator, format } = options
  if (quiet === true || exec !== undefined) return []
  const hasKeys = (json ?? printKeys ?? keySeparator) !== undefined || /%[kj]/.test(format ?? '')
  const hasValues = format === undefined || /%[vsj]/.test(format)
  return [...(hasKeys ? (['key'] as const) : []), ...(hasValues ? (['value'] as const) : [])]
}

function shareOf(options: ConsumeOptions, context: CliContext): ShareConsumeSettings | undefined {
  const { share: groupId, exec } = options
  if (groupId === undefined) {
    if (exec !== undefined) throw usageError('--exec needs --share')
    return undefined
  }
  if (groupId === '') throw usageError('--share is empty')
  if (options.group !== undefined) throw usageError('give either --group or --share')
  if (options.partition !== undefined) {
    throw usageError('--partition cannot be used with --share, because the group assigns the partitions')
  }
  if ((options.where ?? options.whereKey) !== undefined) {
    throw usageError(
      '--where and --where-key cannot be used with --share, because skipped records would leave the queue',
    )
  }
  const alter = (config: string): string =>
    suggestedCommand(context, options, `group alter --config ${config}`, groupId)
  if (options.from !== undefined || options.fromBeginning === true) {
    const earliest = alter('share.auto.offset.reset=earliest')
    throw usageError(`where a share group starts is a config of the group; omit --from, and run ${earliest}`)
  }
  if (options.uncommitted === true || options.isolationLevel !== undefined) {
    const level = alter(`share.isolation.level=${options.isolationLevel ?? 'read_uncommitted'}`)
    throw usageError(`the isolation level of a share group is a config of the group; run ${level}`)
  }
  if (exec === undefined) return { groupId, command: undefined }
  const [program = '', ...args] = exec
  if (program === '') throw usageError('--exec needs a program')
  const isFormatted = (options.json ?? options.printKeys ?? options.keySeparator ?? options.format) !== undefined
  const print = printerOf(options)
  const lines = new OutputLines()
  const input = (record: ConsumedRecord): Uint8Array =>
    isFormatted ? lines.print(print, record).take() : (record.value ?? new Uint8Array(0))
  return { groupId, command: { program, args, input } }
}

function printerOf(options: ConsumeOptions): ConsumePlan['print'] {
  const { json = false, printKeys = false, keySeparator, format } = options
  const withKeys = printKeys || keySeparator !== undefined
  if (json && withKeys) {
    throw usageError('--json already prints keys; omit --print-keys and --key-separator')
  }
  if (format !== undefined) {
    if (json || withKeys) throw usageError('--format cannot be used with --json, --print-keys or --key-separator')
    const template = parseTemplate(format)
    return (output, record) => printRecordTemplate(output, record, template)
  }
  const line = { json, keySeparator: withKeys ? Buffer.from(unescapeSeparator(keySeparator) ?? '\t') : undefined }
  return (output, record) => printRecordLine(output, record, line)
}

/** Parses a position: beginning, end, an offset, -N or a date. `option` is named in the error if `text` is invalid. */
export function parseConsumePosition(text: string, option: string, context: CliContext): ConsumePosition {
  if (text === 'beginning' || text === 'end') return text
  // Accept Kafka's terms too.
  if (text === 'earliest' || text === 'latest') return text === 'latest' ? 'end' : 'beginning'
  const offset = /^(?:offset:)?(\d+)$/.exec(text)?.[1]
  if (offset !== undefined) return { offset: parseWholeNumber(offset, option) }
  if (/^-\d+$/.test(text)) return { last: parseWholeNumber(text.slice(1), option) }
  const date = text.replace(/^timestamp:/, '')
  // Parse it as a date only if it resembles one, so that other text gets the general error below.
  if (date !== text || /\d|day|^(now|tomorrow)\b/i.test(text))
    return { timestampMs: parseTimeOptionMs(date, option, context) }
  throw usageError(`${option}: expected beginning, end, an offset or a date, but got ${text}`)
}

/** Returns the partitions to consume. If no topic matches --regex, the error suggests running `listCommand`. */
export async function partitionsToConsume(
  cluster: Cluster,
  plan: ConsumePlan,
  listCommand: string,
): Promise<TopicPartition[]> {
  const topics = plan.regex
    ? await matching(cluster, plan.topics, listCommand)
    : await describeTopics(cluster, plan.topics)
  return topics.flatMap(({ name, partitions: { length } }) => {
    const wanted = plan.partitions ?? Array.from({ length }, (_, i) => i)
    for (const partition of wanted) {
      if (partition >= length) {
        throw usageError(`--partition: ${name} has only partitions 0 to ${length - 1}`)
      }
    }
    return wanted.map((partition) => ({ topic: name, partition }))
  })
}

/** Internal topics match only patterns that begin with `__`. */
export function topicMatcher(patterns: readonly string[]): (name: string) => boolean {
  const tests = patterns.map((text) => ({ text, pattern: patternOf(text) }))
  return (name) =>
    tests.some(({ text, pattern }) => pattern.test(name) && (!name.startsWith('__') || text.startsWith('__')))
}

async function matching(cluster: Cluster, patterns: readonly string[], listCommand: string): Promise<TopicInfo[]> {
  const matches = topicMatcher(patterns)
  const found = (await listTopics(cluster)).filter(({ name }) => matches(name))
  if (found.length > 0) return found
  throw new Failure(
    `no topic matches ${patterns.join(' or ')}; the expression must match the whole name, and .* matches any text ` +
      `(${listCommand} lists the topics)`,
  )
}

function patternOf(text: string): RegExp {
  try {
    return new RegExp(`^(?:${text})$`, 'u')
  } catch (error) {
    throw usageError(`--regex: ${messageOfError(error)}`)
  }
}

/**
 * Resolves each partition's start position. For "last N records" without `isolation`, records of open transactions are
 * counted and aborted records are not.
 */
export async function resolveStartPositions(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  from: ConsumePosition,
  isolation?: Isolation,
): Promise<(TopicPartition & { readonly from: ConsumeStartPosition })[]> {
  if (typeof from !== 'object' || !('last' in from)) return partitions.map((at) => ({ ...at, from }))
  const offsets =
    isolation === 'read_uncommitted'
      ? await tailOffsetsReadUncommitted(cluster, partitions, from.last)
      : await offsetsOfLastRecords(cluster, partitions, from.last, isolation ?? 'read_uncommitted')
  return partitions.map((at, i) => ({ ...at, from: { offset: offsets[i]! } }))
}
