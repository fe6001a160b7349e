// What `chronik restore` prints: its plan, its warnings and its summary.
//
// A *pinned* config is an override that preserves a default of the old cluster. In a plan, `missing` topics are still
// to be created, and an earlier run has started the `begun` ones. `formerName` and `formerId` identify a topic in the
// backup.

import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import { SIGNATURE_REQUIRED_CONFIG } from '#foundation/base/config/topic/webhook-configs.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { twoReplicasWarnings } from '#foundation/base/two-replicas.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import { WEBHOOK_SCHEMES } from '#foundation/security/webhooks/webhook.ts'
import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import type { TopicToRestore } from '#side-processes/restore/chosen-topics.ts'
import { cutWarningsOf } from '#side-processes/restore/cut-choice.ts'
import type { TransactionAbortedByRestore } from '#side-processes/restore/finish-topic.ts'
import { namesOf, type RestorePlanWarning } from '#side-processes/restore/plan-warnings.ts'
import type { RestoreFailure } from '#side-processes/restore/restore-failures.ts'
import type { RestorePlan } from '#side-processes/restore/restore-plan.ts'
import type { RestoredCluster } from '#side-processes/restore/restore-run.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import { formatTimeToSecond } from './backup-copy.ts'
import { cutLines, otherTopicsLines, summarizeCut } from './cut-report.ts'
import { staleLines } from './staleness-report.ts'
import { lackingTombstonesText } from '#side-processes/backup/topic-cleanup.ts'

const ABORTED_SHOWN = 1000
const ACCESS_SHOWN = 1000
const NO_REGISTRY =
  'the backup has no schemas: if the old cluster registered some later, reserve their ids before clients connect ' +
  '(docs/guides/schema-registry.md#storage-backup-and-restore)'

export function restorePlanText(plan: RestorePlan, leftOut: readonly string[]): string {
  const { missing, begun, complete } = plan
  return textOf([
    ...missing.flatMap((topic) => topicLines(topic, plan)),
    ...begun.map(({ name }) => `${name}: resumes an earlier restore`),
    ...Array.from(plan.configChanges, ([name, configs]) => `${name}: sets ${configsText(configs)}`),
    ...complete.map(({ name }) => `${name}: restored by an earlier run`),
    `${bytesText(plannedBytes(plan))} in ${plural(begun.length + missing.length, 'topic')}`,
    ...compactionLines(plan),
    ...cutLines(plan.transactions.cut),
    ...(plan.hasTransactions
      ? ['transactions that are open at the end of the backup will be aborted, and listed']
      : []),
    ...[...plan.leftOut, ...leftOut].map((what) => `left out: ${what}`),
    ...tableLines(plan),
    ...(plan.lacksRegistry ? [NO_REGISTRY] : []),
    ...accessLines(plan),
    ...warningLines(plan),
  ])
}

export function diskSpaceText({ space: { neededBytes, smallestDisk: disk } }: Pick<RestorePlan, 'space'>): string {
  const available =
    disk === undefined || disk.availableBytes === Infinity
      ? 'no node reports its free space'
      : `node ${disk.nodeId} has the least, with ${bytesText(disk.availableBytes)} available`
  return `disk space: a node needs about ${bytesText(neededBytes)}; ${available}`
}

function summarizeCompactions({ begun, missing, space }: Pick<RestorePlan, 'begun' | 'missing' | 'space'>) {
  return [...begun, ...missing].flatMap(({ name: topic, formerId }) => {
    const results = [...(space.compactions.get(formerId)?.partitions.values() ?? [])]
    const sumOf = (field: 'records' | 'tombstones' | 'unreadTombstones'): number =>
      results.reduce((sum, result) => sum + result[field], 0)
    return results.length === 0
      ? []
      : [
          {
            topic,
            records: sumOf('records'),
            tombstones: sumOf('tombstones'),
            unreadTombstones: sumOf('unreadTombstones'),
          },
        ]
  })
}

const compactionLines = (plan: RestorePlan): string[] =>
  summarizeCompactions(plan).map(
    ({ topic, records, tombstones }) =>
      `compacted  ${topic}: without ${plural(records - tombstones, 'superseded or aborted record')}` +
      (tombstones === 0 ? '' : `, and ${plural(tombstones, 'tombstone')} older than delete.retention.ms`),
  )

