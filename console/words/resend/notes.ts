// Says what sending a message again will do besides appending it. Nothing is changed for the user: a note at most
// offers to remove headers.

import {
  DEDUPLICATION_ID_HEADER,
  SCHEDULE_SOURCE_HEADER,
  SCHEDULE_TARGET_CONFIG,
  SCHEDULE_TOPIC_SUFFIX,
  SCHEDULING_HEADERS,
} from '#foundation/base/features/schedule-terms.ts'
import type { TopicDetail } from '../../api/types.ts'
import { isEdited, isNull } from './draft.ts'
import { encodingSchemaOf, type MessageDraft, type Part, PARTS, type TopicSchemas } from './message.ts'

export interface ResendNote {
  readonly text: string
  /** Matches the names of the headers that cause the note. */
  readonly headers?: RegExp
}

export type ResendTarget = Pick<TopicDetail, 'name' | 'cleanupPolicy' | 'configs'>

/** Those of share groups (KIP-1191), and of Spring Kafka's dead-letter and retry topics. */
const DEAD_LETTER_HEADERS = /^(?:__dlq\.errors\.|(?:kafka_(?:dlt|original|exception|key-exception)|retry_topic)-)/
const SCHEDULE_HEADERS = /^chronik-(?:deliver-at$|target-key$|repeat-|deduplication-)/
const SCHEDULE_COPY_HEADERS = /^chronik-(?:schedule-|repeat-count$)/

export function resendNotes(draft: MessageDraft, target: ResendTarget, schemas: TopicSchemas): ResendNote[] {
  const names = new Set(draft.headers.map(({ name }) => name))
  const notes = isScheduleTopic(target) ? scheduleNotes(draft, names) : ordinaryNotes(draft, names, target)
  if ([...names].some((name) => DEAD_LETTER_HEADERS.test(name))) {
    const isEmpty = isNull(draft.key) && isNull(draft.value)
    notes.push({
      text:
        `This dead letter ${isEmpty ? "lacks the original's key and value" : 'keeps its error headers'}, ` +
        "and stays pending. Redrive, on the queue's page, sends the original and marks the dead letter as done.",
      headers: DEAD_LETTER_HEADERS,
    })
  }
  if (names.has(SCHEDULE_SOURCE_HEADER)) {
    notes.push({
      text: `A consumer that skips duplicates by their ${SCHEDULE_SOURCE_HEADER} header will skip this message.`,
      headers: SCHEDULE_COPY_HEADERS,
    })
  }
  return [...notes, ...PARTS.flatMap((part) => schemaNotes(draft, part, schemas))]
}

/** Without DescribeConfigs the configs are empty, and the name is the only sign. */
function isScheduleTopic({ name, cleanupPolicy, configs }: ResendTarget): boolean {
  if (Object.keys(configs).length > 0) return SCHEDULE_TARGET_CONFIG in configs
  return cleanupPolicy === 'compact' && name.endsWith(SCHEDULE_TOPIC_SUFFIX)
}

function scheduleNotes(draft: MessageDraft, names: ReadonlySet<string>): ResendNote[] {
  const isDeduplicated = names.has(DEDUPLICATION_ID_HEADER)
  if (isNull(draft.value)) {
    const effect = isDeduplicated ? 'ends the deduplication window' : 'cancels the pending schedule with this key'
    return [{ text: `In a schedule topic, a null value ${effect}.` }]
  }
  const text =
    'In a schedule topic, this replaces the pending schedule with the same key, and is delivered at once if its time has passed.'
  const dropped = "It is dropped if its deduplication id's window is still open."
  return [{ text: isDeduplicated ? `${text} ${dropped}` : text }]
}

function ordinaryNotes(draft: MessageDraft, names: ReadonlySet<string>, target: ResendTarget): ResendNote[] {
  const notes: ResendNote[] = []
  if (target.cleanupPolicy.includes('compact') && !isNull(draft.key)) {
    const effect = isNull(draft.value) ? 'tombstone deletes the key' : "message replaces the key's newest value"
    notes.push({ text: `${target.name} is compacted, so this ${effect}.` })
  }
  if (SCHEDULING_HEADERS.some((name) => names.has(name))) {
    notes.push({
      text: 'Scheduling headers work only in a schedule topic. Any other topic delivers the message at once, or refuses it.',
      headers: SCHEDULE_HEADERS,
    })
  }
  return notes
}

function schemaNotes(draft: MessageDraft, part: Part, schemas: TopicSchemas): ResendNote[] {
  const encodedWith = encodingSchemaOf(draft, part, schemas)
  const subject = encodedWith?.subject ?? (isEdited(draft[part]) ? undefined : draft[part].decoded?.subject)
  const expected = schemas[part]?.subject
  const notes: ResendNote[] = []
  if (expected !== undefined && subject !== expected && !isNull(draft[part])) {
    const actual = subject === undefined ? 'is not known to have it' : `has ${subject}`
    notes.push({ text: `The topic's ${part}s have the schema ${expected}, but this ${part} ${actual}.` })
  }
  const idHeader = `__${part}_schema_id`
  if (encodedWith !== undefined && draft.headers.some(({ name }) => name === idHeader)) {
    notes.push({ text: `The edited ${part} carries its schema id itself, so the header ${idHeader} is left out.` })
  }
  return notes
}
