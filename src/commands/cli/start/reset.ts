// `--reset`: deletes a node's data after confirmation. It refuses a directory that contains anything that a node would
// not create. The data of a machine's shards is deleted together.

import { DiskError, type Disk } from '#foundation/env/disk.ts'
import { Failure } from '#foundation/base/failure.ts'
import { WRONG_CLUSTER_FILE } from '#node/server/members/wrong-cluster.ts'
import { quoteShellWord } from '#foundation/base/text/shell-words.ts'
import { KERBEROS_REPLAY_CACHE_FILE } from '#foundation/base/config/security/kerberos-configs.ts'

/** The entries allowed at the top of a data directory. Any other entry means that it is not a data directory. */
const NODE_DATA_ENTRY =
  /^((chronik|members|replaced|suspect)\.json|damaged\.\d+|removed\.\d+\.[\w-]+|checkpoint|journal|logs|lock)([.-](tmp|journal))?$/

/** The marks by which a node notices that its directory was copied or rolled back. */
const COPY_MARK = /^((bucket-lease|warehouse-lease|history)\.json(\.tmp)?|history\.progress|rolled-back)$/

/** The data directory of a shard, inside that of shard 0. */
export const SHARD_DIRECTORY = /^shard-([1-9]\d?)$/

/** The data directory of a node, inside the directory of a development cluster. */
export const DEV_NODE_DIRECTORY = /^node-\d+$/

/** The file that a running node holds locked. */
export const LOCK_FILE = 'lock'

/** A file that every Kafka data directory has. */
const KAFKA_META_FILE = 'meta.properties'

/**
 * Whether the directory holds a node's data. Throws if it is an Apache Kafka data directory, which Chronik cannot read.
 */
export async function directoryHoldsNodeData(directory: string, disk: Disk): Promise<boolean> {
  const names = await directoryEntryNames(directory, disk)
  if (names.includes(KAFKA_META_FILE) && !names.some(isNodeDataEntry)) {
    throw new Failure(
      `${directory} holds Apache Kafka data, which Chronik cannot open; give another directory with --data-dir, or a new volume. ` +
        'docs/getting-started/coming-from-kafka.md explains how to migrate topics',
    )
  }
  return names.some(isStandaloneNodeFileName)
}

/**
 * Throws if the directory holds a development cluster and no data of a standalone node, which would start empty beside
 * it.
 */
export async function throwIfDevClusterDirectory(directory: string, disk: Disk): Promise<void> {
  const names = await directoryEntryNames(directory, disk)
  if (!names.some((name) => DEV_NODE_DIRECTORY.test(name)) || names.some(isStandaloneNodeFileName)) return
  throw new Failure(
    `${directory} holds a development cluster, which "chronik start" can't open. ` +
      `To run that cluster: chronik dev --data-dir ${quoteShellWord(directory)}. ` +
      'To start a new node, give another directory with --data-dir',
  )
}

/**
 * Whether `name` belongs to a standalone node. The lock file does not count, because a development cluster has one too.
 */
export function isStandaloneNodeFileName(name: string): boolean {
  return name !== LOCK_FILE && (isNodeDataEntry(name) || SHARD_DIRECTORY.test(name))
}

export interface ResetPrompt {
  /** Skips the confirmation (--yes). */
  readonly sure: boolean
  readonly ask: ((question: string) => Promise<boolean>) | undefined
  readonly say: (text: string) => void
}

/** A directory to be emptied, with a test for the entries that it is expected to contain. */
export interface DirectoryToReset {
  readonly path: string
  readonly isOurs: (name: string) => boolean
}

/** Whether `name` is one of the entries that a node creates at the top of its data directory. */
export function isNodeDataEntry(name: string): boolean {
  return (
    NODE_DATA_ENTRY.test(name) ||
    COPY_MARK.test(name) ||
    name.startsWith(WRONG_CLUSTER_FILE) ||
    name === KERBEROS_REPLAY_CACHE_FILE
  )
}

export async function resetData(directory: string, disk: Disk, prompt: ResetPrompt): Promise<void> {
  const shards = (await directoryEntryNames(directory, disk)).filter((name) => SHARD_DIRECTORY.test(name))
  const parts = [
    { path: directory, isOurs: (name: string) => isNodeDataEntry(name) || shards.includes(name) },
    ...shards.map((name) => ({ path: `${directory}/${name}`, isOurs: isNodeDataEntry })),
  ]
  return resetDirectories(directory, parts, disk, prompt)
}

/**
 * Empties `directory`. `parts` are the directory itself and the subdirectories in which nodes may run. Nothing is
 * deleted unless every part passes its check and can be locked.
 */
export async function resetDirectories(
  directory: string,
  parts: readonly DirectoryToReset[],
  disk: Disk,
  prompt: ResetPrompt,
): Promise<void> {
  const names = await directoryEntryNames(directory, disk)
  if (names.length === 0) {
    prompt.say(`nothing to reset: ${directory} holds no data`)
    return
  }
  for (const { path, isOurs } of parts) {
    const foreign = (await directoryEntryNames(path, disk)).find((name) => !isOurs(name))
    if (foreign === undefined) continue
    throw new Failure(`${path} holds ${foreign}, which is not a Chronik file; nothing was deleted`)
  }
  if (!prompt.sure) await askFirst(directory, prompt)
  const locks: { release(): Promise<void> }[] = []
  try {
    for (const { path } of parts) locks.push(await lockFor(path, disk))
    for (const name of names) await remove(`${directory}/${name}`, disk)
    await disk.syncDirectory(directory)
  } finally {
    for (const lock of locks) await lock.release()
  }
  prompt.say(`deleted all data in ${directory}`)
}

function lockFor(path: string, disk: Disk): Promise<{ release(): Promise<void> }> {
  return disk.lock(`${path}/${LOCK_FILE}`).catch((error: unknown) => {
    if (!(error instanceof DiskError) || error.code !== 'LOCKED') throw error
    throw new Failure(`a node is running on ${path}; stop it first. Nothing was deleted`)
  })
}

async function askFirst(directory: string, prompt: ResetPrompt): Promise<void> {
  if (prompt.ask === undefined) {
    throw new Failure(
      `there is no terminal to ask for confirmation; run the same command with --reset --yes to delete all data in ${directory}`,
    )
  }
  const yes = await prompt.ask(`Delete all data in ${directory}? This can't be undone. [y/N] `)
  if (!yes) throw new Failure('nothing was deleted')
}

export async function directoryEntryNames(directory: string, disk: Disk): Promise<string[]> {
  const found = await disk.stat(directory)
  if (found?.kind !== 'directory') return []
  return (await disk.list(directory)).map(({ name }) => name)
}

async function remove(path: string, disk: Disk): Promise<void> {
  const found = await disk.stat(path)
  if (found === undefined) return
  if (found.kind === 'file') return disk.unlink(path)
  for (const { name } of await disk.list(path)) await remove(`${path}/${name}`, disk)
  await disk.removeDirectory(path)
}
