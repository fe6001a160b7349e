// A real ZooKeeper server, for the compose files whose brokers find each other through it.

import path from 'node:path'
import { mavenJars } from '../../../harness/install/provide.ts'
import { Program } from '../../../harness/program.ts'
import { cacheDirectory } from '../buildah.ts'

const libraries = path.join(cacheDirectory, 'zookeeper-3.8.4')

export const installZooKeeper = (): Promise<string> => mavenJars(path.join(import.meta.dirname, 'pom.xml'), libraries)

/** Starts a server on a port of the suite's own network. */
export function startZooKeeperServer(dataDirectory: string, port: number): Program {
  const java = [
    '-XX:TieredStopAtLevel=1',
    '-Xmx128m',
    '-Dzookeeper.admin.enableServer=false',
    '-cp',
    path.join(libraries, '*'),
  ]
  return new Program('java', [...java, 'org.apache.zookeeper.server.ZooKeeperServerMain', `${port}`, dataDirectory])
}
