// Assembles the development image's own files: `development-image.mjs TARGET` puts the scripts of ops/image/development on the paths
// of Kafka's images. Plain JavaScript without dependencies, because ops/image/Dockerfile runs it.

import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** Compose files edit the scripts at Confluent's path, so that is where the files are, and all other paths are links. */
const SCRIPTS = '/etc/confluent/docker'
/** Kafka's directory in the images of Apache, Strimzi and wurstmeister, of Bitnami, and of Debezium. */
const HOMES = ['/opt/kafka', '/opt/bitnami/kafka', '/kafka']
/** Confluent's image has the tools in /usr/bin. That is also /bin, so Strimzi's bin/… works in the root directory. */
const TOOL_DIRECTORIES = ['/usr/bin', ...HOMES.map((home) => `${home}/bin`)]

const TOOLS = [
  'kafka-acls',
  'kafka-broker-api-versions',
  'kafka-cluster',
  'kafka-configs',
  'kafka-console-consumer',
  'kafka-console-producer',
  'kafka-consumer-groups',
  'kafka-delete-records',
  'kafka-features',
  'kafka-get-offsets',
  'kafka-metadata-quorum',
  'kafka-run-class',
  'kafka-storage',
  'kafka-topics',
]

const toolPaths = (name) => TOOL_DIRECTORIES.flatMap((directory) => [`${directory}/${name}`, `${directory}/${name}.sh`])

/** The further paths of each script. */
const LINKS = {
  run: ['/opt/bitnami/scripts/kafka/run.sh', '/run.sh', '/usr/bin/start-kafka.sh'],
  configure: ['/opt/bitnami/scripts/kafka/setup.sh'],
  entrypoint: [
    '/opt/bitnami/scripts/kafka/entrypoint.sh',
    '/entrypoint.sh',
    '/__cacert_entrypoint.sh',
    '/docker-entrypoint.sh',
  ],
  debezium: ['start', 'list-topics', 'create-topic', 'watch-topic'].map((name) => `/usr/bin/${name}`),
  dub: ['/usr/bin/dub', '/usr/bin/ub'],
  'kafka-server-start': toolPaths('kafka-server-start'),
  'kafka-tool': [...TOOLS.flatMap(toolPaths), '/usr/bin/cub'],
  'zookeeper-server-start': toolPaths('zookeeper-server-start'),
}

const CONFIG_DIRECTORIES = ['/etc/kafka', ...HOMES.map((home) => `${home}/config`)]
/** The files in each of them that start scripts edit or name, besides server.properties. */
const EMPTY_FILES = ['consumer.properties', 'producer.properties', 'zookeeper.properties']

/** Any user may write to these, for a service that sets `user`. A new volume inherits the mode of its mount point. */
const WRITABLE = [
  ...CONFIG_DIRECTORIES.flatMap((directory) => [directory, `${directory}/kraft`]),
  ...HOMES.flatMap((home) => [home, `${home}/logs`]),
  SCRIPTS,
  '/bitnami/kafka',
  '/etc/kafka/secrets',
  '/kafka/data',
  '/mnt/shared/config',
  '/opt/bitnami/kafka/config/certs',
  '/var/lib/chronik',
  '/var/lib/kafka',
  '/var/lib/kafka/data',
  '/var/log/kafka',
]

function main([target]) {
  const inside = (path) => {
    const whole = join(target, path)
    mkdirSync(dirname(whole), { recursive: true })
    return whole
  }
  const writeEditable = (path, text) => {
    writeFileSync(inside(path), text)
    chmodSync(inside(path), 0o666)
  }
  cpSync(join('ops', 'image', 'development'), inside(SCRIPTS), { recursive: true })
  for (const script of readdirSync(inside(SCRIPTS))) chmodSync(inside(`${SCRIPTS}/${script}`), 0o777)
  for (const [script, links] of Object.entries(LINKS)) {
    for (const link of links) symlinkSync(`${SCRIPTS}/${script}`, inside(link))
  }
  symlinkSync('/opt/chronik/dist/cli/main.js', inside('/usr/bin/chronik'))
  symlinkSync(SCRIPTS, inside('/etc/kafka/docker'))
  // Strimzi's image works in /opt/kafka.
  symlinkSync('/opt/kafka/config', inside('/config'))
  const defaults = readFileSync(inside(`${SCRIPTS}/server.properties`))
  for (const directory of CONFIG_DIRECTORIES) {
    for (const name of ['server.properties', 'kraft/server.properties']) writeEditable(`${directory}/${name}`, defaults)
    for (const name of EMPTY_FILES) writeEditable(`${directory}/${name}`, '')
  }
  writeEditable('/etc/kafka/kafka.properties', '')
  for (const directory of WRITABLE) {
    mkdirSync(inside(directory), { recursive: true })
    chmodSync(inside(directory), 0o777)
  }
}

main(process.argv.slice(2))
