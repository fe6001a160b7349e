// The real environment: all ports implemented with Node.js.

import type { Env } from '../env.ts'
import { HostNames } from './host-names.ts'
import { createLogger, type LogOptions } from './logger.ts'
import { ActivityMeter } from './node-activity.ts'
import { NodeClock, NodeRandom, NodeTimers } from './node-clock.ts'
import { NodeDisk } from './node-disk.ts'
import { NodeHost } from './node-host.ts'
import { NodeNetwork } from './node-network.ts'
import { refuseOlderNode } from './runtime.ts'
import { NodeOutgoingHttp } from './node-outgoing-http.ts'
import { NodeWorkers } from './node-workers.ts'

export interface NodeEnvOptions {
  readonly log?: LogOptions
}

export function nodeEnv(options: NodeEnvOptions = {}): Env {
  refuseOlderNode()
  const names = new HostNames()
  const meter = new ActivityMeter()
  return {
    clock: new NodeClock(),
    timers: new NodeTimers(),
    random: new NodeRandom(),
    disk: new NodeDisk(meter),
    network: new NodeNetwork(names),
    outgoingHttp: new NodeOutgoingHttp(names),
    log: createLogger(options.log),
    host: new NodeHost({ json: options.log?.json ?? false, meter }),
    workers: new NodeWorkers(),
  }
}
