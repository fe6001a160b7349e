// The table of all controller commands. Their methods, codec and forwarding are derived from it, and a test requires
// a recorded encoding of each command. The keys are sent to other nodes, so they must never change.

import type { json } from '#foundation/protocol/json.ts'
import { aclCommands } from './acl-commands.ts'
import { configCommands } from './alter-configs.ts'
import { linkCommands } from './alter-links.ts'
import { quotaCommands } from './alter-quotas.ts'
import { userCommands } from './alter-users.ts'
import { bucketLeaseCommands } from './change-bucket-lease.ts'
import { tierCommands } from './change-tiers.ts'
import type { Command } from './commands.ts'
import { topicCreationCommands } from './create-topics.ts'
import { topicChangeCommands } from './delete-topics.ts'
import { deniedGroupCommands } from './denied-group-commands.ts'
import { icebergLeaseCommands } from './iceberg/lease-commands.ts'
import { icebergTableCommands } from './iceberg/table-commands.ts'
import { featureCommands } from './levels.ts'
import { memberCommands } from './members/member-commands.ts'
import { nodeCommands } from './node-commands.ts'
import { reassignmentCommands } from './reassignment/commands.ts'
import { revocationCommands } from './revocation-commands.ts'
import { tokenCommands } from './token-commands.ts'
import { webhookCommands } from './webhook-commands.ts'

const TABLE = {
  ...topicCreationCommands,
  ...topicChangeCommands,
  ...configCommands,
  ...nodeCommands,
  ...memberCommands,
  ...featureCommands,
  ...reassignmentCommands,
  ...aclCommands,
  ...userCommands,
  ...tokenCommands,
  ...revocationCommands,
  ...deniedGroupCommands,
  ...webhookCommands,
  ...quotaCommands,
  ...tierCommands,
  ...bucketLeaseCommands,
  ...linkCommands,
  ...icebergLeaseCommands,
  ...icebergTableCommands,
}

type Table = typeof TABLE
export type CommandName = keyof Table
export type CommandArgsOf<Name extends CommandName> = { [N in CommandName]: json.Infer<Table[N]['args']> }[Name]
export type CommandResultOf<Name extends CommandName> = { [N in CommandName]: json.Infer<Table[N]['result']> }[Name]

export const COMMANDS: { readonly [Name in CommandName]: Command<CommandArgsOf<Name>, CommandResultOf<Name>> } = TABLE

/**
 * One method for each controller command. Each resolves once the change is committed and applied on this node, and
 * never rejects. If the outcome is unknown, the result satisfies `isCommandOutcomeUnknown`.
 */
export type ControllerCommands = {
  [Name in keyof Table]: (...args: CommandArgsOf<Name>) => Promise<CommandResultOf<Name>>
}

export type ControllerCommandRunner = <Name extends CommandName>(
  name: Name,
  args: CommandArgsOf<Name>,
) => Promise<CommandResultOf<Name>>

export const CommandMethods = class {
  constructor(run: ControllerCommandRunner) {
    for (const name of Object.keys(COMMANDS) as CommandName[]) {
      Object.assign(this, { [name]: (...args: CommandArgsOf<CommandName>) => run(name, args) })
    }
  }
} as new (run: ControllerCommandRunner) => ControllerCommands
