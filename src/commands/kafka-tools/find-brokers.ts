// `find-brokers`: lets the development image stand in for Kafka brokers that are configured with ZooKeeper, and so have
// no peer list. The image's start script calls it to get one. Each broker announces itself in ZooKeeper. The first that
// sees enough brokers stores the list, and all use that one. Apart from that, ZooKeeper only tells tools where the
// brokers are.
//
// A wrong list cannot split a cluster, because the founders must all agree on it (law R6 in docs/laws.md).

import { Command } from 'commander'
import { Failure } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { Deadline, poll, retry } from '#foundation/env/retry.ts'
import { INITIAL_PEERS_MAX } from '#node/server/members/cluster-options.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { printLines } from './output.ts'
import { zooKeeperAddresses, ZooKeeperError, ZooKeeperSession } from './zookeeper-session.ts'

const POLL_MS = 200
/** How long no further broker must have appeared before the list is stored. A later one joins the cluster instead. */
const QUIET_MS = 2000

interface Search {
  /** The beginning of the names of this cluster's nodes in ZooKeeper's root. */
  readonly prefix: string
  /** This broker, as id@host:port. */
  readonly own: string
  readonly count: number
  /** True if this broker has the data of a cluster of its own, so that it can't be a founder of another. */
  readonly isStandalone: boolean
  /** The address at which clients reach this broker, for tools that are given only --zookeeper. */
  readonly bootstrap: string | undefined
}

interface Flags {
  readonly wait: string
  readonly standalone?: true
}

const prefixOf = (connect: string): string => `${['chronik', ...connect.split('/').slice(1)].join('.')} `
const BOOTSTRAP = 'bootstrap '

/**
 * Returns the client addresses that brokers have announced, as a list. Waits up to `waitMs` for the first, and is empty
 * after that.
 */
export async function announcedBootstrap({ env }: CliContext, connect: string, waitMs: number): Promise<string> {
  const servers = zooKeeperAddresses(connect)
  const prefix = prefixOf(connect) + BOOTSTRAP
  let attempts = 0
  return poll(env, { delay: POLL_MS, timeoutMs: waitMs }, async () => {
    try {
      const session = await ZooKeeperSession.open(env, servers[attempts++ % servers.length]!)
      const names = await session.list('/').finally(() => session.close())
      return names
        .filter((name) => name.startsWith(prefix))
        .map((name) => name.slice(prefix.length))
        .join()
    } catch (error) {
      // ZooKeeper may still be starting.
      if (error instanceof ZooKeeperError) return ''
      throw error
    }
  })
}

export function findBrokersTool(context: CliContext): Command {
  return new Command()
    .argument('<zookeeper.connect>')
    .argument('<id@host:port>', 'this broker')
    .argument('<count>', 'the least number of brokers')
    .option('--wait <seconds>', 'how long to wait for ZooKeeper and the other brokers', '120')
    .option('--standalone', 'only announce the client address')
    .action(async (connect: string, own: string, count: string, { wait, standalone }: Flags) => {
      const addresses = zooKeeperAddresses(connect)
      const search = {
        prefix: prefixOf(connect),
        bootstrap: context.environment['CHRONIK_ANNOUNCE_BOOTSTRAP'],
        own,
        isStandalone: standalone === true,
        count: Math.min(parseWholeNumber(count, 'the number of brokers'), INITIAL_PEERS_MAX),
      }
      const deadline = new Deadline(context.env.clock, parseWholeNumber(wait, '--wait') * 1000)
      context.say(`chronik: waiting in ZooKeeper (${connect}) until ${search.count} brokers have found each other`)
      const policy = {
        delay: POLL_MS,
        timeoutMs: deadline.leftMs,
        isRetriable: (error: unknown) => error instanceof ZooKeeperError,
      }
      let attempts = 0
      const founders = await retry(context.env, policy, async () => {
        const session = await ZooKeeperSession.open(context.env, addresses[attempts++ % addresses.length]!)
        return agreeOnFounders(context, session, search, deadline).finally(() => session.close())
      }).catch((error: unknown) => {
        throw error instanceof ZooKeeperError
          ? new Failure(`ZooKeeper at ${connect} cannot be used: ${error.message}`)
          : error
      })
      if (founders === undefined)
        throw new Failure(`fewer than ${search.count} brokers appeared in ZooKeeper within ${wait} s`)
      await printLines(context, [founders])
    })
}

async function agreeOnFounders(
  { env }: CliContext,
  session: ZooKeeperSession,
  search: Search,
  deadline: Deadline,
): Promise<string | undefined> {
  const [stored, announced] = [`/${search.prefix}founders`, `${search.prefix}broker `]
  const quiet = new Deadline(env.clock, QUIET_MS)
  let before = ''
  if (search.bootstrap)
    await session.create(`/${search.prefix}${BOOTSTRAP}${search.bootstrap}`, '', { isEphemeral: false })
  if (search.isStandalone) return search.own
  return poll(env, { delay: POLL_MS, timeoutMs: deadline.leftMs }, async () => {
    // Repeat the announcement, because the node that exists may belong to an earlier session, and end with it.
    await session.create(`/${announced}${search.own}`, '', { isEphemeral: true })
    const names = (await session.list('/')).filter((name) => name.startsWith(announced))
    const brokers = names.map((name) => name.slice(announced.length)).toSorted()
    if (brokers.join() !== before) quiet.restart()
    before = brokers.join()
    if (brokers.length >= search.count && quiet.isExpired) {
      await session.create(stored, brokers.slice(0, INITIAL_PEERS_MAX).join(), { isEphemeral: false })
    }
    return session.read(stored)
  })
}
