// What a scenario of the guest consists of, and the steps that several of them take.

import path from 'node:path'
import { ROOT } from '../../harness/paths.ts'
import type { Artifact } from './artifacts.ts'
import type { Guest } from './guest.ts'

export interface Scenario {
  readonly name: string
  readonly about: string
  /** Docker has loaded these images, and these packages are in /share. */
  readonly needs: readonly Artifact[]
  /** `say` reports a step. */
  readonly play: (guest: Guest, say: (step: string) => void) => Promise<void>
}

export const CONFIG = '/etc/chronik/chronik.toml'

/** Installs or upgrades the package as a script does, with nobody to answer a question. Returns what it prints. */
export const installPackage = (guest: Guest, file: Artifact): Promise<string> =>
  guest.run(`dpkg --install /share/${file}`)

/** The clients' addresses in ops/image/compose.yaml. */
export const CLUSTER_BOOTSTRAP = '127.0.0.1:19092,127.0.0.1:29092,127.0.0.1:39092'

/** Returns the command that runs Compose with ops/image/compose.yaml. */
export const composeOfCluster = (guest: Guest): string =>
  `docker compose -f ${guest.give(path.join(ROOT, 'ops/image/compose.yaml'))}`
