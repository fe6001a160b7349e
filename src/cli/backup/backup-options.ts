// What the backup commands share: their I/O dependencies, and the options that name a backup and its key.

import type { Command } from 'commander'
import { callHttp } from '../../env/node/http-client.ts'
import { nodeEnv } from '../../env/node/node-env.ts'
import type { Sealer } from '../../security/sealed.ts'
import type { AdminWorld } from '../connect/admin-client.ts'
import type { GivenStore, StoreWorld } from './backup-store.ts'
import type { DataWorld } from '../data-world.ts'
import { absolutePath } from '../paths.ts'
import { realDataWorld } from '../real-data-world.ts'
import { BACKUP_KEY, readSecret } from '../options/secret.ts'

export type BackupWorld = DataWorld & AdminWorld & StoreWorld

export interface BackupNamed extends GivenStore {
  readonly name: string
  readonly keyFile?: string
}

export function withBackupName(command: Command): Command {
  return command.option('--name <name>', 'name of the backup; each cluster needs its own', 'cluster')
}

export function withName(command: Command): Command {
  return withBackupName(command).option(
    '--key-file <path>',
    "file with the key that encrypts users' credentials; without it, credentials are skipped",
  )
}

export function realBackupWorld(): BackupWorld {
  return { ...realDataWorld(), workingDirectory: process.cwd(), callHttp, storeEnv: nodeEnv() }
}

export async function sealerOf(
  world: BackupWorld,
  { keyFile }: Pick<BackupNamed, 'keyFile'>,
): Promise<Sealer | undefined> {
  if (keyFile === undefined) return undefined
  const secrets = { ...world, absolute: (path: string) => absolutePath(path, world) }
  const text = await readSecret(keyFile, BACKUP_KEY, secrets)
  const { Sealer } = await import('../../security/sealed.ts')
  return new Sealer(text)
}
