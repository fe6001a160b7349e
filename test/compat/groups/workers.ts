// Group members of several client libraries, each in a process of its own.
//
// A worker's arguments are PROTOCOL BOOTSTRAP TOPIC GROUP. It leaves the group when its standard input ends, and prints one line
// for each event: `TIME_MS TYPE PARTITION OFFSET`. A share consumer acknowledges a record as its value says: ACCEPT, RELEASE or REJECT.
// It releases a RETRY at its first delivery, and then accepts it.

import path from 'node:path'
import { goProgram } from '../../../harness/install/compile.ts'
import { LineProtocolProcess } from '#commands/testbed/processes/line-protocol-process.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { pythonWithNewestClients } from '../../../harness/install/provide.ts'
import { javaClients } from '../needs.ts'

export type Library = 'java' | 'librdkafka' | 'franz-go' | 'platformatic' | 'chronik-queue' | 'http'
export type Protocol = 'classic' | 'consumer' | 'share'

export interface WorkerEvent {
  readonly worker: string
  /** Wall-clock time, which is comparable across workers. */
  readonly timeMs: number
  /** `accepting` precedes the acknowledgement, and `accepted` follows its confirmation. The runner adds `killed`. */
  readonly type: 'assigned' | 'revoked' | 'read' | 'accepting' | 'accepted' | 'killed'
  readonly partition: number
  readonly offset: number
}

export interface Subscription {
  readonly bootstrap: string
  /** The nodes' HTTP addresses, which the HTTP worker gets in place of `bootstrap`. */
  readonly http?: string
  readonly topic: string
  readonly group: string
}

const here = (file: string): string => path.join(import.meta.dirname, file)
const goWorker = goProgram('go-worker', here('go'))

export const buildWorkers = goWorker.build

function commandOf(library: Library): string[] {
  switch (library) {
    case 'java': {
      const small = ['-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xmx128m']
      const quiet = '-Dorg.apache.logging.log4j.level=OFF'
      return ['java', ...small, quiet, '-cp', javaClients.path, 'GroupWorker']
    }
    case 'librdkafka':
      return [pythonWithNewestClients, here('worker.py')]
    case 'franz-go':
      return [goWorker.path]
    case 'platformatic':
      return [process.execPath, here('worker-platformatic.ts')]
    case 'chronik-queue':
      return [process.execPath, here('worker-queue.ts')]
    case 'http':
      return [process.execPath, here('worker-http.ts')]
  }
}

export interface Worker {
  readonly name: string
  readonly library: Library
  readonly protocol: Protocol
}

export class GroupWorkerPool {
  readonly events: WorkerEvent[] = []
  readonly #subscription: Subscription
  readonly #programs = new Map<Worker, LineProtocolProcess>()
  #started = 0
  #failure: Error | undefined

  constructor(subscription: Subscription) {
    this.#subscription = subscription
  }

  /** The running workers, oldest first. Throws if a worker has exited unexpectedly. */
  get running(): Worker[] {
    if (this.#failure !== undefined) throw this.#failure
    return [...this.#programs.keys()]
  }

  start(library: Library, protocol: Protocol): Worker {
    const worker = { name: `${library}-${protocol}-${++this.#started}`, library, protocol }
    const { bootstrap, http = '', topic, group } = this.#subscription
    const program = new LineProtocolProcess({
      name: worker.name,
      command: [...commandOf(library), protocol, library === 'http' ? http : bootstrap, topic, group],
      onLine: (line) => {
        const [timeMs, type, partition, offset] = line.split(' ')
        this.events.push({
          worker: worker.name,
          timeMs: Number(timeMs),
          type: type as WorkerEvent['type'],
          partition: Number(partition),
          offset: Number(offset),
        })
      },
      onFailure: (error) => (this.#failure ??= error),
    })
    this.#programs.set(worker, program)
    return worker
  }

  /** Kills the worker with SIGKILL, and starts another of its kind. */
  async replace(worker: Worker): Promise<void> {
    await this.#programs.get(worker)?.close()
    this.#programs.delete(worker)
    const killed = { type: 'killed', partition: -1, offset: -1 } as const
    this.events.push({ worker: worker.name, timeMs: Date.now(), ...killed })
    this.start(worker.library, worker.protocol)
  }

  /** Suspends the worker's process for a while, so that its locks expire. */
  async pause(worker: Worker, forMs: number): Promise<void> {
    const program = this.#programs.get(worker)!
    program.signal('SIGSTOP')
    await sleep(forMs)
    program.signal('SIGCONT')
  }

  /** Stops the worker gracefully, so that it leaves its group. */
  async stop(worker: Worker): Promise<void> {
    await this.#programs.get(worker)?.finish()
    this.#programs.delete(worker)
  }

  async close(): Promise<void> {
    await Promise.all([...this.#programs.values()].map((program) => program.close()))
  }
}
