// Rejects newer schema registry options until the cluster's feature level shows that every node supports them. During a
// rolling upgrade, an older leader would ignore them and report success.
//
// `checkImport` (a dry run of an import) and `reserveIds` (which keeps ids from being assigned) are Chronik's
// extensions. A reservation in the global context applies to all contexts.

import { FeatureLevel, CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'
import type { RegistryNodeServices } from '../cluster.ts'
import { LATEST_VERSION, type RegistryCommand } from '../commands/commands.ts'
import { RegistryError } from '../errors.ts'
import { SCHEMA_ID_MAX } from '../model.ts'
import { GLOBAL_CONTEXT } from '../subjects.ts'
import type { RunRegistryCommand } from './routes.ts'

function newOptionOf(command: RegistryCommand): string | undefined {
  switch (command.kind) {
    case 'register':
      if (command.force === true) return 'force=true'
      return command.input.version === LATEST_VERSION ? 'The version -1' : undefined
    case 'referrers':
      return command.deleted === true ? 'deleted=true' : undefined
    case 'deleteMode':
      return command.recursive === true ? 'recursive=true' : undefined
    case 'setConfig':
      if (command.clear !== undefined) return 'Clearing a setting with null'
      return command.config.validateNewSchemas === false ? 'validateNewSchemas' : undefined
    case 'checkImport':
      return 'This path'
    case 'reserveIds':
      return command.context === GLOBAL_CONTEXT ? `The context ${GLOBAL_CONTEXT}` : 'This path'
    default:
      return undefined
  }
}

/** Throws RegistryError. */
export async function runIfFeatureLevelAllows(
  cluster: RegistryNodeServices,
  run: RunRegistryCommand,
  command: RegistryCommand,
): Promise<unknown> {
  const option = newOptionOf(command)
  const isGlobalReservation = command.kind === 'reserveIds' && command.context === GLOBAL_CONTEXT
  const level = isGlobalReservation ? FeatureLevel.GLOBAL_ID_RESERVATIONS : FeatureLevel.REGISTRY_OPTIONS
  const isActive = (): boolean => cluster.level() >= level
  if (option === undefined || isActive() || ((await cluster.caughtUp()) && isActive())) {
    return run(command)
  }
  // Some clients always send version -1. Register without it, and fail only if the schema matches a version other than
  // the latest.
  if (command.kind === 'register' && command.force !== true) {
    const result = await run({ ...command, input: { ...command.input, version: undefined } })
    const { subject, version } = result.registered
    if (result.isNew || command.input.id !== undefined) return result
    const versions = await run({ kind: 'versions', subject, deleted: 'without', offset: 0, limit: SCHEMA_ID_MAX })
    if (versions.at(-1) === version) return result
  }
  throw new RegistryError(
    // Answer 404, so that an importer treats the cluster like one of an older version.
    command.kind === 'checkImport' || command.kind === 'reserveIds' ? 'notFound' : 'notPermitted',
    `${option} needs ${CHRONIK_FEATURE_NAME} ${level}: run "chronik cluster upgrade".`,
  )
}
