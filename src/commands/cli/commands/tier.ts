// `chronik tier`: checks and claims the bucket of tiered storage, over HTTP. A lease lets only one copy of a cluster
// change the bucket. Claiming the bucket takes that lease over. Every other copy is then fenced: it may no longer
// change the bucket.

import { Command } from 'commander'
import type { OperationResponse } from '#node/admin/api/operation.ts'
import type { Operations } from '#node/admin/api/operations.ts'
import { Failure } from '#foundation/base/failure.ts'
import type { DamagedPartitionObject } from '#kafka/tiering/tier-admin.ts'
import {
  type AdminConnectionOptions,
  AdminClient,
  type AdminCliContext,
  addAdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import { realAdminCliContext } from '../real-admin-context.ts'

export function command(getContext: () => AdminCliContext = realAdminCliContext): Command {
  return new Command('tier')
    .description('Checks and claims the bucket of tiered storage.')
    .addCommand(check(getContext))
    .addCommand(claim(getContext))
}

interface CheckFlags extends AdminConnectionOptions {
  readonly remove?: boolean
  readonly json?: boolean
}

type Checked = OperationResponse<Operations['checkTiers']>
type FenceStatus = Checked['fence']

const checkHelp = `
Compares the bucket with the manifest of every partition. Exits with 1 if an object is missing or has the wrong size (at most 100 are
named for each partition), or if the cluster is fenced from the bucket.

Orphaned objects are left by interrupted uploads and deleted topics, and are printed as "name bytes". Nodes delete them automatically
after a day, except the folder of a topic that the cluster does not know: after a rollback, that folder may be the topic's last copy.
--remove deletes such folders too, so read the list first. Without --remove nothing is deleted.`

function check(getContext: () => AdminCliContext): Command {
  return addAdminConnectionOptions(new Command('check'))
    .description('Reports missing, damaged and orphaned objects, and whether the cluster is fenced.')
    .option('--remove', 'delete the orphaned objects')
    .option('--json', 'print one JSON object')
    .addHelpText('after', checkHelp)
    .action(async (options: CheckFlags) => {
      const { output, say, ...rest } = getContext()
      const client = await AdminClient.open({ output, say, ...rest }, options)
      const remove = options.remove === true
      const total = { count: 0, bytes: 0 }
      const objects: Checked['objects'][number][] = []
      const damaged: DamagedPartitionObject[] = []
      const advice: NonNullable<Checked['advice']>[number][] = []
      let fence: FenceStatus | undefined
      for (let after: string | null | undefined; after !== null;) {
        // Do not retry: the check can take arbitrarily long, and a retry would start a second check while the first is
        // still running.
        const page: Checked = await client.change('check-tiers', { remove, after }, { once: true })
        total.count += page.count
        total.bytes += page.bytes
        damaged.push(...page.damaged)
        advice.push(...(page.advice ?? []))
        fence = page.fence
        after = page.next
        if (options.json === true) objects.push(...page.objects)
        // A fenced cluster has lost the bucket lease to a clone. Do not list orphans then, because they may be the
        // clone's live objects.
        else if (fence?.state !== 'fenced') {
          for (const { name, bytes } of page.objects) await output.write(`${name} ${bytes}\n`)
        }
      }
      if (options.json === true) {
        const found = { ...total, removed: remove, objects, damaged, ...(advice.length > 0 && { advice }), fence }
        await output.write(`${JSON.stringify(found)}\n`)
      } else {
        for (const damage of damaged) say(damageText(damage))
        for (const { topic, partition, text } of advice) say(`topic ${topic}, partition ${partition}: ${text}`)
        if (fence?.state === 'waiting') say('uploads wait until the bucket lease is renewed')
        // Damaged partitions are not searched for orphans, so do not report "no orphaned objects" if there is damage.
        const isSilent = fence?.state === 'fenced' || (damaged.length > 0 && total.count === 0)
        if (!isSilent) say(orphansText(total, remove, fence))
      }
      requireNotFenced(fence)
      if (damaged.length === 0) return
      const isPending = advice.length > 0 && advice.every((entry) => entry.isPending)
      const next = isPending
        ? 'This may pass, so check again'
        : 'See "Check the bucket" in docs/operations/tiered-storage.md'
      throw new Failure(`${plural(damaged.length, 'object')} missing or damaged. ${next}`)
    })
}

const claimHelp = `
Use it after you moved the cluster's data directories, rolled them back to a snapshot, or accepted the loss of metadata. Stop every other
copy of the cluster first: it will be fenced. From then on this cluster deletes the objects of topics and offsets that it has deleted,
even if another copy still needs them. Never run it on a test copy that uses the production bucket.`

function claim(getContext: () => AdminCliContext): Command {
  return addAdminConnectionOptions(new Command('claim'))
    .description('Takes over the bucket for a cluster that is fenced from it.')
    .option('--yes', 'confirm that no clone of this cluster needs the bucket')
    .addHelpText('after', claimHelp)
    .action(async (options: AdminConnectionOptions & { readonly yes?: boolean }) => {
      if (options.yes !== true) {
        throw new Failure(
          'claiming the bucket lets this cluster delete objects that a clone of the cluster may need, ' +
            'and after a rollback those written since: read --help, then confirm with --yes',
        )
      }
      const admin = getContext()
      const client = await AdminClient.open(admin, options)
      const { fence } = await client.change('claim-tiers', {}, { isRepeatable: false })
      requireNotFenced(fence)
      admin.say('this cluster holds the bucket lease; any other copy of it is fenced')
    })
}

function requireNotFenced(fence: FenceStatus | undefined): void {
  if (fence?.state !== 'fenced') return
  throw new Failure(`this cluster is fenced from the bucket. ${fence.reason}`)
}

const damageText = ({ topic, partition, from, to, name, problem }: DamagedPartitionObject): string =>
  `topic ${topic}, partition ${partition}, offsets ${from} to ${to - 1}: ${name} ${problem}`

function orphansText(
  { count, bytes }: { count: number; bytes: number },
  removed: boolean,
  fence: FenceStatus | undefined,
): string {
  if (count === 0) return 'no orphaned objects'
  const what = `${plural(count, 'orphaned object')} (${bytesText(bytes)})`
  if (removed) return `${what} deleted`
  if (fence?.state === 'waiting')
    return `${what}, unless another copy of the cluster uses them: check again in 90 seconds`
  return `${what}: --remove deletes them. After a rollback they may be the only copy of later records, so save them first`
}
