// `chronik apply`: compares a cluster with YAML files that declare its topics, ACLs, users and so on, and makes it
// match them.

import { Command, Option } from 'commander'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { executeApply, prepareApply } from '#commands/cluster-file/apply.ts'
import {
  addClusterFileConnectionOptions,
  type ClusterFileCliContext,
  findRegistryOf,
  realClusterFileCliContext,
} from '../apply/command-context.ts'
import { APPLY_CONSENTS, parseApplyConsents } from '#commands/cluster-file/plan.ts'
import { PRUNE_KINDS, PruneScopes } from '#commands/cluster-file/prune-scopes.ts'
import { readClusterFiles } from '#commands/cluster-file/read-files.ts'
import { throwIfSpecProblems } from '#commands/cluster-file/spec.ts'
import { validateClusterFiles } from '#commands/cluster-file/validate.ts'
import { collectRepeatedOption, withCluster } from '#commands/cli-common/connect/cluster-access.ts'
import type { RecordRegistryOptions } from '../schema/external-registry.ts'
import type { RegistryClient } from '#commands/cli-common/schema/registry-client.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'

interface Flags extends RecordRegistryOptions {
  readonly execute?: boolean
  readonly check?: boolean
  readonly validate?: boolean
  readonly prune?: readonly string[]
  readonly allow?: readonly string[]
  readonly setPasswords?: boolean
  readonly keepPasswords?: boolean
  readonly superuser?: boolean
  readonly dev?: boolean
  readonly json?: boolean
}

const helpEnd = `
A scope is KIND, KIND:NAME or KIND:PREFIX*. The kinds are ${PRUNE_KINDS.join(', ')}.
docs/guides/cluster-file.md describes the file, which can be as short as:
  topics:
    orders: { partitions: 6, config: { retention.ms: 604800000 } }

Examples:
  chronik apply cluster.yaml              # prints the plan
  chronik apply cluster.yaml --execute
  chronik apply cluster.yaml --check
  chronik apply billing/ --prune 'topics:billing.*' --execute --allow topic-deletion`

export function command(getContext: () => ClusterFileCliContext = realClusterFileCliContext): Command {
  const own = new Command('apply')
    .description(
      'Prints the changes that make the topics, users, ACLs, quotas, group configs, schemas and defaults match the files.',
    )
    .argument('<file...>', 'YAML or JSON files, directories of YAML files, or - for standard input')
    .option('--execute', 'carry out the plan')
    .addOption(
      new Option('--check', 'exit with 1 if the cluster differs, and with 2 on any error').conflicts('execute'),
    )
    .addOption(
      new Option('--validate', 'only check the files, without a cluster or passwords').conflicts(['execute', 'check']),
    )
    .option(
      '--prune <scope>',
      'delete what the files do not name in this scope; may be repeated',
      collectRepeatedOption,
    )
    .option('--allow <consents>', `comma-separated, from ${APPLY_CONSENTS.join(', ')}`, collectRepeatedOption)
    .option('--set-passwords', "set the passwords that can't be compared, because the listener has no SCRAM")
    .addOption(new Option('--keep-passwords', 'take those passwords to be unchanged').conflicts('setPasswords'))
    .option('--superuser', 'you are in super.users, which Kafka does not reveal, so no ACL can lock you out')
    .option('--dev', 'fit the files to a development cluster with fewer nodes, or without ACLs or passwords')
    .option('--json', 'print the plan as JSON')
  return addClusterFileConnectionOptions(own)
    .addHelpText('after', helpEnd)
    .action(async (paths: readonly string[], options: Flags) => {
      const changeCount = await apply(getContext(), paths, options).catch((error: unknown) => {
        // With --check, exit code 1 is reserved for drift: a difference between the files and the cluster.
        throw options.check === true && error instanceof Failure ? usageError(error.message) : error
      })
      if (options.check === true && changeCount > 0) {
        throw new Failure(`drift: the cluster differs from the files by ${plural(changeCount, 'change')}`)
      }
    })
}

/** Returns the number of changes in the plan. */
async function apply(context: ClusterFileCliContext, paths: readonly string[], options: Flags): Promise<number> {
  const prune = new PruneScopes(options.prune ?? [])
  const consents = parseApplyConsents(options.allow ?? [], '--allow')
  if (options.validate === true) {
    await validateClusterFiles(context, paths)
    context.say('the files are valid')
    return 0
  }
  const isDevelopment = options.dev === true
  const spec = await readClusterFiles(context, paths, {
    isStrict: false,
    passwords: isDevelopment ? 'optional' : 'required',
    isPruning: (options.prune ?? []).length > 0,
  })
  return withCluster(context, options, async (cluster) => {
    let registry: RegistryClient | undefined
    const openRegistry = async (): Promise<RegistryClient> => {
      registry ??= await findRegistryOf(context, options, cluster)
      if (registry !== undefined) return registry
      throw usageError('Apache Kafka has no schema registry of its own; give the URL of yours with --registry')
    }
    const keepsPasswords = options.keepPasswords === true || options.execute !== true || isDevelopment
    const passwords = options.setPasswords === true ? 'set' : keepsPasswords ? 'keep' : 'compare'
    const claimsSuperuser = options.superuser === true
    const prepared = await prepareApply({
      cluster,
      openRegistry,
      spec,
      prune,
      consents,
      isDevelopment,
      passwords,
      claimsSuperuser,
      checksDrift: options.check === true,
    })
    const { plan } = prepared
    // A check shows the drift beside its problems, but must not then say that there is none.
    if (plan.problems.length === 0 || plan.changes.length > 0)
      await context.output.write(options.json === true ? plan.json() : plan.text())
    for (const warning of plan.warnings) context.say(`warning: ${warning}`)
    throwIfSpecProblems(plan.problems)
    if (plan.changes.length === 0 || options.check === true) return plan.changes.length
    if (options.execute === true) {
      await executeApply(prepared, { consentAdvice: (missing) => `To consent, add --allow ${missing}` })
      context.say(`applied ${plural(plan.changes.length, 'change')}`)
    } else context.say('nothing was changed; to carry out the plan, add --execute')
    return plan.changes.length
  })
}
