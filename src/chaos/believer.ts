// A client that knows one leader and keeps to it: connected before the node is frozen or cut off, it writes and reads there
// afterwards. What it is told goes into the history: an old leader must neither acknowledge what will be lost nor serve what was
// never committed.

import type { ClientEnv } from '../client/client-env.ts'
import { RequestError } from '../client/client-error.ts'
import type { NetAddress } from '../env/network.ts'
import { Direct } from './clients/direct.ts'
import type { Recorder } from './history/recorder.ts'

const BROKER_MS_MAX = 5_000

/** Resolves when it is connected, with what makes it ask; that resolves when all is answered, or the connection is gone. */
export async function believe(
  env: ClientEnv,
  recorder: Recorder,
  to: { readonly address: NetAddress; readonly topic: string; readonly name: string },
  partitions: readonly number[],
): Promise<() => Promise<void>> {
  const direct = await connected(() => Direct.open(env, to.address, recorder, to.topic, to.name))
  return async () => {
    if (direct === undefined) return
    await Promise.all(
      partitions.flatMap((partition) => [direct.produce(partition, BROKER_MS_MAX), direct.fetch(partition, 0)]),
    )
    direct.close()
  }
}

/** Undefined where the node does not take it in time: then nobody believes in it. */
async function connected(open: () => Promise<Direct>): Promise<Direct | undefined> {
  try {
    return await open()
  } catch (error) {
    if (error instanceof RequestError) return undefined
    throw error
  }
}
