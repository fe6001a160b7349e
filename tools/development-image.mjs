// Assembles the development image's own files: `development-image.mjs TARGET` puts the scripts of ops/image/development on the paths
// of Kafka's images. Plain JavaScript without dependencies, because ops/image/Dockerfile runs it.

import { chmodSync, cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

const SCRIPTS = '/opt/chronik/development'
/** The directories of Kafka's tools in the images of Confluent, of Apache and wurstmeister, and of Bitnami. */
const TOOL_DIRECTORIES = ['/usr/bin', '/opt/kafka/bin', '/opt/bitnami/kafka/bin']

const TOOLS = [
  'kafka-acls',
  'kafka-broker-api-versions',
  'kafka-cluster',
  'kafka-configs',
  'kafka-console-consumer',
  'kafka-console-producer',
  'kafka-consumer-groups',
  'kafka-metadata-quorum',
  'kafka-storage',
  'kafka-topics',
]

const toolPaths = (name) => TOOL_DIRECTORIES.flatMap((directory) => [`${directory}/${name}`, `${directory}/${name}.sh`])

/** The paths of each script. */
const LINKS = {
  run: [
    '/etc/kafka/docker/run',
    '/etc/confluent/docker/run',
    '/opt/bitnami/scripts/kafka/run.sh',
    '/run.sh',
    '/usr/bin/start-kafka.sh',
  ],
  entrypoint: ['/opt/bitnami/scripts/kafka/entrypoint.sh', '/entrypoint.sh', '/__cacert_entrypoint.sh'],
  'kafka-server-start': toolPaths('kafka-server-start'),
  'kafka-tool': [...TOOLS.flatMap(toolPaths), '/usr/bin/cub', '/usr/bin/ub'],
  'zookeeper-server-start': ['/usr/bin/zookeeper-server-start'],
}

/** Files that start scripts edit or name. */
const EMPTY_FILES = [
  '/etc/confluent/docker/configure',
  '/etc/confluent/docker/ensure',
  '/etc/kafka/kafka.properties',
  '/etc/kafka/server.properties',
  '/opt/kafka/config/server.properties',
  '/opt/kafka/config/kraft/server.properties',
  '/opt/bitnami/kafka/config/server.properties',
]

/** Any user may write to these, for a service that sets `user`. A new volume inherits the mode of its mount point. */
const WRITABLE = ['/var/lib/chronik', '/var/lib/kafka/data', '/bitnami/kafka', '/kafka', '/etc/kafka']

function main([target]) {
  const inside = (path) => {
    const whole = join(target, path)
    mkdirSync(dirname(whole), { recursive: true })
    return whole
  }
  symlinkSync('/opt/chronik/dist/cli/main.js', inside('/usr/bin/chronik'))
  cpSync(join('ops', 'image', 'development'), inside(SCRIPTS), { recursive: true })
  for (const script of readdirSync(inside(SCRIPTS))) {
    chmodSync(inside(`${SCRIPTS}/${script}`), 0o755)
    for (const link of LINKS[script]) symlinkSync(`${SCRIPTS}/${script}`, inside(link))
  }
  for (const file of EMPTY_FILES) {
    writeFileSync(inside(file), '')
    chmodSync(inside(file), 0o666)
  }
  for (const directory of WRITABLE) {
    mkdirSync(inside(directory), { recursive: true })
    chmodSync(inside(directory), 0o777)
  }
}

main(process.argv.slice(2))
