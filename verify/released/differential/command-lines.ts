// Random command lines: those that put a cluster in use, those that administer it, and backups and restores.

import { RELEASE_0_6 } from '../../../harness/released/releases.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { Comparison } from './comparison.ts'
import {
  BROKER_CONFIGS,
  COMPANIONS,
  configOptions,
  DAY_MS,
  drawConfigs,
  GROUP_CONFIGS,
  GROUPS,
  OPERATIONS,
  optional,
  QUEUE,
  repeat,
  SCHEMAS,
  SUBJECTS,
  subsetOf,
  TOPIC_CONFIGS,
  TOPICS,
  USERS,
} from './draw.ts'
import type { Script, Step } from './scripts.ts'
import { BACKUP_STORE } from './shell.ts'

/** A user who administers the cluster through ACLs, and is no superuser. */
export const PIPELINE = 'pipeline'
/** The Avro string "text" with schema id 1. `produce --schema` would encode it in a real thread, outside the simulation. */
const AVRO_RECORD = '00000000010874657874'
const SIMULATION_START_MS = Date.UTC(2026, 0, 1)

/** Every bit length is equally likely. */
const drawInteger = (random: Prng, bitsMax: number): string => String(Math.floor(2 ** (random.float() * bitsMax)))

/** Draws the text of a key or value for each format of `chronik produce`. */
const FORMATS: Readonly<Record<string, (random: Prng) => string>> = {
  string: (random) => random.pick(['plain', 'two words', '17', 'größe', '{"id":1}', '[1,2]', '"quoted"']),
  int32: (random) => drawInteger(random, 31),
  int64: (random) => drawInteger(random, 36),
  double: (random) => String(random.below(8) / 4),
  // These may begin like a schema id. The last two bytes keep them from being a valid record of that schema.
  hex: (random) =>
    `${repeat(1 + random.below(8), () => random.pick(['00', '00', '00', '01', '02', 'ff'])).join('')}ffff`,
}

function drawProduce(random: Prng, topic: string): Step {
  const produce = (options: string, drawLine: () => string, header = ''): Step => ({
    line: `produce ${topic} ${options} ${optional(random, random.pick(['-H origin=web', '-z gzip', '--acks 1']))}`,
    files: { '-': header + repeat(random.pick([1, 3, 12]), () => `${drawLine()}\n`).join('') },
  })
  const [keyFormat, drawKey] = random.pick(Object.entries(FORMATS))
  const [valueFormat, drawValue] = random.pick(Object.entries(FORMATS))
  const separator = random.pick([':', ',', '='])
  const formatted = (): Step =>
    produce(
      `-k ${separator} --key-format ${keyFormat} --value-format ${valueFormat}`,
      () => `${drawKey(random)}${separator}${drawValue(random)}`,
    )
  const drawAgedRecord = (): string => {
    const timestamp = SIMULATION_START_MS - random.pick([0, 2, 5]) * DAY_MS
    return JSON.stringify({ key: drawKey(random), value: random.pick(['text', null]), timestamp })
  }
  // A record without a key names its partition, which the producer would otherwise choose at random.
  return random.pick([
    formatted,
    formatted,
    formatted,
    () => produce('--json', drawAgedRecord),
    () => produce(`-p 0 ${optional(random, `-k ${separator}`, 0.2)}`, () => drawValue(random)),
    () => produce('--csv --key-column id', () => `${random.below(9)},text`, 'id,name\n'),
    () => produce('-k = --value-format hex', () => `${random.below(9)}=${AVRO_RECORD}`),
  ])()
}

function drawSchedule(random: Prng, topic: string): Step {
  const timing = random.pick(['--delay 5h', '--at 2027-01-01', '--delay 9h --deduplicate 1h'])
  return { line: `produce ${topic} ${timing} --id job-${random.below(2)}`, files: { '-': 'later\n' } }
}

const drawSchemaCommand = (random: Prng, words: string): Step => ({
  line: `schema ${words} schema.avsc --json`,
  files: { 'schema.avsc': random.pick(SCHEMAS) },
})

function drawAclOptions(random: Prng): string {
  const resource = random.pick([...TOPICS, '*', 'team. --prefix'])
  return `--user ${random.pick(USERS)} --${random.pick(['allow', 'deny'])} ${random.pick(OPERATIONS)} --topic ${resource}`
}

const toStep = (step: Step | string): Step => (typeof step === 'string' ? { line: step } : step)

