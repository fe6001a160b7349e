// `find-brokers`, with which the development image's start script gets the peer list for brokers of the ZooKeeper era. Each broker
// announces itself in ZooKeeper. The first that sees enough of them stores the list, and all use that one. ZooKeeper has no further
// part: a wrong list cannot split a cluster, because founders must agree on it (law R6).

import { Command } from 'commander'
import { Failure } from '../../base/failure.ts'
import { type Address, parseWholeNumber, splitAddress } from '../../base/parse-options.ts'
import { Deadline, poll, retry } from '../../env/retry.ts'
import { INITIAL_PEERS_MAX } from '../../server/cluster-options.ts'
import type { CliContext } from '../cli-context.ts'
import { printLines } from './connection.ts'
import { ZooKeeperError, ZooKeeperSession } from './zookeeper-session.ts'

const ZOOKEEPER_PORT = 2181
const POLL_MS = 200
/** How long no further broker must have appeared before the list is stored. A later one joins the cluster instead. */
const QUIET_MS = 2000

interface Search {
  /** The beginning of the names of this cluster's nodes in ZooKeeper's root. */
  readonly prefix: string
  /** This broker, as id@host:port. */
  readonly own: string
  readonly count: number
}

export function findBrokersTool(world: CliContext): Command {
  return new Command()
    .argument('<zookeeper.connect>')
    .argument('<id@host:port>', 'this broker')
    .argument('<count>', 'the least number of brokers')
    .option('--wait <seconds>', 'how long to wait for ZooKeeper and the other brokers', '120')
    .action(async (connect: string, own: string, count: string, { wait }: { readonly wait: string }) => {
      const [servers = '', ...chroot] = connect.split('/')
      const addresses = servers.split(',').map((text): Address => {
        const { host, port = ZOOKEEPER_PORT } = splitAddress(text.trim(), 'KAFKA_ZOOKEEPER_CONNECT')
        return { host, port }
      })
      const search = {
        prefix: `${['chronik', ...chroot].join('.')} `,
        own,
        count: Math.min(parseWholeNumber(count, 'the number of brokers'), INITIAL_PEERS_MAX),
      }
      const deadline = new Deadline(world.env.clock, parseWholeNumber(wait, '--wait') * 1000)
      world.say(`chronik: waiting in ZooKeeper (${connect}) until ${search.count} brokers have found each other`)
      const policy = {
        delay: POLL_MS,
        timeoutMs: deadline.leftMs,
        isRetriable: (error: unknown) => error instanceof ZooKeeperError,
      }
      let attempts = 0
      const founders = await retry(world.env, policy, async () => {
        const session = await ZooKeeperSession.open(world.env, addresses[attempts++ % addresses.length]!)
        return agreeOnFounders(world, session, search, deadline).finally(() => session.close())
      }).catch((error: unknown) => {
        throw error instanceof ZooKeeperError
          ? new Failure(`ZooKeeper at ${connect} cannot be used: ${error.message}`)
          : error
      })
      if (founders === undefined)
        throw new Failure(`fewer than ${search.count} brokers appeared in ZooKeeper within ${wait} s`)
      await printLines(world, [founders])
    })
}

function agreeOnFounders(
  { env }: CliContext,
  session: ZooKeeperSession,
  search: Search,
  deadline: Deadline,
): Promise<string | undefined> {
  const [stored, announced] = [`/${search.prefix}founders`, `${search.prefix}broker `]
  const quiet = new Deadline(env.clock, QUIET_MS)
  let before = ''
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
