// With one peer and no secret, a new node is standalone and opens no Raft port, but the founder of a cluster that has grown runs with the
// same options. So an empty directory listens at the listed address for one round of redials before it becomes standalone (law R6).

import type { NodeId } from '../../base/brand.ts'
import { FormationError } from '../../peers/formation.ts'
import { FoundingDelay } from '../../peers/founding-delay.ts'
import { Transport } from '../../peers/transport/transport.ts'
import type { Env } from '../../env/env.ts'
import { type NetAddress, NetError } from '../../env/network.ts'
import { sleepFor } from '../../env/retry.ts'

const LISTEN_MS = 700

/** Fails with FormationError if a member of a cluster dials the address. Every caller is refused. */
export async function checkNoMemberDials(
  env: Env,
  self: { readonly nodeId: NodeId; readonly directoryId: string },
  listen: NetAddress,
): Promise<void> {
  const delay = new FoundingDelay(env.clock, 1)
  const ignore = (): void => {}
  let transport: Transport
  try {
    transport = await Transport.open({
      env,
      self: { ...self, bootId: self.directoryId },
      listen,
      peers: [],
      frameBytesMax: 1,
      handlers: {
        onFrame: ignore,
        onPeerUp: ignore,
        onPeerDown: ignore,
        onDrain: ignore,
        onRefused: (failure, remote) => delay.onRefused(failure, remote),
      },
    })
  } catch (error) {
    // A standalone node does not need the port. If another program holds it, no cluster member is calling this node there.
    if (error instanceof NetError) return
    throw error
  }
  await sleepFor(env.timers, LISTEN_MS)
  await transport.close()
  if (delay.waitsFor === undefined) return
  throw new FormationError(`the data directory is empty, but ${delay.waitsFor}`)
}
