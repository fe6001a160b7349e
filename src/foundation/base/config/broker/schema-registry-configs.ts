// The broker configs of the schema registry, and the topic configs of payload validation and of schema id validation.
// The latter have Confluent's names.

import { parseListenHostPort } from '../../hosts.ts'
import { booleanConfig, enumConfig, intConfig, longConfig, stringConfig } from '../definition.ts'

const MIB = 1024 * 1024

export const schemaRegistryConfigs = {
  'chronik.schema.registry.address': stringConfig({
    default: '',
    documentation:
      'A host:port, such as 0.0.0.0:8081, at whose root the node serves the schema registry to any caller that ' +
      'reaches it.',
    refuse: (value) =>
      value === '' || (parseListenHostPort(value)?.port ?? Infinity) <= 65_535
        ? undefined
        : 'give a host and a port, such as 0.0.0.0:8081',
  }),
  'chronik.schema.registry.replication.factor': intConfig({
    default: -1,
    min: -1,
    documentation:
      'The replication factor of __chronik_schemas. It applies when the topic is created. With -1, it is derived ' +
      'as for offsets.topic.replication.factor.',
    refuse: (value) =>
      value === 0 ? 'give a positive replication factor, or -1 to derive it from the cluster size' : undefined,
  }),
  'chronik.schema.registry.bytes.max': longConfig({
    default: 256 * MIB,
    min: 1,
    documentation:
      'The maximum size of the schema registry, which each of its replicas keeps in memory. A version counts as ' +
      'its text plus about 800 bytes. A small chronik.memory.bytes lowers the default.',
  }),
  'chronik.schema.registry.schema.bytes.max': intConfig({
    default: MIB,
    min: 1,
    max: MIB,
    documentation: 'The maximum size of one schema.',
  }),
  'chronik.schema.registry.versions.max': intConfig({
    default: 10_000,
    min: 1,
    max: 10_000,
    documentation: 'The maximum number of versions of one subject, including soft-deleted ones.',
  }),
  'chronik.schema.registry.contexts.max': intConfig({
    default: 1000,
    min: 0,
    max: 10_000,
    documentation:
      'The maximum number of schema contexts beside the default one. A deleted context still counts, because its ids ' +
      'stay reserved.',
  }),
}

const TOPIC_NAME_STRATEGY = 'io.confluent.kafka.serializers.subject.TopicNameStrategy'

export const SUBJECT_NAME_STRATEGIES = {
  [TOPIC_NAME_STRATEGY]: 'topic',
  'io.confluent.kafka.serializers.subject.RecordNameStrategy': 'record',
  'io.confluent.kafka.serializers.subject.TopicRecordNameStrategy': 'topic-record',
} as const

const validation = (field: string) =>
  booleanConfig({
    default: false,
    documentation:
      `Whether the broker rejects a batch with a ${field} that has no schema id registered for the topic. ` +
      `A null ${field} is accepted.`,
  })

export const payloadValidationConfigOf = <Field extends 'key' | 'value'>(field: Field) =>
  `chronik.${field}.payload.validation` as const
export const PLAIN_JSON_SUBJECT_CONFIG = 'chronik.value.schema.subject'

/** `overrideOf` returns the text of a topic's override. */
export const isPayloadValidationOn = (overrideOf: (name: string) => string | null | undefined): boolean =>
  (['key', 'value'] as const).some(
    (field) => (overrideOf(payloadValidationConfigOf(field)) ?? 'off').trim().toLowerCase() !== 'off',
  )

const payloadValidation = (field: string) =>
  enumConfig({
    default: 'off',
    values: ['off', 'warn', 'reject'],
    documentation:
      `Whether the broker checks each ${field} against its schema. With warn, it counts the invalid ones. With ` +
      `reject, an invalid ${field} fails its batch. A null ${field} is valid.`,
  })

const strategy = (field: 'key' | 'value') =>
  enumConfig({
    default: TOPIC_NAME_STRATEGY,
    values: Object.keys(SUBJECT_NAME_STRATEGIES) as (keyof typeof SUBJECT_NAME_STRATEGIES)[],
    documentation: `How id and payload validation derive the subject under which a ${field}'s schema id must be registered.`,
  })

export const schemaValidationConfigs = {
  'chronik.key.payload.validation': payloadValidation('key'),
  'chronik.value.payload.validation': payloadValidation('value'),
  [PLAIN_JSON_SUBJECT_CONFIG]: stringConfig({
    default: '',
    documentation:
      'The subject whose JSON Schemas chronik.value.payload.validation applies to values without a schema id. Any ' +
      'of its last ten live versions may match. Without a subject, such values are invalid.',
    refuse: (value) =>
      /^(:\.[\w.-]{0,254}:)?(?!:[.*]|\*$)\P{Cc}{1,512}$|^$/u.test(value) && value.isWellFormed()
        ? undefined
        : 'give the name of a subject, such as orders-value, with up to 512 characters',
  }),
  'confluent.key.schema.validation': validation('key'),
  'confluent.key.subject.name.strategy': strategy('key'),
  'confluent.schema.validation.context.name': stringConfig({
    default: 'default',
    documentation: 'The schema context in which schema id validation and payload validation look up ids and subjects.',
    refuse: (value) =>
      /^\.?[\w.-]{1,254}$/.test(value)
        ? undefined
        : "give a context name of up to 254 ASCII letters, digits, '.', '_' and '-'",
  }),
  'confluent.value.schema.validation': validation('value'),
  'confluent.value.subject.name.strategy': strategy('value'),
}