/** Gives a cluster these topics with records and groups, and some schemas, users, ACLs and quotas. */
export function drawSetup(random: Prng, topics: readonly string[]): Step[] {
  const ofTopic = (topic: string): (Step | string)[] => {
    const configs = {
      ...drawConfigs(random, TOPIC_CONFIGS),
      ...(topic === QUEUE && { 'chronik.queue.enable': 'true', 'cleanup.policy': 'delete' }),
    }
    const uses =
      topic === QUEUE
        ? [
            drawSchedule(random, topic),
            `topic create dlq.${topic} --config errors.deadletterqueue.group.enable=true`,
            `group reset-offsets ${topic} --share --topic ${topic} --to-earliest --execute`,
          ]
        : [`consume ${topic} --group billing --from-beginning --until-end`]
    return [`topic create ${topic} ${configOptions(configs)}`, drawProduce(random, topic), ...subsetOf(random, uses)]
  }
  return [
    ...subsetOf(random, SUBJECTS).map((subject) => drawSchemaCommand(random, `register ${subject}`)),
    ...topics.flatMap(ofTopic),
    `user add ${PIPELINE} --password-file secret --allow all --topic * --group *`,
    `acl add --user ${PIPELINE} --cluster --allow ${random.pick(['all', 'alter,describe'])}`,
    ...subsetOf(random, USERS, 0.7).map((user) => `user add ${user} --password-file secret`),
    ...repeat(random.below(3), () => `acl add ${drawAclOptions(random)}`),
    ...subsetOf(random, ['quota set --user alice --produce 1000000'], 0.3),
  ].map(toStep)
}

/** Staging is empty, or in use with a topic of its own and some of production's. */
export function drawStagingSetup(random: Prng): Step[] {
  const steps = random.chance(0.3) ? [] : drawSetup(random, ['trial', ...subsetOf(random, TOPICS, 0.2)])
  return steps.map((step) => ({ ...step, cluster: 'staging' }))
}

/** Draws who runs the step, and with which terminal. */
export const withCaller = (random: Prng, step: Step, pipelineProbability = 0.25): Step => ({
  ...step,
  ...(random.chance(pipelineProbability) && { user: PIPELINE }),
  ...(random.chance(0.6) && { terminal: random.chance(0.7) ? 'unattended' : 'attended' }),
})

function drawCommand({ random, release }: Comparison): Step {
  const topic = random.pick(random.chance(0.8) ? TOPICS : [...COMPANIONS, 'fresh'])
  const [group, user, subject] = [random.pick(GROUPS), random.pick(USERS), random.pick(SUBJECTS)]
  const yes = optional(random, '--yes', 0.7)
  const topicConfigs = configOptions(drawConfigs(random, TOPIC_CONFIGS, 1 + random.below(2)))
  const position = random.pick(['--to-earliest', '--to-latest', '--to-offset 1', '--shift-by -1'])
  const scope = random.pick([`--topic ${topic}`, `--topic ${topic}:0`, `--topic ${topic} --share`, '--all-topics'])
  const families: (Step | string)[][] = [
    [`topic alter ${topic} ${topicConfigs}`],
    [
      `topic create ${topic} ${optional(random, '-p 2')} ${topicConfigs} ${optional(random, '--if-not-exists')}`,
      `topic alter ${topic} --partitions ${2 + random.below(3)} ${optional(random, topicConfigs, 0.2)}`,
      `topic alter ${topic} --reset-config ${random.pick(Object.keys(TOPIC_CONFIGS))}`,
      `topic trim ${topic} --before ${random.pick(['1 -p 0', 'end', '2025-12-29'])} ${yes}`,
      `topic delete ${topic} ${yes}`,
    ],
    [
      `group alter ${group} ${configOptions(drawConfigs(random, GROUP_CONFIGS, 1))}`,
      `group alter ${group} --reset-config ${random.pick(Object.keys(GROUP_CONFIGS))}`,
      `group reset-offsets ${group} ${scope} ${position} ${optional(random, '--execute', 0.8)} --json`,
      `group redrive ${QUEUE} ${optional(random, '--execute')} --json`,
      `group delete ${group} ${yes}`,
    ],
    [
      drawProduce(random, topic),
      drawSchedule(random, topic),
      `schedule cancel ${topic} job-${random.below(2)}`,
      `consume ${topic} --from-beginning --until-end ${optional(random, `--group ${group}`)} --json`,
    ],
    [
      `acl add ${drawAclOptions(random)}`,
      `acl add --user ${user} --topic ${topic} ${random.pick(['--producer', `--consumer --group ${group}`])}`,
      `acl remove --user ${user} ${yes}`,
      `user add ${user} --password-file secret`,
      `user delete ${user} ${yes}`,
      `quota set --user ${user} --${random.pick(['produce', 'consume'])} 2000000`,
      `quota remove --user ${user} ${yes}`,
      drawSchemaCommand(random, `${random.pick(['register', 'check'])} ${subject}`),
      `schema delete ${subject} ${optional(random, '--permanent')} ${yes} --json`,
    ],
    [
      ...['topic', 'group', 'acl', 'user', 'quota', 'schema', 'schedule'].map((noun) => `${noun} list`),
      `topic describe ${topic}`,
      `group ${random.pick(['describe', 'configs'])} ${group}`,
      `schema show ${subject}`,
      `schedule list ${topic}`,
      'cluster status --partitions',
    ].map((line) => `${line} --json`),
  ]
  if (release.level >= RELEASE_0_6.level) {
    const options = `${optional(random, '--node 1', 0.2)} ${optional(random, '--dry-run', 0.2)} ${yes}`
    families.push([
      `cluster config set ${configOptions(drawConfigs(random, BROKER_CONFIGS, 1), '')} ${options}`,
      `cluster config delete ${random.pick(Object.keys(BROKER_CONFIGS))} ${options}`,
      'cluster config describe --json',
      `topic alter ${topic} ${topicConfigs} --yes`,
      `topic alter ${topic} --config chronik.deletion.protection=${random.chance(0.8)} ${yes}`,
      `topic alter ${topic} --reset-config chronik.deletion.protection ${yes}`,
      `topic delete ${topic} --with-companions ${yes}`,
    ])
  }
  return withCaller(random, toStep(random.pick(random.pick(families))))
}

