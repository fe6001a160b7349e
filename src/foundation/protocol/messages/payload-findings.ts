// Chronik's own API that asks a node what its payload validation has found (`base/features/payload-findings.ts`).

import { defineApi } from '../message.ts'
import { array, bool, field, int16, int32, int64, nullable, string, struct } from '../schema.ts'

const finding = struct([
  field('atMs', int64),
  field('partition', int32),
  field('offset', int64),
  field('message', string),
])

const topic = struct([
  field('topic', string),
  field('valid', int64),
  field('invalid', int64),
  field('skipped', int64),
  field('rejectedBatches', int64),
  field('latestInvalid', nullable(finding)),
  field('latestSkipped', nullable(finding)),
  field('latestRejected', nullable(struct([field('atMs', int64), field('message', string)]))),
])

export const describePayloadFindingsApi = defineApi({
  name: 'DescribePayloadFindings',
  versions: [0, 0],
  request: struct([
    /** Null asks for all topics. */
    field('topic', nullable(string)),
    /** How long the node may take to find `subjectWarnings`. With 0, it does not look for them. */
    field('subjectsWaitMs', int32, { default: 0 }),
    field('includeSubjects', bool, { tag: 0, default: false, ignorable: true }),
  ]),
  response: struct([
    field('throttleTimeMs', int32, { default: 0 }),
    field('errorCode', int16),
    /** When the node began to count. */
    field('sinceMs', int64),
    field('topics', array(topic)),
    /** How many further topics the node has findings of. */
    field('omittedTopics', int32),
    /** The topics whose subject for plain JSON is unusable. Every node would name the same ones. */
    field('subjectWarnings', array(struct([field('topic', string), field('message', string)]))),
    /** Those of `TOPIC-key` and `TOPIC-value` that exist, if the caller may write to the topic. */
    field('subjects', array(string), { tag: 0, default: [], ignorable: true }),
  ]),
})
