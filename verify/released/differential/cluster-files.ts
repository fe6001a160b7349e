// Random cluster files, and the command lines that export and apply them.

import { stringify } from 'yaml'
import { RELEASE_0_6 } from '../../../harness/released/releases.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { drawProtection, drawSetup, drawStagingSetup, PIPELINE, withCaller } from './command-lines.ts'
import type { Comparison } from './comparison.ts'
import { SUPERUSER } from './deployment.ts'
import {
  BROKER_CONFIGS,
  drawConfigs,
  GROUP_CONFIGS,
  GROUPS,
  OPERATIONS,
  optional,
  repeat,
  SCHEMAS,
  SUBJECTS,
  subsetOf,
  TOPIC_CONFIGS,
  TOPICS,
  USERS,
} from './draw.ts'
import type { Script, Step } from './scripts.ts'

interface Section {
  readonly draw: (random: Prng) => unknown
  readonly pruneScopes: readonly string[]
}

const drawEntries = (random: Prng, names: readonly string[], draw: () => object): object =>
  Object.fromEntries(subsetOf(random, names, 0.6).map((name) => [name, draw()]))

const SECTIONS: Readonly<Record<string, Section>> = {
  topics: {
    draw: (random) =>
      drawEntries(random, [...TOPICS, 'team.fresh'], () => ({
        ...(random.chance(0.2) && { partitions: 2 + random.below(2) }),
        config: {
          ...(random.chance(0.1) && { 'retention.ms': null }),
          ...drawConfigs(random, TOPIC_CONFIGS, random.below(2)),
        },
      })),
    pruneScopes: ['topics', 'topics:team.*', 'topics:orders', 'topic-configs'],
  },
  users: {
    // The superuser stays, because it reads the state.
    draw: (random) => ({
      [SUPERUSER]: {},
      [PIPELINE]: {},
      ...drawEntries(random, USERS, () => ({ passwordEnv: 'PASSWORD' })),
    }),
    pruneScopes: ['users', 'users:a*', 'users:bob'],
  },
  acls: {
    draw: (random) =>
      repeat(random.below(4), () => ({
        principal: `User:${random.pick(USERS)}`,
        [random.pick(['allow', 'allow', 'deny'])]: random.pick([...OPERATIONS, 'all']),
        [random.pick(['topic', 'topic', 'subject'])]: random.pick([...TOPICS, 'team.']),
        prefix: random.chance(0.3),
      })),
    pruneScopes: ['acls', 'acls:User:alice', 'acls:User:b*', 'acls:topic:team.*'],
  },
  quotas: {
    draw: (random) =>
      subsetOf(random, USERS).map((user) => ({ user, config: { producer_byte_rate: random.pick([1 << 20, null]) } })),
    pruneScopes: ['quotas', 'quotas:alice'],
  },
  groups: {
    draw: (random) => drawEntries(random, GROUPS, () => ({ config: drawConfigs(random, GROUP_CONFIGS) })),
    pruneScopes: ['groups', 'groups:team.*'],
  },
  schemas: {
    draw: (random) =>
      drawEntries(random, SUBJECTS, () => ({
        type: 'avro',
        schema: random.pick(SCHEMAS),
        compatibility: random.pick(['NONE', 'NONE', 'BACKWARD']),
      })),
    pruneScopes: ['schemas', 'schemas:common', 'schemas:team.*'],
  },
}

const SECTIONS_SINCE_0_6: Readonly<Record<string, Section>> = {
  cluster: { draw: (random) => ({ config: drawConfigs(random, BROKER_CONFIGS) }), pruneScopes: [] },
  registry: { draw: (random) => ({ compatibility: random.pick(['NONE', 'FULL']) }), pruneScopes: [] },
}

/** What else a directory of cluster files may hold. */
const STRAY_FILES = Object.entries({
  'README.md': 'Ask the platform team.\n',
  'commented.yml': '# topics:\n#   team.clicks: {}\n',
  'blank-document.yaml': '---\n',
  'anchors.yaml': 'x-small: &small { partitions: 1 }\n',
  'no-quotas.yaml': 'quotas: []\n',
})

const sectionsOf = ({ release }: Comparison): [string, Section][] =>
  Object.entries({ ...SECTIONS, ...(release.level >= RELEASE_0_6.level && SECTIONS_SINCE_0_6) })

function drawApplyOptions({ random, release }: Comparison, scopes: readonly string[]): string {
  const consents = ['topic-deletion', 'shorter-retention', 'lockout', 'open-access']
  if (release.level >= RELEASE_0_6.level) consents.push('deny-removal', 'superuser-deletion', 'subject-in-use')
  return [
    random.chance(0.85) ? '--execute' : random.pick(['', '--check', '--validate']),
    ...scopes.map((scope) => `--prune ${scope}`),
    ...subsetOf(random, consents, random.pick([0, 0, 0.7, 1])).map((consent) => `--allow ${consent}`),
    optional(random, '--json'),
    optional(random, '--dev', 0.1),
  ].join(' ')
}

