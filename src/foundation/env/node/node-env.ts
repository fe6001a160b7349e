// Builds the real `Env`: the clock, timers, disk, network and the rest, implemented with Node.js.
//
// The scheduler shares the event loop among clients and background work. The meter records what the process spends its
// time on, to explain slow requests.

import type { Env } from '../env.ts'
import { LoopScheduler } from '../scheduler/loop-scheduler.ts'
import { HostNames } from './network/host-names.ts'
import { createLogger, type LogOptions } from './logger.ts'
import { ActivityMeter } from './host/node-activity.ts'
import { NodeClock, NodeRandom, NodeTimers } from './node-clock.ts'
import { NodeDisk } from './disk/node-disk.ts'
import { NodeHost } from './host/node-host.ts'
import { NodeNetwork } from './network/node-network.ts'
import { NodeOutgoingHttp } from './http/node-outgoing-http.ts'
import { NodeSpareCore } from './processes/node-spare-core.ts'
import { NodeWorkers } from './processes/node-workers.ts'

export interface NodeEnvOptions {
  readonly log?: LogOptions
}

export function nodeEnv(options: NodeEnvOptions = {}): Env {
  const names = new HostNames()
  const meter = new ActivityMeter()
  const time = { clock: new NodeClock(), timers: new NodeTimers() }
  const log = createLogger(options.log)
  return {
    ...time,
    scheduler: new LoopScheduler(time),
    random: new NodeRandom(),
    disk: new NodeDisk(meter),
    network: new NodeNetwork(names),
    outgoingHttp: new NodeOutgoingHttp(names),
    log,
    logLevel: log,
    host: new NodeHost({ json: options.log?.json ?? false, meter }),
    workers: new NodeWorkers(),
    spareCore: new NodeSpareCore(),
    gssapi: async (configFile) => {
      if (configFile !== '') (await import('./gssapi/config-file.ts')).useKerberosConfigFile(configFile)
      return import('./gssapi/gssapi-program.ts')
    },
  }
}
