// Runs a reader as an application does: one step after another, and again after an error of the client.

import type { Cluster } from '#clients/client/cluster.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { isClientFailure } from '../../positions/readers.ts'
import type { ReaderProcess, RowContext } from '../row.ts'

export const POLL_MS = 500

export interface Application {
  /** Receives once, and waits if there is nothing. */
  step(): Promise<void>
  close(): Promise<void> | void
}

/** Notes an error of the client, after which an application would try again. Returns false if there was one. */
export async function tolerate(
  { site, id }: Pick<RowContext, 'site' | 'id'>,
  work: Promise<unknown> | void,
): Promise<boolean> {
  try {
    await work
    return true
  } catch (error) {
    if (!isClientFailure(error)) throw error
    site.world.note(`${id}: ${String(error)}`)
    return false
  }
}

export function runApplication(context: RowContext, open: (client: Cluster) => Application): ReaderProcess {
  const { site, id } = context
  const { host, client } = site.boot(id)
  const stopping = new AbortController()
  const run = async (): Promise<void> => {
    const application = open(client)
    while (!stopping.signal.aborted)
      if (!(await tolerate(context, application.step())))
        await sleepFor(client.env.timers, POLL_MS / 2, stopping.signal)
    await tolerate(context, application.close())
    host.kill()
  }
  const ended = site.watch(id, run())
  return {
    host,
    stop: () => {
      stopping.abort()
      return ended
    },
  }
}
