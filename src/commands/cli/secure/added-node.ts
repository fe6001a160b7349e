// Creates the files of an additional node for a cluster set up by `chronik secure init`. Ports, paths and secrets are
// copied from the existing nodes in the directory.

import { Failure, usageError } from '#foundation/base/failure.ts'
import { type Address, parseListenAddress } from '#foundation/base/parse-options.ts'
import { hostPort, isLoopback } from '#foundation/base/hosts.ts'
import { isSameAddress } from '#log/peers/membership/member-list.ts'
import { writePrivateFile } from '#foundation/env/node/files/private-file.ts'
import { randomText } from '#foundation/env/node/random-text.ts'
import { parsePeers } from '../options/cluster.ts'
import { NodeDisk } from '#foundation/env/node/disk/node-disk.ts'
import { readConfigFile } from '../options/file.ts'
import { mergeSettings } from '../options/merge-settings.ts'
import {
  ADMIN_USER,
  CONFIG_FILE,
  INITIAL_USER_FILE_NAME,
  nodeFiles,
  raftConfigLines,
  SECRET_FILE,
  TOKEN_FILE,
} from './node-config.ts'
import type { SecureDirectory } from './secure-directory.ts'

export interface AddedNode {
  /** The N in the name of its directory, `node-N`. It is not the node id, which the cluster assigns. */
  readonly number: number
  /** Where the node's directory will be installed. Undefined if the node runs from where it was created. */
  readonly target: string | undefined
  /**
   * The number of a previously standalone node whose config was changed to add a Raft listener and a cluster secret.
   * Undefined if none.
   */
  readonly changed: number | undefined
}

interface ExistingNode {
  readonly number: number
  readonly kafka: Address
  readonly http: Address
  /** Undefined for a standalone node. */
  readonly raft: Address | undefined
  readonly directory: string
  readonly dataDir: string
  readonly minInSync: string | undefined
}

/**
 * Creates the files for one more node. If `raftPort` is undefined, the node uses the same Raft port as the others.
 * Throws `Failure`.
 */
export async function createAddedNodeFiles(
  directory: SecureDirectory,
  options: { readonly hosts: readonly string[]; readonly days: number; readonly raftPort: number | undefined },
  defaultRaftPort: number,
): Promise<AddedNode> {
  const nodes = await Promise.all((await directory.nodes()).map((n) => readNode(directory, n)))
  const last = nodes.at(-1)
  if (last === undefined) throw new Failure(`${directory.path} has the files of no node`)
  const [host = ''] = options.hosts
  const port = options.raftPort ?? last.raft?.port ?? defaultRaftPort
  const join = nodes.map((node) => node.raft ?? { host: node.kafka.host, port })
  const twin = nodes.find(({ kafka }) => isSameAddress(kafka, { host, port: last.kafka.port }))
  if (twin !== undefined) {
    throw usageError(
      `${host} is the address of node-${twin.number}, whose files are in ${directory.nodePath(twin.number)}`,
    )
  }
  if (isLoopback(host) !== isLoopback(last.kafka.host)) {
    throw usageError(
      `${host} and ${last.kafka.host} (node-${last.number}) can't reach each other: one is a loopback address`,
    )
  }
  const secretOf = async (name: string): Promise<string> => (await required(directory, last.number, name)).trim()
  const adminPassword = (await secretOf(INITIAL_USER_FILE_NAME)).slice(`${ADMIN_USER}:`.length)
  const httpToken = await secretOf(TOKEN_FILE)
  if (last.raft === undefined) await addRaftListener(directory, last, port)
  const shared = { secret: await secretOf(SECRET_FILE), adminPassword, httpToken }
  const number = last.number + 1
  const target = last.directory === directory.nodePath(last.number) ? undefined : last.directory
  const own = target ?? directory.nodePath(number)
  const files = nodeFiles(
    {
      kafka: { host, port: last.kafka.port },
      http: { host, port: last.http.port },
      joins: { raft: { host, port }, members: join, minInSync: last.minInSync },
      directory: own,
      dataDir: target === undefined ? `${own}/data` : last.dataDir,
    },
    shared,
  )
  await directory.addNode(number, options, files)
  return { number, target, changed: last.raft === undefined ? last.number : undefined }
}

/**
 * Adds a Raft listener and a cluster secret to a standalone node's files. Writes the secret first, so the config never
 * names a missing file.
 */
async function addRaftListener(directory: SecureDirectory, node: ExistingNode, port: number): Promise<void> {
  const path = directory.nodePath(node.number)
  if ((await directory.readNodeFile(node.number, SECRET_FILE)) === undefined) {
    await writePrivateFile(`${path}/${SECRET_FILE}`, `${randomText()}\n`)
  }
  const lines = raftConfigLines({ host: node.kafka.host, port }, node.directory)
  // Prepend the lines, because the existing text may end inside a TOML table.
  const config = await required(directory, node.number, CONFIG_FILE)
  await writePrivateFile(`${path}/${CONFIG_FILE}`, `${lines.join('\n')}\n${config}`)
}

async function required(directory: SecureDirectory, node: number, name: string): Promise<string> {
  const text = await directory.readNodeFile(node, name)
  if (text !== undefined) return text
  throw new Failure(`${directory.nodePath(node)}/${name} is missing; copy it back from that node`)
}

async function readNode(directory: SecureDirectory, number: number): Promise<ExistingNode> {
  const place = `${directory.nodePath(number)}/${CONFIG_FILE}`
  const settings = mergeSettings({
    flags: {},
    sets: [],
    environment: {},
    file: await readConfigFile(place, new NodeDisk()),
  })
  const optional = (key: string): string | undefined => settings.get(key)?.text
  const text = (key: string): string => {
    const found = optional(key)
    if (found === undefined) throw new Failure(`${place} does not set ${key}, which a new node copies`)
    return found
  }
  const [listener = ''] = (optional('advertised.listeners') ?? text('listeners')).split(',')
  const peers = optional('peers') === undefined ? [] : parsePeers({ text: text('peers'), place })
  const listed = peers.find(({ nodeId }) => String(nodeId) === optional('node.id'))
  const raft = optional('advertised.raft') ?? (listed && hostPort(listed)) ?? optional('raft')
  return {
    number,
    kafka: parseListenAddress(listener.replace(/^\w+:\/\//, ''), place),
    http: parseListenAddress(text('http'), place),
    raft: raft === undefined ? undefined : parseListenAddress(raft, place),
    directory: text('first.user.file').replace(/\/[^/]*$/, ''),
    dataDir: text('log.dirs'),
    minInSync: optional('min.insync.replicas'),
  }
}
