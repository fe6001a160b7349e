// The real I/O dependencies of `chronik start`. The server is imported lazily, so that other commands do not pay for
// loading it.

import type { RunningNode, StartCliContext } from '../commands/start.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { realTime } from '#foundation/env/node/real-time.ts'
import { flushCompileCache, disabledOptimizationsWarning } from '#foundation/env/node/host/runtime.ts'
import {
  afterAccepting,
  fitHeapToBudget,
  tuneGarbageCollector,
  tuneWhenHeapIsLarge,
} from '#foundation/env/node/host/garbage-collector.ts'
import { ensureHeapLimit } from '#foundation/env/node/host/heap-limit.ts'
import { hostAddress, hostName } from '#foundation/env/node/host/host-name.ts'
import { readPrivateFile } from '#foundation/env/node/files/private-file.ts'
import { readSecretFile } from '#foundation/env/node/files/secret-file.ts'
import { onInputEnd, onSignal } from '#foundation/env/node/processes/signals.ts'
import { createYesNoPrompt } from '#commands/cli-common/terminal/ask.ts'
import { bannerListeners } from './banner.ts'
import { detectContainer } from './container.ts'
import { toChronikOptions } from '../options/start.ts'

/** How long a stopped node's process may stay, to write its last lines. */
const LINGER_MS_MAX = 200

/**
 * How long after startup to flush the compile cache and tune the garbage collector. Doing so earlier would slow
 * startup.
 */
const TUNING_DELAY_MS = 3_000
/**
 * A node that this many clients connect to is tuned at once, because V8 never revises what it has decided to pretenure
 * by then.
 */
const TUNING_CONNECTIONS = 50

export function scheduleV8Tuning({ timers, log }: Env, metrics: Metrics, stopWatchingHeap: () => void): Timer {
  const warning = disabledOptimizationsWarning()
  if (warning !== undefined) log.warn(warning)
  let stopFitting: (() => void) | undefined
  const cancel = (): void => {
    timer.cancel()
    stopCounting()
    stopWatchingHeap()
    stopFitting?.()
  }
  const tune = (): void => {
    cancel()
    flushCompileCache()
    tuneGarbageCollector()
    stopFitting = fitHeapToBudget(metrics.sum('chronik_memory_budget_bytes'))
  }
  const timer = timers.after(TUNING_DELAY_MS, tune)
  const stopCounting = afterAccepting(TUNING_CONNECTIONS, tune)
  return { cancel }
}

export function realStartCliContext(): StartCliContext {
  // Ignore write errors, so that a closed output pipe does not bring down the node.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {})
  const isUnderSystemd = process.env['NOTIFY_SOCKET'] !== undefined
  return {
    environment: process.env,
    isUnderSystemd,
    workingDirectory: process.cwd(),
    container: detectContainer(process.pid, process.getuid?.()),
    makeEnv: async (log) => {
      const { nodeEnv } = await import('#foundation/env/node/node-env.ts')
      return nodeEnv({ log })
    },
    ensureHeapLimit,
    readSecret: readSecretFile,
    readText: readPrivateFile,
    hostName: hostName(),
    hostAddress,
    // Readiness and watchdog notifications for systemd.
    lifeSigns: isUnderSystemd
      ? async (env) => (await import('./supervisor-notifications.ts')).createSystemdNotifier(process.env, env)
      : undefined,
    startNode: async (options, env, signs): Promise<RunningNode> => {
      const { Chronik } = await import('#node/server/chronik.ts')
      const stopWatchingHeap = tuneWhenHeapIsLarge()
      const node = await Chronik.start({
        ...toChronikOptions(options),
        ...(signs === undefined ? {} : { onReadiness: signs.follow }),
        env,
      })
      const started = scheduleV8Tuning(env, node.metrics, stopWatchingHeap)
      return {
        nodeId: node.nodeId,
        inProcess: node,
        removed: node.removed,
        whenIcebergWriterNeeded: () => node.whenIcebergWriterNeeded(),
        listeners: bannerListeners(node.listeners),
        http: node.http,
        registryAddress: node.registryAddress,
        leave: () => node.leave(signs?.stoppingAfter),
        stopFailure: node.stopFailure,
        countReplicas: () => node.metrics.sum('chronik_partitions'),
        stop: () => {
          started.cancel()
          return node.stop()
        },
      }
    },
    signals: { on: (listener) => onSignal(['SIGINT', 'SIGTERM', 'SIGHUP'], listener) },
    inputEnd: { on: (listener) => onInputEnd(() => listener('end of input')) },
    exitNow: (code) => process.exit(code),
    exitSoon: () => void realTime.setTimeout(() => process.exit(), LINGER_MS_MAX).unref(),
    print: (text) => void process.stdout.write(`${text}\n`),
    say: (text) => void process.stderr.write(`chronik: ${text}\n`),
    ask: createYesNoPrompt(),
  }
}
