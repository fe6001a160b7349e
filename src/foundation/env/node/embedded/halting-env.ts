// The environment of a node inside another program. A fatal error must not end that program, so it has the effect of a
// SIGKILL on the node alone: no timer fires, no I/O starts or completes, and all that the node has opened is closed
// (law R4 in docs/laws.md).

import { messageOfError, stackOfError } from '#foundation/base/error-text.ts'
import type { Disk, DiskFile } from '../../disk.ts'
import type { Env, Halted, Timer } from '../../env.ts'
import type { Connection, ConnectionHandlers, NetListener, Network } from '../../network.ts'
import { LoopScheduler } from '../../scheduler/loop-scheduler.ts'
import type { Workers } from '../../workers.ts'

const halted = (): Promise<never> => new Promise(() => undefined)

/** `target` with some members replaced. The others stay bound to `target`, which may have private fields. */
function overriding<T extends object>(target: T, members: Partial<T>): T {
  return new Proxy(target, {
    get(_, key) {
      if (key in members) return members[key as keyof T]
      const value: unknown = Reflect.get(target, key)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}

/**
 * Kinds of resources, in the order of their release. The directory lock goes last, so that the next node to take it
 * finds no I/O in progress.
 */
type ResourceKind = 'now' | 'file' | 'lock'

export class HaltingEnv {
  readonly env: Env
  /** Resolves after a fatal error, once everything is released. */
  readonly halted: Promise<Error>
  readonly #real: Env
  readonly #resources: Record<ResourceKind, Set<() => unknown>> = { now: new Set(), file: new Set(), lock: new Set() }
  readonly #diskOperations = new Set<Promise<unknown>>()
  readonly #onHalted: (failure: Promise<Error>) => void
  #failure: Error | undefined

  constructor(real: Env) {
    this.#real = real
    const { promise, resolve } = Promise.withResolvers<Error>()
    this.halted = promise
    this.#onHalted = resolve
    const timers: Env['timers'] = {
      after: (delayMs, callback) => this.#timer((fire) => real.timers.after(delayMs, fire), callback),
      soon: (callback) => this.#timer((fire) => real.timers.soon(fire), callback),
    }
    this.env = {
      ...real,
      timers,
      scheduler: new LoopScheduler({ clock: real.clock, timers }),
      disk: this.#disk(real.disk),
      network: this.#network(real.network),
      outgoingHttp: { send: (request) => this.#gated(() => real.outgoingHttp.send(request)) },
      workers: this.#workers(real.workers),
      // The other cores belong to the program.
      spareCore: undefined,
      host: overriding(real.host, {
        fatal: (message, cause) => this.#halt(message, cause),
        watchLoop: (late) => this.#holding('now', real.host.watchLoop(this.#guarded(late))),
      }),
    }
  }

  /** Undefined until a fatal error. */
  get failure(): Error | undefined {
    return this.#failure
  }

  #halt(message: string, cause: unknown): Halted {
    if (this.#failure !== undefined) return halted()
    const detail = cause === undefined ? '' : `: ${messageOfError(cause)}`
    const failure = new Error(`the node has halted: ${message}${detail}`, { cause })
    this.#failure = failure
    this.#real.log.error(`fatal: ${message}`, cause === undefined ? {} : { cause: stackOfError(cause) })
    this.#onHalted(this.#releaseAll().then(() => failure))
    return halted()
  }

  async #releaseAll(): Promise<void> {
    await this.#release('now')
    await Promise.allSettled(this.#diskOperations)
    await this.#release('file')
    await this.#release('lock')
  }

  async #release(kind: ResourceKind): Promise<void> {
    const releases = [...this.#resources[kind]]
    this.#resources[kind].clear()
    for (const result of await Promise.allSettled(releases.map(async (release) => release()))) {
      if (result.status === 'rejected')
        this.#real.log.warn(`a halted node could not release everything: ${result.reason}`)
    }
  }

  /** Registers a resource, and returns the function through which the node releases it. */
  #holding<T>(kind: ResourceKind, release: () => T): () => T {
    const held = this.#resources[kind]
    held.add(release)
    // It was being opened when the node halted.
    if (this.#failure !== undefined && kind === 'now') void this.#release(kind)
    return () => {
      held.delete(release)
      return release()
    }
  }

  /** The callback does not run after a halt, and its exception is fatal, as an uncaught one is for a process. */
  #guarded<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
    return (...args) => {
      if (this.#failure !== undefined) return
      try {
        callback(...args)
      } catch (error) {
        this.#halt('an unexpected error', error)
      }
    }
  }

  /** The operation does not start after a halt, and its outcome does not arrive after one. */
  #gated<T>(start: () => Promise<T>): Promise<T> {
    if (this.#failure !== undefined) return halted()
    const outcome = start()
    return Promise.allSettled([outcome]).then(() => (this.#failure === undefined ? outcome : halted()))
  }

  #timer(set: (fire: () => void) => Timer, callback: () => void): Timer {
    const timer = set(() => {
      cancel()
      this.#guarded(callback)()
    })
    const cancel = this.#holding('now', () => timer.cancel())
    return { cancel }
  }

  #onDisk<T>(start: () => Promise<T>): Promise<T> {
    return this.#gated(() => {
      const operation = start()
      this.#diskOperations.add(operation)
      return operation.finally(() => this.#diskOperations.delete(operation))
    })
  }

  /** Every method of a disk and of a file is an asynchronous operation. */
  #withGatedMethods<T extends Disk | DiskFile>(target: T): T {
    return new Proxy(target, {
      get: (_, key) => {
        const method: unknown = Reflect.get(target, key)
        return typeof method === 'function'
          ? (...args: unknown[]) => this.#onDisk(() => method.apply(target, args))
          : method
      },
    })
  }

  #disk(disk: Disk): Disk {
    const open: Disk['open'] = async (path, mode, options) => {
      const file = await disk.open(path, mode, options)
      return this.#withGatedMethods(overriding(file, { close: this.#holding('file', () => file.close()) }))
    }
    const lock: Disk['lock'] = async (path) => {
      const held = await disk.lock(path)
      const release = this.#holding('lock', () => held.release())
      return { release: () => this.#onDisk(release) }
    }
    return this.#withGatedMethods(overriding(disk, { open, lock }))
  }

  #network(network: Network): Network {
    const listener = (real: NetListener): NetListener =>
      overriding(real, { close: this.#holding('now', () => real.close()) })
    return {
      listen: (address, onConnection, options) => {
        const accept = (real: Connection): void => this.#guarded(onConnection)(this.#connection(real))
        return this.#gated(() => network.listen(address, accept, options).then(listener))
      },
      connect: (address, options) =>
        this.#gated(() => network.connect(address, options).then((real) => this.#connection(real))),
    }
  }

  #connection(real: Connection): Connection {
    const destroy = this.#holding('now', () => real.destroy())
    let isStarted = false
    const start = (handlers: ConnectionHandlers): void => {
      isStarted = true
      const onClose = this.#guarded(handlers.onClose.bind(handlers))
      real.start(
        overriding(handlers, {
          onData: this.#guarded(handlers.onData.bind(handlers)),
          onDrain: this.#guarded(() => handlers.onDrain?.()),
          onClose: (error, unread) => {
            onClose(error, unread)
            destroy()
          },
        }),
      )
    }
    // Without handlers, nothing would report the end of the connection.
    return overriding(real, { start, destroy, close: () => (isStarted ? real.close() : destroy()) })
  }

  #workers(workers: Workers): Workers {
    return {
      start: (program, limits) => {
        const worker = workers.start(program, limits)
        const stop = this.#holding('now', () => worker.stop())
        const cpuMs = () => this.#gated(async () => worker.cpuMs?.())
        return { run: (request) => this.#gated(() => worker.run(request)), cpuMs, stop }
      },
    }
  }
}
