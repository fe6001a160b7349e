// Turns a node's startup errors into messages that tell the user what to do. A FormationError means that the node can't
// form or join its cluster.

import { hostPort } from '#foundation/base/hosts.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Env } from '#foundation/env/env.ts'
import { NetError } from '#foundation/env/network.ts'
import { FormationError } from '#log/peers/formation.ts'
import { NodeRemovedError } from '#node/server/members/node-identity.ts'
import { WrongClusterError } from '#node/server/members/wrong-cluster.ts'
import { OptionsError } from '#node/server/options.ts'
import { StoreError } from '#log/storage/store.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { type Container, explainVolumePermissions } from './container.ts'
import { LOCK_FILE } from './reset.ts'
import type { NodeOptions } from '../options/start.ts'

/** Returns the error to throw instead of `error`. A bug, which the user cannot fix, is returned unchanged. */
export function explainStartFailure(
  error: unknown,
  options: NodeOptions,
  container?: Container,
  isUnderSystemd = false,
): unknown {
  // A usage error has exit code 2, after which systemd does not restart the node.
  if (error instanceof NodeRemovedError || error instanceof WrongClusterError) return usageError(error.message)
  if (error instanceof OptionsError && /no room for \d+ shards/.test(error.message)) return usageError(error.message)
  if (error instanceof DiskError) return diskFailure(error, options.dataDir, container, isUnderSystemd)
  const message =
    error instanceof NetError
      ? explainNet(error, options)
      : error instanceof StoreError || error instanceof OptionsError || error instanceof FormationError
        ? error.message
        : undefined
  return message === undefined ? error : new Failure(message, { cause: error })
}

/**
 * Returns the root cause of a startup error. If a port is in use and the data directory is locked too, this node is
 * already running, so the lock error is returned.
 */
export async function startFailureRootCause(
  error: unknown,
  { dataDir }: Pick<NodeOptions, 'dataDir'>,
  { disk }: Pick<Env, 'disk'>,
): Promise<unknown> {
  if (!(error instanceof NetError) || error.code !== 'EADDRINUSE') return error
  try {
    await (await disk.lock(`${dataDir}/${LOCK_FILE}`)).release()
    return error
  } catch (other) {
    return other instanceof DiskError && other.code === 'LOCKED' ? other : error
  }
}

function explainNet(error: NetError, options: NodeOptions): string | undefined {
  const address = /^listen on (.+?): /.exec(error.message)?.[1]
  if (address === undefined) return undefined
  const { http, cluster, shards = 1 } = options
  const kafkaPorts =
    shards === 1 ? 'or move all ports with --port-base port' : 'which begins a range of ports, one for each shard'
  const elsewhere =
    http !== undefined && address === hostPort(http)
      ? 'choose another HTTP address with --http host:port, or disable HTTP with --http off'
      : cluster !== undefined && address === hostPort(cluster.raft)
        ? cluster.peers === undefined
          ? 'choose another Raft address with --raft host:port'
          : 'give the node another Raft port in --peers, on every node'
        : `choose another address with --kafka host:port, ${kafkaPorts}`
  switch (error.code) {
    case 'EADDRINUSE':
      return `${address} is in use by another program; stop that program, or ${elsewhere}`
    case 'EACCES':
      return `this user may not listen on ${address} (ports below 1024 are reserved); ${elsewhere}`
    case 'EADDRNOTAVAIL':
      return `${address} is not an address of this machine; ${elsewhere}`
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return `${address}: the host name cannot be resolved; ${elsewhere}`
    default:
      return `can't listen on ${address}: ${error.message}`
  }
}

/** Explains why the data directory cannot be used, and what to do. */
export function diskFailure(error: DiskError, dataDir: string, container?: Container, isUnderSystemd = false): Failure {
  // Only an operator can make a directory writable, so a restart by systemd would not help. Scripts expect 1.
  const exitCode = error.code === 'EACCES' && isUnderSystemd ? 2 : 1
  return new Failure(explainDiskError(error, dataDir, container), { exitCode, cause: error })
}

function explainDiskError(error: DiskError, dataDir: string, container?: Container): string {
  const holder = /held by [^():,;]+/.exec(error.message)?.[0]
  const another = 'give another directory with --data-dir'
  switch (error.code) {
    case 'LOCKED':
      return `${dataDir} is in use, ${holder ?? 'held by another process'}; stop that node, or ${another}`
    case 'EACCES':
      return `${explainUnwritable(error, dataDir, container)}, or ${another}`
    case 'ENOSPC':
      return `no space is left on the disk of ${dataDir}; free some, or ${another}`
    case 'ENOTDIR':
    case 'EEXIST':
      return `${error.path} is a file where a directory is needed; ${another}`
    default:
      return `the data directory ${dataDir} can't be used: ${error.message}`
  }
}

function explainUnwritable({ message, path }: DiskError, dataDir: string, container: Container | undefined): string {
  // The path may be outside the data directory, as that of the founding marker is.
  const directory = `${path}/`.startsWith(`${dataDir}/`) || dataDir.startsWith(`${path}/`) ? dataDir : path
  // `DiskError` has one code for both causes.
  if (message.includes('(EROFS')) {
    const remedy =
      container === undefined
        ? `mount it read-write (under systemd, create the directory and add ReadWritePaths=${directory} with "systemctl edit chronik")`
        : 'mount a writable volume there (without :ro or readOnly)'
    return `${path} is on a read-only file system; ${remedy}`
  }
  if (container !== undefined) return explainVolumePermissions(directory, container)
  return (
    `this user may not write to ${path}; make it the owner of ${directory} with chown -R ` +
    '(under systemd, a directory outside /var/lib/chronik also needs ReadWritePaths, and ProtectHome hides /home)'
  )
}
