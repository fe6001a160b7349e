// What ops/image/compose.yaml says, as Docker's own program reads it.

import path from 'node:path'
import { installFromConda } from '../../harness/install/provide.ts'
import { runOk } from '../../src/chaos/processes/process.ts'
import { cacheDirectory } from './buildah.ts'

const directory = path.join(cacheDirectory, 'docker-compose')
const file = path.resolve(import.meta.dirname, '../../ops/image/compose.yaml')

export interface Service {
  readonly environment?: Readonly<Record<string, string>>
  readonly entrypoint: readonly string[] | null
  readonly ports?: readonly { readonly target: number; readonly published: string }[]
  readonly volumes: readonly { readonly source: string; readonly target: string }[]
  readonly healthcheck?: { readonly test: readonly [kind: string, ...command: string[]] }
}

/** Returns why it can't be installed, or undefined. */
export function provideCompose(): Promise<string | undefined> {
  return installFromConda(directory, ['docker-compose'])
}

/** The services by their names. Fails where the file is wrong. */
export async function composeServices(): Promise<Readonly<Record<string, Service>>> {
  const args = ['--file', file, 'config', '--format', 'json']
  const { stdout } = await runOk(path.join(directory, 'bin', 'docker-compose'), args)
  const project = JSON.parse(stdout.toString()) as { readonly services: Readonly<Record<string, Service>> }
  return project.services
}
