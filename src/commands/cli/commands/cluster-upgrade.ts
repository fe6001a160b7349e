// `chronik cluster upgrade`: finalizes a rolling upgrade, after which nodes cannot be downgraded. It raises the feature
// level.

import { Command } from 'commander'
import { OLDEST_RUNNING_LEVEL } from '#foundation/base/format-level.ts'
import type { FeatureUpgradeResult } from '#node/admin/cluster-admin.ts'
import {
  type AdminConnectionOptions,
  AdminClient,
  type AdminCliContext,
  addAdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'

interface UpgradeFlags extends AdminConnectionOptions {
  readonly dryRun?: boolean
  readonly json?: boolean
}

const helpEnd = `
After a rolling upgrade, the cluster stays at its old feature level, so that every node can still be downgraded. This command raises it
to the latest feature level; versions that do not support that level then refuse the data. If you do not run it, the level is raised
automatically after a day (chronik.upgrade.delay.ms). See docs/operations/upgrade.md.`

export function clusterUpgradeCommand(getContext: () => AdminCliContext): Command {
  return addAdminConnectionOptions(new Command('upgrade'))
    .description('Finalizes a rolling upgrade. Nodes cannot be downgraded afterwards.')
    .option('--dry-run', 'only check whether the upgrade can be finalized')
    .option('--json', 'print one JSON object')
    .addHelpText('after', helpEnd)
    .action(async (options: UpgradeFlags) => {
      const context = getContext()
      const dryRun = options.dryRun === true
      const done = await (await AdminClient.open(context, options)).change('upgrade', { dryRun })
      for (const warning of done.warnings ?? []) context.say(`warning: ${warning}`)
      if (options.json === true) await context.output.write(`${JSON.stringify(done)}\n`)
      else context.say(textOf(done, dryRun))
    })
}

function textOf({ before, level }: FeatureUpgradeResult, dryRun: boolean): string {
  if (level < OLDEST_RUNNING_LEVEL && level === before) {
    return `the nodes run a version that ends at feature level ${level}; see docs/operations/upgrade.md#upgrading-an-older-cluster`
  }
  if (level === before) return `nothing to do: feature level ${level} is the latest`
  if (dryRun) return `every node supports feature level ${level}; the active level is ${before}`
  return `feature level ${level} is active; versions of Chronik that do not support it refuse this data`
}
