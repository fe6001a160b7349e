import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { chooseTopics, withFormerNames } from './chosen-topics.ts'
import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'

const backedUp = Object.entries({
  jobs: { 'chronik.queue.enable': 'true', 'chronik.queue.dead.letter.topic': 'dlq.jobs' },
  later: { 'chronik.schedule.target.topic': 'jobs' },
  'dlq.jobs': {},
  'dlq.jobs-redriven': {},
  'jobs-job-events': { 'chronik.job.events.enable': 'true' },
  other: {},
}).reduce((all, [name, own]) => {
  const topic = { name, id: name, isInternal: false, partitions: [], configs: new Map(Object.entries(own)) }
  return all.with(name, topic as unknown as TopicImage)
}, EMPTY_METADATA.topics)

test('companions follow the new name of their queue, and stay under the Denies of the old names', () => {
  const choice = { topics: ['jobs'], renames: new Map([['jobs', 'old']]) }
  const { chosen, problems } = chooseTopics({ ...EMPTY_METADATA, topics: backedUp }, choice, 1)
  const configs = Object.fromEntries(chosen.map(({ name, configs: own }) => [name, own]))
  assert.deepEqual(
    [Object.keys(configs).toSorted(), problems],
    [['dlq.old', 'dlq.old-redriven', 'later', 'old', 'old-job-events'], []],
  )
  assert.equal(configs['later']!['chronik.schedule.target.topic'], 'old')
  assert.equal(configs['old']!['chronik.queue.dead.letter.topic'], 'dlq.old')
  const metadata = { ...EMPTY_METADATA, topics: backedUp }
  const sourcesOf = (topics: typeof chosen) =>
    withFormerNames(metadata, topics).flatMap((topic) => topic.configs['chronik.former.sources'] ?? [])
  assert.deepEqual(sourcesOf(chosen).toSorted(), ['dlq.jobs', 'dlq.jobs-redriven', 'jobs', 'jobs-job-events'])
  assert.deepEqual(sourcesOf(chosen.filter(({ name }) => name === 'dlq.old')), ['jobs,dlq.jobs'])
})
