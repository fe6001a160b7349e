// DescribeConfigs (key 32): returns the configs of topics, brokers and other resources. v1: synonyms and sources; v3:
// types and documentation.

import { defineApi } from '../message.ts'
import { array, bool, field, int16, int32, int8, nullable, string, struct } from '../schema.ts'

/** The tag of a Chronik extension, in the request and the response: whether a topic has a webhook secret. */
const WEBHOOK_TAG = 10_000

const describeConfigsResource = struct([
  field('resourceType', int8),
  field('resourceName', string),
  field('configurationKeys', nullable(array(string))),
])

const describeConfigsSynonym = struct([field('name', string), field('value', nullable(string)), field('source', int8)])

const describeConfigsResourceResult = struct([
  field('name', string),
  field('value', nullable(string)),
  field('readOnly', bool),
  field('configSource', int8, { default: -1 }),
  field('isSensitive', bool),
  field('synonyms', array(describeConfigsSynonym)),
  field('configType', int8, { since: 3, default: 0, ignorable: true }),
  field('documentation', nullable(string), { since: 3, ignorable: true }),
])

const describeConfigsResult = struct([
  field('errorCode', int16),
  field('errorMessage', nullable(string)),
  field('resourceType', int8),
  field('resourceName', string),
  field('configs', array(describeConfigsResourceResult)),
  field('hasWebhook', bool, { tag: WEBHOOK_TAG, since: 4, default: false, ignorable: true }),
])

export const describeConfigs = defineApi({
  name: 'DescribeConfigs',
  versions: [1, 4],
  request: struct([
    field('resources', array(describeConfigsResource)),
    field('includeSynonyms', bool, { default: false }),
    field('includeDocumentation', bool, { since: 3, default: false }),
    field('includeWebhooks', bool, { tag: WEBHOOK_TAG, since: 4, default: false, ignorable: true }),
  ]),
  response: struct([field('throttleTimeMs', int32, { default: 0 }), field('results', array(describeConfigsResult))]),
})
