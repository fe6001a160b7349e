// All clients that `npm run failures` knows: those of `load-clients.ts` and more, with what each needs on the machine.

import path from 'node:path'
import { newestPython, type Need } from '../install/provide.ts'
import {
  clientProgram,
  idempotentClient,
  loadClients,
  systemPython,
  type ClientKind,
  type LoadClientName,
} from '../../src/chaos/clients/load-clients.ts'

/** Of `clients/`, which lies beside. */
export function programHere(file: string): string {
  return path.join(import.meta.dirname, 'clients', file)
}

export type ClientName = LoadClientName | 'kafkajs' | 'librdkafka-newest' | 'kafka-python'

interface NeedyClient extends ClientKind {
  readonly needs: readonly Need[]
}

export const clients: Readonly<Record<ClientName, NeedyClient>> = {
  chronik: { ...loadClients.chronik, needs: [] },
  kcat: { ...loadClients.kcat, needs: ['kcat'] },
  // It counts tries, not time, and a record first waits for the send before it.
  kafkajs: {
    ...idempotentClient,
    failsWithinMs: (timeoutMs) => 3 * timeoutMs,
    needs: [],
    command: () => [process.execPath, programHere('kafkajs.ts')],
  },
  librdkafka: { ...loadClients.librdkafka, needs: ['confluent'] },
  'librdkafka-newest': {
    ...idempotentClient,
    needs: ['python-newest'],
    command: () => [newestPython, clientProgram('librdkafka.py')],
  },
  java: { ...loadClients.java, needs: ['java'] },
  'kafka-python': {
    ...idempotentClient,
    acks: 1,
    idempotent: false,
    ordered: false,
    givesUp: true,
    needs: ['kafka-python'],
    command: () => [systemPython, programHere('kafka_python.py')],
  },
}

export const clientNames = Object.keys(clients) as readonly ClientName[]
