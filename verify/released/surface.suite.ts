// Checks that every name which a user's program can depend on in the last release still exists: commands and flags, HTTP routes and
// their fields, configs and their values, metrics and their labels, alerts, Helm values, and the package's entry points and their exports.
// The `chronik` commands in that release's manual must still parse.
//
//   node --test verify/released/surface.suite.ts

import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { findUnparsableCommands } from '../../harness/docs/parse-commands.ts'
import { ROOT } from '../../harness/paths.ts'
import { buildRelease, whyReleasesMissing } from '../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../harness/released/releases.ts'
import { type Surface, SURFACES } from './surfaces.ts'

/** BullMQ's members, which 0.8.0 declared only to warn that it lacked them. They were undefined then, too. */
const PLACEHOLDERS = {
  Queue: `
    addJobLog client closing count databaseType defaultJobOptions disconnect drain exportPrometheusMetrics
    getActive getActiveCount getCompleted getCompletedCount getCountsPerPriority getDebounceJobId
    getDeduplicationJobId getDelayed getDelayedCount getDependencies getFailed getFailedCount getJobCountByTypes
    getJobLogs getJobSchedulersCount getMeta getMetrics getPrioritized getPrioritizedCount getQueueEvents
    getRanges getRateLimitTtl getRepeatableJobs getVersion getWaiting getWaitingChildren getWaitingChildrenCount
    getWaitingCount getWorkers getWorkersCount isMaxed jobScheduler jobsOpts keys metaValues obliterate opts
    promoteJobs qualifiedName rateLimit recordJobCountsMetric redisVersion removeDebounceKey
    removeDeprecatedPriorityKey removeOrphanedJobs removeRateLimitKey removeRepeatable removeRepeatableByKey
    repeat scripts toKey token trace trimEvents updateJobProgress`,
  Worker: `
    cancelAllJobs cancelJob client closing databaseType delay disconnect extendJobLocks getNextJob id jobScheduler
    keys minimumBlockTimeout opts processJob qualifiedName rateLimit redisVersion repeat run scripts
    startStalledCheckTimer toKey trace`,
}

/** The breaks whose upgrade step is in the changelog, by surface. Empty this at each release. */
const INTENDED_BREAKS: Readonly<Record<string, readonly string[]>> = {
  'HTTP routes': [
    // Only a node that is older than the last release could cause these values.
    'gone: GET /cluster/scrub 200 application/json.nodes[].problem = "unsupported"',
    'gone: POST /cluster/scrub 200 application/json.nodes[].problem = "unsupported"',
    'gone: GET /cluster/top 200 application/json.missingNodes[].reason = "too-old"',
    ...[
      'POST /topics/{name}/records 201',
      'POST /topics/{name}/records/batch 200',
      'POST /groups/{id}/offsets 200',
    ].flatMap((response) => ['warnings', 'warnings[]'].map((field) => `gone: ${response} application/json.${field}`)),
  ],
  configs: ['gone: http.metrics, default all'],
  'library exports': Object.entries(PLACEHOLDERS).flatMap(([owner, names]) =>
    names.match(/\w+/g)!.map((name) => `gone: queue ${owner}#${name}`),
  ),
}

function breaksOf(released: Surface, current: Surface): string[] {
  const offers = new Set(current.offers)
  const demands = current.demands.filter(({ of, what }) => {
    return released.offers.includes(of) && !released.demands.some((old) => old.of === of && old.what === what)
  })
  const narrowed = released.ranges.filter(({ of, min, max }) => {
    return current.ranges.some((now) => now.of === of && (now.min > min || now.max < max))
  })
  return [
    ...[...new Set(released.offers)].filter((offer) => !offers.has(offer)).map((offer) => `gone: ${offer}`),
    ...demands.map(({ of, what }) => `newly required: ${of} ${what}`),
    ...narrowed.map(({ of }) => `narrower range: ${of}`),
  ]
}

for (const [name, surfaceOf] of Object.entries(SURFACES)) {
  test(`the ${name} of ${LAST_RELEASE.version} remain`, { skip: whyReleasesMissing() ?? false }, async (t) => {
    const released = await surfaceOf(buildRelease(LAST_RELEASE))
    assert.notEqual(released.offers.length, 0)
    t.diagnostic(`${released.offers.length} facts`)
    assert.deepEqual(breaksOf(released, await surfaceOf(ROOT)).toSorted(), INTENDED_BREAKS[name]?.toSorted() ?? [])
  })
}

test(
  `the commands in the manual of ${LAST_RELEASE.version} parse`,
  { skip: whyReleasesMissing() ?? false },
  async () => {
    const cwd = buildRelease(LAST_RELEASE)
    const pages = globSync(['README.md', 'docs/**/*.md'], { cwd, exclude: ['docs/decisions'] })
    assert.ok(pages.length > 20)
    const problems: string[] = []
    for (const page of pages) {
      const found = await findUnparsableCommands(readFileSync(join(cwd, page), 'utf8'))
      problems.push(...found.map((problem) => `${page}: ${problem}`))
    }
    assert.deepEqual(problems, [])
  },
)

test('a removed name, a new requirement and a narrower range are breaks', () => {
  const released = { offers: ['a', 'b'], demands: [], ranges: [{ of: 'a', min: 0, max: 9 }] }
  const demands = ['a', 'c'].map((of) => ({ of, what: 'x' }))
  const current = { offers: ['a', 'c'], demands, ranges: [{ of: 'a', min: 1, max: 9 }] }
  assert.deepEqual(breaksOf(released, current), ['gone: b', 'newly required: a x', 'narrower range: a'])
})
