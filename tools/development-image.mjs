// Assembles the files that the development image adds to Debian: `development-image.mjs IMAGE` fills IMAGE/development from the layers
// that image.mjs has written there, and puts the scripts of ops/image/development on the paths of Kafka's images. Plain JavaScript
// without dependencies, because ops/image/Dockerfile runs it.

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

function main([image]) {
  const inside = (path) => {
    const whole = join(image, 'development', path)
    mkdirSync(dirname(whole), { recursive: true })
    return whole
  }
  const layers = { runtime: ['usr/bin/node', 'usr/share/doc/node'], sql: ['opt'], program: ['opt', 'usr'] }
  for (const [layer, paths] of Object.entries(layers)) {
    for (const path of paths)
      cpSync(join(image, layer, path), inside(path), { recursive: true, verbatimSymlinks: true })
  }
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
