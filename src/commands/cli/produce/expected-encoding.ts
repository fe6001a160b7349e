// Finds out whether a topic holds encoded data, judging by its registry subjects and its newest records, so that
// `chronik produce` sends it no plain text.

import { plainTextOf } from '#node/admin/api/record-json.ts'
import { PLAIN_JSON_SUBJECT_CONFIG } from '#foundation/base/config/broker/schema-registry-configs.ts'
import { Failure } from '#foundation/base/failure.ts'
import { formatsWithByteLength } from '#foundation/base/text/primitive-formats.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { fetchSubjectsOfTopic } from '#clients/client/admin/payload-findings.ts'
import { ClientError, KafkaError, RequestError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { sampleNewestRecords } from '#clients/client/consumer/newest-sample.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { type UndecodedRecord, hasSchemaIdFraming, type RecordPart } from '#foundation/schemas/records/decoder.ts'
import { RECORD_PARTS } from '#foundation/schemas/records/primitives.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import type { FormatOptions } from '../format-options.ts'
import { openExternalRegistry } from '../schema/external-registry.ts'
import { urlEncodeSubject } from '#commands/cli-common/schema/registry-client.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import type { EncodingOptions } from './encoding.ts'

const LOOKUP_MS_MAX = 2000
const SCHEMA_OPTIONS: Readonly<Record<RecordPart, string>> = { key: '--key-schema', value: '--schema' }

/** Returns why a record does not fit, or undefined. */
export type EncodingCheck = (record: ProducerRecord) => string | undefined

/** Returns undefined if the topic takes any record. */
export async function createEncodingCheck(
  context: CliContext,
  cluster: Cluster,
  options: EncodingOptions & FormatOptions,
  topic: string,
): Promise<EncodingCheck | undefined> {
  const chosen = { key: options.keySchema ?? options.keyFormat, value: options.schema ?? options.valueFormat }
  const parts = RECORD_PARTS.filter((part) => chosen[part] === undefined)
  if (parts.length === 0) return undefined
  const inTime = async <T>(lookup: Promise<readonly T[]>): Promise<readonly T[]> =>
    (await raceTimeout(
      context.env.timers,
      lookup.catch((error: unknown) => void lookupFailureOf(error)),
      LOOKUP_MS_MAX,
    )) ?? []
  const [subjects, newest] = await Promise.all([
    subjectsOf(context, cluster, options, topic).catch(lookupFailureOf),
    inTime(sampleNewestRecords(cluster, topic, LOOKUP_MS_MAX)),
  ])
  const expected = new Map<RecordPart, string>()
  for (const part of parts) {
    const advice = adviceFor(topic, part, subjects, newest)
    if (advice !== undefined) expected.set(part, advice)
  }
  if (expected.has('value')) {
    const configs = await inTime(describeConfig(cluster, { type: 'topic', name: topic }))
    const takesPlainJson = configs.some(({ name, value }) => name === PLAIN_JSON_SUBJECT_CONFIG && (value ?? '') !== '')
    if (takesPlainJson) expected.delete('value')
  }
  if (expected.size === 0) return undefined
  return (record) => {
    for (const [part, advice] of expected) {
      const bytes = record[part]
      if (bytes === null || plainTextOf(bytes) === undefined) continue
      if (hasSchemaIdFraming({ ...record, headers: record.headers ?? [] }, part)) continue
      return `the ${part} is plain text, but ${advice}, or --${part}-format string if text is meant`
    }
    return undefined
  }
}

function lookupFailureOf(error: unknown): Error {
  if ([Failure, ClientError, KafkaError, RequestError].some((kind) => error instanceof kind)) return error as Error
  throw error
}

async function subjectsOf(
  context: CliContext,
  cluster: Cluster,
  options: EncodingOptions,
  topic: string,
): Promise<readonly string[]> {
  const registry = await openExternalRegistry(
    { ...context, workingDirectory: context.absolute('.'), callHttp },
    { ...options, timeout: `${LOOKUP_MS_MAX / 1000}` },
  )
  if (registry === undefined) return fetchSubjectsOfTopic(cluster, topic)
  return registry.get(`/subjects?subjectPrefix=${urlEncodeSubject(`${topic}-`)}`)
}

function adviceFor(
  topic: string,
  part: RecordPart,
  subjects: readonly string[] | Error,
  newest: readonly UndecodedRecord[],
): string | undefined {
  const [subject, option] = [`${topic}-${part}`, SCHEMA_OPTIONS[part]]
  if (subjects instanceof Error) {
    // Plain records show what the topic's consumers read, so producing need not depend on the registry.
    const isEmpty = newest.length === 0
    if (isEmpty) return `${topic} may have a schema (${subjects.message}); try again, add ${option} ${subject}`
  } else if (subjects.includes(subject)) return `${topic} has a schema; add ${option} ${subject}`
  for (const record of newest) {
    const bytes = record[part]
    if (bytes === null) continue
    const isBinary = plainTextOf(bytes) === undefined
    const options = [
      ...(hasSchemaIdFraming(record, part) ? [`${option} SUBJECT`] : []),
      ...(isBinary ? formatsWithByteLength(bytes.length) : []).map((format) => `--${part}-format ${format}`),
    ]
    if (options.length > 0) return `the newest ${part}s of ${topic} are encoded; add ${options.join(' or ')}`
  }
  return undefined
}
