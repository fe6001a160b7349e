// `chronik iceberg drop`: makes the cluster forget a table. It never deletes files.

import type { Command } from 'commander'
import { Failure, usageError } from '../../base/failure.ts'
import { AdminClient, type AdminCliContext, type AdminConnectionOptions } from '../connect/admin-client.ts'
import { confirm } from '../terminal/confirm.ts'
import { noTableFailure, qualifiedName, type TableStatus } from './status.ts'

export interface IcebergDropOptions extends AdminConnectionOptions {
  readonly yes?: boolean
}

export async function icebergDropAction(
  world: AdminCliContext,
  name: string,
  given: IcebergDropOptions,
  command: Command,
): Promise<void> {
  const client = await AdminClient.open(world, given)
  const table = selectTable((await client.icebergStatus()).tables, name)
  if (table === undefined) throw noTableFailure(world, given, name)
  const shown = qualifiedName(table)
  if (table.tableId === null) {
    throw new Failure(
      `no writer has created ${shown} yet, so there is nothing to drop; chronik.iceberg.mode=off cancels it`,
    )
  }
  if (given.yes !== true) {
    for (const line of consequencesOf(table)) world.say(line)
    const question = `Drop the table ${shown}?`
    await confirm(
      { ask: world.ask, environment: world.environment },
      { question, command, nothing: 'nothing was dropped' },
    )
  }
  await client.dropIcebergTable(table.tableId)
  await world.output.write(`dropped ${shown}\n`)
  if (given.yes === true) for (const line of consequencesOf(table)) world.say(line)
}

/** A topic's name means its current table. The tables of deleted topics may share that name, and have qualified names of their own. */
function selectTable(tables: readonly TableStatus[], name: string): TableStatus | undefined {
  const ofTopic = tables.filter(({ topic }) => topic === name)
  const current = ofTopic.find(({ state }) => state !== 'topic-deleted')
  if (current !== undefined) return current
  if (ofTopic.length < 2) return ofTopic[0] ?? tables.find((table) => qualifiedName(table) === name)
  throw usageError(`several deleted topics were named ${name}; give one of ${ofTopic.map(qualifiedName).join(', ')}`)
}

function consequencesOf({ topic, catalog, location, metadataLocation, mode, state }: TableStatus): string[] {
  const files =
    catalog === null
      ? `The files stay in ${location}, and Chronik no longer maintains them: delete them yourself when nobody needs them.`
      : `The table and its files stay in the catalog ${catalog}: drop or rename it there too.`
  const isOn = mode !== 'off' && state !== 'topic-deleted'
  return [
    files,
    ...(metadataLocation === null ? [] : [`An engine can still read the old rows from ${metadataLocation}`]),
    ...(isOn
      ? [
          `${topic} still has chronik.iceberg.mode=${mode}, so the writer starts a new table, ` +
            'with only the records that the topic still has.',
        ]
      : []),
  ]
}