function drawApply(comparison: Comparison): Step {
  const { random } = comparison
  const sections = [...new Map(repeat(random.pick([1, 1, 2, 3]), () => random.pick(sectionsOf(comparison))))]
  const contents = Object.fromEntries(sections.map(([name, { draw }]) => [name, draw(random)]))
  const documents = sections.map(([name]) => [`${name}.yaml`, stringify({ [name]: contents[name] })] as const)
  const directory = [...documents, ...subsetOf(random, STRAY_FILES, 0.2)]
  const files = random.pick<Record<string, string>>([
    { [random.pick(['cluster.yaml', '-'])]: documents.map(([, text]) => text).join(random.pick(['', '---\n'])) },
    { 'cluster.json': JSON.stringify(contents) },
    Object.fromEntries(documents),
    Object.fromEntries(directory.map(([name, text]) => [`teams/${name}`, text])),
  ])
  const paths = new Set(Object.keys(files).map((path) => path.split('/')[0]))
  const scopes = sections.flatMap(([, { pruneScopes }]) => subsetOf(random, pruneScopes, 0.4))
  const line = `apply ${[...paths].join(' ')} ${drawApplyOptions(comparison, scopes)}`
  return withCaller(random, { line, files }, 0.5)
}

/** Exports production, and applies the file to it or to staging. */
function drawExport(comparison: Comparison, isStagingEmpty = false): Step[] {
  const { random } = comparison
  const only = random.chance(0.6) ? [] : subsetOf(random, sectionsOf(comparison)).map(([name]) => name)
  const scopes = subsetOf(random, Object.keys(SECTIONS), random.pick([0, 0, 0.3]))
  return [
    withCaller(random, { line: `export ${only.length > 0 ? `--only ${only.join()}` : ''}`, redirect: 'export.yaml' }),
    withCaller(random, {
      line: `apply export.yaml ${drawApplyOptions(comparison, scopes)}`,
      cluster: random.chance(0.8) ? 'staging' : 'production',
      readsReleasedFiles: random.chance(0.2),
      ...(isStagingEmpty && { note: 'empty staging' }),
    }),
  ]
}

/** Exports production, changes it by hand, and then checks and repairs it with that file. */
function drawDrift(comparison: Comparison): Step[] {
  const { random } = comparison
  const change = (): Step => {
    const sections = [...subsetOf(random, sectionsOf(comparison), 0.3), random.pick(sectionsOf(comparison))]
    const contents = Object.fromEntries(sections.map(([name, { draw }]) => [name, draw(random)]))
    return { line: 'apply hand.yaml --execute --allow shorter-retention', files: { 'hand.yaml': stringify(contents) } }
  }
  const defaults = (): Step[] =>
    comparison.release.level < RELEASE_0_6.level
      ? []
      : [{ line: `cluster config set log.retention.ms=${random.pick(BROKER_CONFIGS['log.retention.ms']!)} --yes` }]
  const readsReleasedFiles = random.chance(0.2)
  const apply = (options: string): Step => ({
    line: `apply export.yaml ${options}`,
    readsReleasedFiles,
    note: 'drifted',
  })
  return [
    ...defaults(),
    { line: 'export', redirect: 'export.yaml' },
    ...subsetOf(random, [change(), change(), ...defaults()], 0.6),
    apply('--check'),
    apply(`--execute ${optional(random, '--allow shorter-retention')}`),
    apply('--check'),
  ]
}

/** Protects a topic, and lowers its default in the same plan. Random files seldom do. */
function protectionWithDefault({ seed, release }: Comparison): Step[] {
  if (release.level < RELEASE_0_6.level || seed % 5 !== 0) return []
  const contents = {
    cluster: { config: { 'log.retention.ms': 7_200_000 } },
    topics: { vault: { config: { 'chronik.deletion.protection': true } } },
  }
  const files = { 'vault.yaml': stringify(contents) }
  return [
    { line: 'topic create vault', cluster: 'staging' },
    { line: 'apply vault.yaml --execute --allow shorter-retention', cluster: 'staging', files },
  ]
}

export function drawClusterFileScript(comparison: Comparison): Script {
  const { random } = comparison
  // An export has no passwords, so it applies only where its users exist.
  const users = [PIPELINE, ...USERS].map((user): Step => ({
    line: `user add ${user} --password-file secret`,
    cluster: 'staging',
  }))
  const staging = drawStagingSetup(random)
  return {
    setup: [...drawSetup(random, subsetOf(random, TOPICS, 0.8)), ...drawProtection(comparison), ...staging, ...users],
    steps: [
      ...(random.chance(0.4) ? drawDrift(comparison) : []),
      ...(random.chance(0.6) ? drawExport(comparison, staging.length === 0) : []),
      ...repeat(10, () => (random.chance(0.15) ? drawExport(comparison) : [drawApply(comparison)])).flat(),
      ...protectionWithDefault(comparison),
    ],
  }
}
