// MirrorMaker 2 between two single nodes. It copies the topic `name` to `old.name`.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { jarsOf } from '../install/java-libraries.ts'
import { Program } from '../program.ts'

/** Starts MirrorMaker with its defaults, except for the intervals and the replication factor of its internal topics. */
export async function startMirrorMaker(
  directory: string,
  from: string,
  to: string,
): Promise<{ readonly program: Program; readonly log: string }> {
  const libraries = path.join(await jarsOf('mirror'), '*')
  const ownTopics = ['checkpoints', 'heartbeats', 'offset-syncs'].map((name) => `${name}.topic`)
  const storage = ['offset', 'status', 'config'].map((name) => `${name}.storage`)
  const properties = [
    'clusters = old, new',
    `old.bootstrap.servers = ${from}`,
    `new.bootstrap.servers = ${to}`,
    'old->new.enabled = true',
    'sync.group.offsets.enabled = true',
    ...[...ownTopics, ...storage].map((name) => `${name}.replication.factor = 1`),
    'replication.factor = 1',
    ...['refresh.topics', 'sync.topic.configs', 'emit.checkpoints', 'sync.group.offsets'].map(
      (name) => `${name}.interval.seconds = 3`,
    ),
  ]
  const file = path.join(directory, 'mirror.properties')
  writeFileSync(file, properties.join('\n'))
  const logging = path.join(directory, 'log4j2.properties')
  const appender = 'appender.out'
  writeFileSync(
    logging,
    [
      `${appender}.type = Console\n${appender}.name = out`,
      `${appender}.layout.type = PatternLayout\n${appender}.layout.pattern = %p %c{1}: %m%n%throwable{3}`,
      'rootLogger.level = WARN\nrootLogger.appenderRef.out.ref = out',
    ].join('\n'),
  )
  const log = path.join(directory, 'mirror.log')

  const main = 'org.apache.kafka.connect.mirror.MirrorMaker'
  const settings = [`-Dlog4j2.configurationFile=${logging}`, '-Xmx512m', '-cp', libraries]
  return { program: new Program('java', [...settings, main, file], { logFile: log }), log }
}