function topicLines(topic: TopicToRestore, { effective }: RestorePlan): string[] {
  const { name, formerName, partitions, replicationFactor } = topic
  const retention = (['cleanup.policy', 'retention.ms', 'retention.bytes'] as const).map(
    (config) => `${config}=${effective.valueOf(topic, config)}`,
  )
  const pinned = configsText(effective.pinned(topic))
  const from = name === formerName ? '' : ` (from ${formerName})`
  return [
    `${name}${from}: ${plural(partitions, 'partition')}, ${plural(replicationFactor, 'replica')}, ${retention.join(', ')}`,
    ...(pinned.length === 0 ? [] : [`  set on the topic, because this cluster's defaults differ: ${pinned}`]),
  ]
}

export function restoreSummaryText(restored: RestoredCluster, plan: RestorePlan, leftOut: readonly string[]): string {
  const { topics, partitions, bytes, groups, settings } = restored
  const pinned = plan.missing.filter((topic) => Object.keys(plan.effective.pinned(topic)).length > 0)
  const changed = Map.groupBy(
    plan.missing.filter((topic) => topic.replicationFactor !== topic.formerReplicationFactor),
    (topic) => `${topic.replicationFactor} instead of ${topic.formerReplicationFactor}`,
  )
  return textOf([
    `topics     ${topics}, with ${plural(partitions, 'partition')}`,
    `records    ${bytesText(bytes)}`,
    `groups     ${groups}`,
    ...(settings === undefined
      ? []
      : [
          `users      ${settings.users}`,
          `ACLs       ${settings.accessRules}`,
          `quotas     ${settings.quotas}`,
          `configs    ${settings.configs} cluster-wide${restored.groupConfigs === 0 ? '' : `, ${restored.groupConfigs} of groups`}`,
        ]),
    ...backupEndLines(restored, plan),
    ...webhookLines(plan),
    ...cutLines(plan.transactions.cut),
    ...Array.from(changed, ([how, some]) => `replicas   ${how} for ${namesOf(some.map(nameOf))}`),
    ...(pinned.length === 0
      ? []
      : [
          `retention and limits are set as topic configs, because this cluster's defaults differ, for ${namesOf(pinned.map(nameOf))}`,
        ]),
    ...compactionLines(plan),
    ...restored.schedules.map((note) => `schedules: ${note}`),
    ...[...restored.leftOut, ...leftOut].map((what) => `left out: ${what}`),
    ...tableLines(plan),
    ...(plan.lacksRegistry ? [NO_REGISTRY] : []),
    ...accessLines(plan),
    ...warningLines(plan),
    ...abortedTransactionLines(restored.aborted, plan),
  ])
}

function backupEndLines({ topics, groups }: RestoredCluster, { backup }: RestorePlan): string[] {
  const offsetsMs = backup.cut?.atMs ?? backup.offsetsReadMs
  const progress =
    offsetsMs < 0 ? 'their backed-up progress' : `their progress at about ${formatTimeToSecond(offsetsMs)}`
  return [
    ...(topics === 0
      ? []
      : [
          `up to      ${formatTimeToSecond(backup.recordsUpToMs)}: later writes may be missing, even if they were acknowledged`,
        ]),
    ...(groups === 0
      ? []
      : [`repeats    consumers and workers resume from ${progress}, and repeat what they finished later`]),
  ]
}

const webhookTopicsOf = ({ missing, begun, complete }: RestorePlan): string[] =>
  [...complete, ...begun, ...missing]
    .filter(({ configs }) => configs[SIGNATURE_REQUIRED_CONFIG]?.trim().toLowerCase() === 'true')
    .map(nameOf)

function webhookLines(plan: RestorePlan): string[] {
  const command = (topic: string): string => `"chronik webhook set ${topic} --scheme <${WEBHOOK_SCHEMES.join('|')}>"`
  const level = activeFeatureLevelOf(plan.metadata)
  // The backup of a cluster at these levels does not say which topics had a secret.
  if (level >= FeatureLevel.WEBHOOKS && level < FeatureLevel.SAFE_DEFAULTS)
    return [`webhooks   a backup has no webhook secrets; if a topic had one, run ${command('<topic>')}`]
  return webhookTopicsOf(plan).map(
    (name) => `webhooks   ${name} refuses webhooks until ${command(name)} sets its sender's secret`,
  )
}

