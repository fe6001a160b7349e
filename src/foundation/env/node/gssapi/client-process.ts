// Runs a client's calls of the Kerberos library in a helper process, which starts at the first login.
//
// A call may wait half a minute for a silent KDC, and a thread in native code would keep the program from exiting. A
// process also has its own KRB5_CONFIG, and keeps koffi out of the client's bundle. It holds the tickets and renews
// them, so it lives as long as the program, but does not keep the program alive.

import type { ChildProcess } from 'node:child_process'
import path from 'node:path'
import type { GssClient, GssClientFailure, GssClientRequest, GssClientResponse } from '../../gssapi-client.ts'
import { realTime } from '../real-time.ts'

/** A call that times out continues in the helper, so a retry can use the ticket that it obtains. */
const TIMEOUT_MS = 15_000
/** Far above the library's own timeouts. */
const STUCK_MS = 180_000

interface Call {
  readonly request: GssClientRequest
  readonly resolve: (response: GssClientResponse) => void
}

const helpers = new Map<string, HelperProcess>()

/** `configFile` is the path of krb5.conf. If it is empty, the library looks in its usual places. */
export function nodeGssClient(configFile: string): GssClient {
  return (request) => helpers.getOrInsertComputed(configFile, () => new HelperProcess(configFile)).run(request)
}

const failed = (cause: GssClientFailure['cause'], why: string): GssClientFailure => ({ kind: 'failed', cause, why })

class HelperProcess {
  readonly #configFile: string
  readonly #waiting = new Set<Call>()
  #running: { readonly call: Call; readonly stuck: NodeJS.Timeout } | undefined
  #child: Promise<ChildProcess> | undefined

  constructor(configFile: string) {
    this.#configFile = configFile
  }

  async run(request: GssClientRequest): Promise<GssClientResponse> {
    const { promise, resolve } = Promise.withResolvers<GssClientResponse>()
    const call = { request, resolve }
    const timer = realTime.setTimeout(() => {
      this.#waiting.delete(call)
      resolve(failed('unavailable', `no KDC has responded within ${TIMEOUT_MS / 1000} s`))
    }, TIMEOUT_MS)
    this.#waiting.add(call)
    this.#sendNext()
    return promise.finally(() => realTime.clearTimeout(timer))
  }

  #sendNext(): void {
    const [call] = this.#waiting
    if (call === undefined || this.#running !== undefined) return
    this.#waiting.delete(call)
    const starting = (this.#child ??= this.#start())
    const stuck = realTime.setTimeout(() => void starting.then((child) => child.kill('SIGKILL')), STUCK_MS).unref()
    this.#running = { call, stuck }
    starting
      .then((child) => child.send(call.request))
      .catch((error: Error) => this.#ended(failed('other', `the helper process can not start: ${error.message}`)))
  }

  #settle(response: GssClientResponse): void {
    realTime.clearTimeout(this.#running?.stuck)
    this.#running?.call.resolve(response)
    this.#running = undefined
    this.#sendNext()
  }

  #ended(failure: GssClientFailure): void {
    this.#child = undefined
    this.#settle(failure)
  }

  async #start(): Promise<ChildProcess> {
    const [{ spawn }, { existsSync }] = await Promise.all([import('node:child_process'), import('node:fs')])
    const program = programPath()
    if (!existsSync(program))
      throw new Error(`${program} is missing; if you bundle your program, leave chronik external`)
    const env = this.#configFile === '' ? process.env : { ...process.env, KRB5_CONFIG: this.#configFile }
    const child = spawn(process.execPath, [program], {
      env,
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced',
    })
    let isOver = false
    const end = (how: string | number | null): void => {
      if (isOver) return
      isOver = true
      child.kill('SIGKILL')
      this.#ended(failed('unavailable', `the helper process has ended (${how})`))
    }
    child.on('message', (response: GssClientResponse) => isOver || this.#settle(response))
    child.on('error', (error) => end(error.message)).on('exit', (code, signal) => end(signal ?? code))
    child.unref()
    child.channel?.unref()
    return child
  }
}

/** Every built file is one folder below `dist`. In another program's bundle, the location may be unknown. */
function programPath(): string {
  const self = URL.canParse(import.meta.url) ? import.meta.filename : '.'
  return path.join(path.dirname(self), self.endsWith('.ts') ? 'client-program.ts' : '../lib/kerberos-helper.cjs')
}
