// Where a development cluster keeps its Iceberg tables, and how it starts their writer. `sets` are the user's
// `--set NAME=VALUE` options for the nodes.

import { warehouseProblem, warehouseUrlOf } from '#foundation/base/config/topic/iceberg-configs.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import type { Disk } from '#foundation/env/disk.ts'
import { COMMAND_CONFIG_ENV_VAR } from '#commands/cli-common/connect/access-variables.ts'
import { readConfigFile } from '../options/file.ts'
import { mergeSettings } from '../options/merge-settings.ts'
import { CONFIG_FILE_ENV_VAR } from '../options/options.ts'
import { absolutePath } from '#commands/cli-common/paths.ts'
import { devBootstrapServers, type NodeLayout } from './layout.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** Entries of the cluster's directory. None exists before a topic has needed the writer. */
export const WAREHOUSE_DIRECTORY = 'warehouse'
export const ICEBERG_SCRATCH_DIRECTORY = 'iceberg-scratch'
export const ICEBERG_LOG_FILE = 'iceberg.log'

export const WAREHOUSE_CONFIG = 'chronik.iceberg.warehouse'

/**
 * Returns the path of the cluster's own warehouse. Undefined if the user has set another, or if the nodes would refuse
 * this one.
 */
export async function defaultWarehouse(
  context: { readonly environment: Environment; readonly workingDirectory: string; readonly disk: Disk },
  directory: string,
  sets: readonly string[],
): Promise<string | undefined> {
  const { environment, disk } = context
  const named = environment[CONFIG_FILE_ENV_VAR]
  const file = named ? await readConfigFile(absolutePath(named, context), disk) : undefined
  const settings = mergeSettings({ flags: {}, sets, environment, file })
  const path = `${directory}/${WAREHOUSE_DIRECTORY}`
  if (settings.has(WAREHOUSE_CONFIG) || warehouseUrlOf(path) === undefined) return undefined
  const texts = new Map(Array.from(settings, ([name, { text }]) => [name, text])).set(WAREHOUSE_CONFIG, path)
  return warehouseProblem(texts) === undefined ? path : undefined
}

/** The `chronik` arguments that start the writer. `commandConfig` is the administrator's file of a secured cluster. */
export function writerArguments(
  directory: string,
  nodes: readonly NodeLayout[],
  sets: readonly string[],
  commandConfig: string | undefined,
): string[] {
  const tokenFile = sets.findLast((set) => set.startsWith('http.token.file='))?.slice('http.token.file='.length)
  return [
    'iceberg',
    'run',
    '--stop-with-stdin',
    '--bootstrap',
    devBootstrapServers(nodes),
    '--http',
    nodes.map(({ http }) => hostPort(http)).join(','),
    '--scratch-dir',
    `${directory}/${ICEBERG_SCRATCH_DIRECTORY}`,
    ...(commandConfig === undefined ? [] : ['--command-config', commandConfig]),
    ...(tokenFile === undefined ? [] : ['--token-file', tokenFile]),
    ...sets.filter((set) => set.startsWith('chronik.s3.')).flatMap((set) => ['--set', set]),
  ]
}

/** Removes the variables that may hold the credentials of another cluster. */
export function writerEnvironment(ofNodes: Environment): Environment {
  const foreign = [COMMAND_CONFIG_ENV_VAR, 'CHRONIK_PROFILE']
  return Object.fromEntries(Object.entries(ofNodes).filter(([name]) => !foreign.includes(name)))
}
