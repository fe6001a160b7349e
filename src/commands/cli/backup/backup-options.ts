// What the backup commands share: their I/O dependencies, and the options that name a backup and its key.

import type { Command } from 'commander'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { tuneGarbageCollector } from '#foundation/env/node/host/garbage-collector.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import type { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import type { AdminCliContext } from '#commands/cli-common/connect/admin-client.ts'
import type { BackupStoreOptions, ObjectStoreCliContext } from './backup-store.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { absolutePath } from '#commands/cli-common/paths.ts'
import { realCliContext } from '../real-cli-context.ts'
import { EXISTING_BACKUP_KEY_SECRET_KIND, readSecret } from '#commands/cli-common/secret.ts'

export type BackupCliContext = CliContext & AdminCliContext & ObjectStoreCliContext

export interface NamedBackupOptions extends BackupStoreOptions {
  readonly name: string
  readonly keyFile?: string
}

export function addBackupNameOption(command: Command): Command {
  return command.option('--name <name>', 'name of the backup; each cluster needs its own', 'cluster')
}

export function addBackupNameAndKeyOptions(command: Command): Command {
  return addBackupNameOption(command).option(
    '--key-file <path>',
    "file with the key that encrypts users' credentials in the backup",
  )
}

export function realBackupCliContext(): BackupCliContext {
  return { ...realCliContext(), workingDirectory: process.cwd(), callHttp, storeEnv: nodeEnv() }
}

/** Also tunes the garbage collector for a process that, like a node, mostly passes buffers along. */
export function tunedBackupCliContext(): BackupCliContext {
  tuneGarbageCollector()
  return realBackupCliContext()
}

/** Returns the sealer, which encrypts and decrypts the users' credentials in a backup. Undefined without a key file. */
export async function loadBackupEncryptionKey(
  context: BackupCliContext,
  { keyFile }: Pick<NamedBackupOptions, 'keyFile'>,
  kind = EXISTING_BACKUP_KEY_SECRET_KIND,
): Promise<SecretSealer | undefined> {
  if (keyFile === undefined) return undefined
  const secrets = { ...context, absolute: (path: string) => absolutePath(path, context) }
  const text = await readSecret(keyFile, kind, secrets)
  const { SecretSealer } = await import('#foundation/security/crypto/sealed.ts')
  return new SecretSealer(text)
}
