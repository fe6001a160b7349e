// Runs Azurite, Microsoft's emulator of Azure Blob Storage: on loopback only, with a fixed account, and without telemetry.

import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { connect, createServer, type Server, type Socket } from 'node:net'
import path from 'node:path'
import { pipeline } from 'node:stream'
import { sleep } from '#commands/testbed/processes/process.ts'
import { installFromNpm } from '../install/provide.ts'
import { Program } from '../program.ts'

export const AZURE_ACCOUNT = 'compat'
export const AZURE_KEY = Buffer.from('only-on-this-machine').toString('base64')
export const AZURITE_PORT_COUNT = 2

const HOST = '127.0.0.1'
const OUTAGE_MS = 2_000
const WAIT_MS = 120_000

export interface AzuriteOptions {
  /** The data directory. */
  readonly directory: string
  /** The first of its ports, to which clients connect. */
  readonly port: number
  /** Additional command-line flags. */
  readonly settings?: readonly string[]
}

export class Azurite {
  readonly #options: AzuriteOptions
  readonly #sockets = new Set<Socket>()
  #program: Program | undefined
  #relay: Server | undefined

  constructor(options: AzuriteOptions) {
    this.#options = options
  }

  /** Installs Azurite if it is missing, starts it, and waits until it accepts connections. */
  async start(): Promise<void> {
    const { directory, port, settings = [] } = this.#options
    mkdirSync(directory, { recursive: true })
    const main = path.join(await installFromNpm('azurite', ['azurite@3.38.0']), 'node_modules/.bin/azurite-blob')
    const flags = [
      '--disableTelemetry',
      '--silent',
      '--blobHost',
      HOST,
      '--blobPort',
      String(port + 1),
      '--location',
      directory,
    ]
    const env = {
      HOME: directory,
      AZURITE_ACCOUNTS: `${AZURE_ACCOUNT}:${AZURE_KEY}`,
      APPLICATION_INSIGHTS_NO_STATSBEAT: 'true',
    }
    this.#program = new Program(process.execPath, [main, ...flags, ...settings], { cwd: directory, env })
    await this.#program.says(/successfully listens/, WAIT_MS)
    await this.#listen()
  }

  /**
   * Cuts all connections and refuses new ones for a while, as a kill and a restart would. Azurite saves its index only every five
   * seconds, so a real kill would lose blobs that it has acknowledged.
   */
  async interrupt(): Promise<void> {
    this.#cut()
    await sleep(OUTAGE_MS)
    await this.#listen()
  }

  async stop(): Promise<void> {
    this.#cut()
    await this.#program?.kill()
  }

  async #listen(): Promise<void> {
    const { port } = this.#options
    this.#relay = createServer({ noDelay: true }, (socket) => {
      this.#sockets.add(socket)
      pipeline(socket, connect({ host: HOST, port: port + 1, noDelay: true }), socket, () =>
        this.#sockets.delete(socket),
      )
    })
    await once(this.#relay.listen(port, HOST), 'listening')
  }

  #cut(): void {
    this.#relay?.close()
    for (const socket of this.#sockets) socket.destroy()
  }
}
