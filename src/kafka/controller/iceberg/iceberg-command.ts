// Defines a controller command for Iceberg tables. Each takes one argument.

import { json } from '#foundation/protocol/json.ts'
import {
  type Command,
  COMMAND_OK,
  type CommandContext,
  commandError,
  type CommandResult,
  commandResult,
  defineCommand,
  type MetadataDecision,
} from '../commands.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import type { MetadataState } from '../metadata/metadata-state.ts'

export type IcebergDecision = MetadataDecision<CommandResult>

export function defineIcebergCommand<Change>(
  change: json.Type<Change>,
  decide: (state: MetadataState, change: Change, context: CommandContext) => IcebergDecision,
): Command<readonly [Change], CommandResult> {
  return defineCommand({
    args: json.tuple(change) as json.Type<readonly [Change]>,
    result: commandResult,
    refuse: (error) => error,
    decide: (state, [asked], context) => decide(state, asked, context),
  })
}

export const changed = (changes: readonly MetadataRecord[]): IcebergDecision => ({ changes, response: COMMAND_OK })

export const refused = (...error: Parameters<typeof commandError>): IcebergDecision => ({
  changes: [],
  response: commandError(...error),
})