/** Protects some topics from deletion, if the release can. */
export function drawProtection({ random, release }: Comparison): Step[] {
  const topics = release.level >= RELEASE_0_6.level ? subsetOf(random, TOPICS, 0.3) : []
  return topics.map((topic) => ({ line: `topic alter ${topic} --config chronik.deletion.protection=true` }))
}

export function drawCommandScript(comparison: Comparison): Script {
  const setup = [...drawSetup(comparison.random, TOPICS), ...drawProtection(comparison)]
  return { setup, steps: repeat(20, () => drawCommand(comparison)) }
}

export function drawBackupScript({ random, release }: Comparison): Script {
  const store = `--store ${BACKUP_STORE}`
  const backup = (): Step => ({ line: `backup --once ${store} ${optional(random, '--new-base', 0.2)}` })
  const formats = subsetOf(random, Object.entries(FORMATS), 0.6)
  const ofFormats = formats.flatMap(([format, draw]): Step[] => [
    { line: `topic create ${format}` },
    {
      line: `produce ${format} -k = --${random.pick(['key', 'key', 'value'])}-format ${format}`,
      files: { '-': repeat(30, () => `${draw(random)}=${draw(random)}\n`).join('') },
    },
  ])
  const production = [...drawSetup(random, TOPICS), ...ofFormats]
  const increment = random.chance(0.7) ? [drawProduce(random, random.pick(TOPICS)), backup()] : []
  const usesSchemas = (topic: string): boolean =>
    [...production, ...increment].some(
      ({ line, files }) =>
        line.startsWith(`schema register ${topic}-`) ||
        (line.startsWith(`produce ${topic} `) && files?.['-']?.includes(AVRO_RECORD)),
    )
  // `AVRO_RECORD` names the first schema. Unless that is a string, the record only begins like a schema id.
  const firstSchema = production.find(({ line }) => line.startsWith('schema register '))?.files?.['schema.avsc']
  const note = firstSchema === '"string"' ? 'topics with schemas' : 'topics with schemas, but no valid record'
  const restore = (cluster: 'production' | 'staging', topics: readonly string[], selection: string): Step => {
    const options = ['--dry-run', '--latest-offsets', '--topic-config retention.ms=-1', '--transactions latest']
    if (release.level >= RELEASE_0_6.level) options.push('--with-companions', '--strict', '--skip-schema-check')
    const line = `restore ${store} ${selection} ${subsetOf(random, options, 0.15).join(' ')} ${optional(random, '--json')}`
    return withCaller(random, { line, cluster, ...(topics.some(usesSchemas) && { note }) })
  }
  const restoreTopic = (topic: string): Step => {
    const rename = `--rename ${topic}=${topic}.copy`
    return random.chance(0.2)
      ? restore('production', [topic], `--topic ${topic} ${rename}`)
      : restore('staging', [topic], `--topic ${topic} ${optional(random, rename, 0.3)}`)
  }
  return {
    setup: [...production, ...drawStagingSetup(random), backup()],
    steps: [
      ...increment,
      { line: `backup ${random.pick(['list', 'verify'])} ${store} --json` },
      ...subsetOf(random, [restore('staging', TOPICS, '')], 0.3),
      ...[...formats.map(([format]) => format), ...TOPICS].map(restoreTopic),
    ],
  }
}
