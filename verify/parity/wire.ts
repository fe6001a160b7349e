// A connection that opens on first use, and sends requests in an exact version, in the order of the calls and without retries.

import { RequestError } from '#clients/client/client-error.ts'
import { BrokerConnection } from '#clients/client/connection.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import type { Api } from '#foundation/protocol/message.ts'
import { completeBatchSizeAt } from '#foundation/records/batch-header.ts'
import { CONNECTION_DEFAULTS } from '#clients/client/connection-options.ts'

/** Nothing takes this long unless it hangs, even on a busy machine. */
export const HANG_MS = 90_000

const env = nodeEnv()
// The search must also reach the old release whose bugs it rediscovers.
const OPTIONS = {
  ...CONNECTION_DEFAULTS,
  requestTimeoutMs: HANG_MS,
  connectTimeoutMs: HANG_MS,
  acceptsOlderCluster: true,
}

export class Wire {
  readonly #port: number
  #opening: Promise<BrokerConnection> | undefined

  constructor(port: number) {
    this.#port = port
  }

  /** Throws `RequestError` if the connection is lost, and from then on until `close` is called. */
  async ask<Input, Response>(
    api: Api<unknown, Input, Response>,
    body: NoInfer<Input>,
    version = api.maxVersion,
  ): Promise<Response> {
    const connection = await this.#open()
    if (connection.versionOf(api, version) !== version) throw new Error(`${api.name} v${version} is not offered`)
    return connection.request(api, () => body, { versionMax: version })
  }

  /** Sends a request that gets no response. */
  async send<Input>(api: Api<unknown, Input>, body: NoInfer<Input>, version: number): Promise<void> {
    const connection = await this.#open()
    return connection.send(api, () => body, { versionMax: version })
  }

  /** The next request opens a new connection. */
  close(): void {
    void this.#opening?.then((connection) => connection.close(), ignoreDisconnect)
    this.#opening = undefined
  }

  [Symbol.dispose](): void {
    this.close()
  }

  #open(): Promise<BrokerConnection> {
    return (this.#opening ??= BrokerConnection.open(env, { host: '127.0.0.1', port: this.#port }, OPTIONS))
  }
}

/** The positions of a Fetch response's batches. Like a client, ignores a batch that a size limit has cut off. */
export function* wholeBatchesIn(bytes: Uint8Array): Generator<number> {
  for (let at = 0, size; (size = completeBatchSizeAt(bytes, at)) !== undefined; at += size) yield at
}

/** Rethrows everything but a refused or lost connection. A timeout or a malformed response is never expected. */
export function ignoreDisconnect(error: unknown): undefined {
  if (error instanceof RequestError && (error.fault === 'lost' || error.fault === 'not-sent')) return undefined
  throw error
}