function tableLines({ missing, begun }: RestorePlan): string[] {
  const names = [...begun, ...missing]
    .filter(({ name, formerName, configs }) => name === formerName && (configs[ICEBERG_MODE_CONFIG] ?? 'off') !== 'off')
    .map(nameOf)
  if (names.length === 0) return []
  return [
    `the Iceberg tables of ${namesOf(names)} stay with the old cluster: if this one replaces it, continue them with ` +
      '"chronik iceberg takeover --all" after the restore, best before producers start',
  ]
}

/** `restored` is undefined for a dry run. */
export function restoreJson(
  restored: RestoredCluster | undefined,
  plan: RestorePlan,
  { leftOut, failures }: { readonly leftOut: readonly string[]; readonly failures: readonly RestoreFailure[] },
): string {
  // `copy` names what is restored: one full backup with its increments.
  const { copy, clusterId, recordsUpToMs: upToMs } = plan.backup
  const planned = [...plan.begun, ...plan.missing]
  const { skipped } = plan
  const skippedGroups = restored?.skippedGroups ?? null
  const report = {
    ok: failures.length === 0,
    isComplete: failures.length + skipped.length + (skippedGroups?.length ?? 0) === 0,
    isDryRun: restored === undefined,
    copy,
    clusterId,
    upToMs,
    cut: summarizeCut(plan.transactions.cut),
    topics: restored?.topics ?? planned.length,
    partitions: restored?.partitions ?? planned.reduce((sum, { partitions }) => sum + partitions, 0),
    bytes: restored?.bytes ?? plannedBytes(plan),
    groups: restored?.groups ?? null,
    aborted: restored?.aborted.map((transaction) => ({ ...transaction, commits: transaction.commits ?? 0 })) ?? null,
    stale: plan.stale,
    schedules: restored?.schedules ?? [],
    webhooks: webhookTopicsOf(plan),
    skipped: skipped.map(nameOf),
    skippedGroups,
    compacted: summarizeCompactions(plan),
    disk: { neededBytes: plan.space.neededBytes, availableBytes: plan.space.smallestDisk?.availableBytes ?? null },
    leftOut: [...(restored ?? plan).leftOut, ...leftOut],
    warnings: [...tableLines(plan), ...accessLines(plan), ...warningLines(plan)].map((line) =>
      line.replace(/^warning: /, ''),
    ),
    problems: failures.map(({ what, error }) => `${what}: ${error.message}`),
  }
  return `${JSON.stringify(report)}\n`
}

const plannedBytes = ({ begun, missing, bytes }: RestorePlan): number =>
  [...begun, ...missing].reduce((sum, { formerId }) => sum + (bytes.byTopic.get(formerId) ?? 0), 0)

/**
 * Lists the users, ACLs and quotas that stay removed. For a cluster in use, it also lists the added ones: an operator
 * may have removed them after a restore by an earlier version, which kept no record of them.
 */
function accessLines({ access, isInUse }: RestorePlan): string[] {
  const listed = (heading: string, items: RestorePlan['access']['added']): string[] => {
    const more = items.length - ACCESS_SHOWN
    const lines = [...items.slice(0, ACCESS_SHOWN).map(({ text }) => text), ...(more > 0 ? [`and ${more} more`] : [])]
    return items.length === 0 ? [] : [heading, ...lines.map((line) => `  ${line}`)]
  }
  return [
    ...listed(
      'left out, because they were removed from this cluster (--restore-removed brings them back):',
      access.removed,
    ),
    ...listed('warning: this cluster is in use, and the restore adds to it:', isInUse ? access.added : []),
  ]
}

export function abortedTransactionLines(
  aborted: readonly TransactionAbortedByRestore[],
  { transactions }: RestorePlan,
): string[] {
  if (aborted.length === 0) return []
  const more = aborted.length - ABORTED_SHOWN
  return [
    transactions.cut === undefined
      ? 'warning: these transactions were open at the end of the backup and are aborted; other partitions may have them as committed:'
      : 'these transactions had not committed at the cut, and are aborted in all their partitions:',
    ...aborted
      .slice(0, ABORTED_SHOWN)
      .map(
        ({ topic, partition, producerId, firstOffset, commits }) =>
          `  ${topic}-${partition}: producer ${producerId}, from offset ${firstOffset}` +
          (commits === undefined ? '' : `, with ${plural(commits, 'commit')} after the cut`),
      ),
    ...(more > 0 ? [`  and ${more} more, which --json lists`] : []),
  ]
}

const OFFSETS_HELD_BACK =
  'the groups resume from before the partitions became stale, and process their input since then again ' +
  '(if no application writes to those partitions, --latest-offsets avoids that)'

const offsetsAheadText = (groups: readonly string[]): string =>
  `the offsets of ${plural(groups.length, 'group')} are newer than the stale partitions, so an application that writes to one of those ` +
  `may skip input whose output is missing: ${namesOf(groups)}`

function warningLines({
  backup,
  transactions,
  warnings,
  skipped,
  keptBy,
  stale,
  holdsOffsetsBack,
  groupsAhead,
  space,
  begun,
  missing,
}: RestorePlan): string[] {
  const named = (kind: RestorePlanWarning['kind']): string[] =>
    warnings.filter((warning) => warning.kind === kind).map(({ topic }) => topic)
  const [unknown, single] = [named('unknown-retention'), named('one-replica')]
  const mayFillDisk = space.neededBytes > (space.smallestDisk?.availableBytes ?? Infinity)
  const lines = [
    ...(skipped.length === 0
      ? []
      : [`this run adds no records to topics that already exist: ${namesOf(skipped.map(nameOf))}`]),
    ...Array.from(
      keptBy,
      ([name, configs]) =>
        `${name} gets ${configsText(configs)}, and grows until you set a limit with "chronik topic alter"`,
    ),
    ...(mayFillDisk ? [`the restore may have to wait for ${diskSpaceText({ space })}`] : []),
    ...summarizeCompactions({ begun, missing, space })
      .filter(({ unreadTombstones }) => unreadTombstones > 0)
      .map(
        ({ topic, unreadTombstones }) =>
          `lagging groups of ${topic} miss up to ${plural(unreadTombstones, 'deletion')} for lack of disk space: ` +
          'rebuild their state, or restore onto larger disks',
      ),
    ...cutWarningsOf(transactions),
    ...otherTopicsLines(transactions, backup),
    ...staleLines(stale),
    ...(holdsOffsetsBack ? [OFFSETS_HELD_BACK] : []),
    ...(groupsAhead.length === 0 ? [] : [offsetsAheadText(groupsAhead)]),
    ...warnings.flatMap(planWarningLines),
    ...(unknown.length === 0
      ? []
      : [
          `the backup does not record the old cluster's default retention, so nothing expires in ${namesOf(unknown)}: ` +
            'set their retention with --topic-config, or afterwards with "chronik topic alter"',
        ]),
    ...(single.length === 0
      ? []
      : [`${namesOf(single)}: the replication factor is 1; raise it with "chronik topic alter --replication-factor"`]),
    ...twoReplicasWarnings(named('two-replicas')),
  ]
  return lines.map((line) => `warning: ${line}`)
}

export function planWarningLines(warning: RestorePlanWarning): string[] {
  if (warning.kind === 'lacking-tombstones') return [lackingTombstonesText(warning.topic)]
  if (warning.kind === 'doubtful-schemas') return [`topic ${warning.topic}: ${warning.doubt}`]
  if (warning.kind === 'missing-subject') {
    const { topic, field, subject, unreadable } = warning
    const lacks = unreadable === undefined ? 'lacks' : `may lack (${unreadable})`
    return [
      `topic ${topic} validates its ${field}s with subject ${subject}, which this cluster's registry ${lacks}: its records are ` +
        `restored, but producers are refused until the schema is registered or chronik.${field}.payload.validation is warn or off`,
    ]
  }
  if (warning.kind !== 'lost-records') return []
  return [
    `the old cluster lost backed-up records of ${warning.topic}: --at "${formatLocalTime(warning.atMs)}" still has them`,
  ]
}

const configsText = (configs: TopicToRestore['configs']): string =>
  Object.entries(configs)
    .map(([key, value]) => `${key}=${value}`)
    .join(', ')

const nameOf = ({ name }: TopicToRestore): string => name

const textOf = (lines: readonly string[]): string => `${lines.join('\n')}\n`
