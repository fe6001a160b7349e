// Applies a profile to this process's environment, which every command reads. Loaded only if a profile is named.

import { NodeDisk } from '#foundation/env/node/disk/node-disk.ts'
import { profileNameOf, profileEnvironmentVariables } from './profiles.ts'

/** Throws `Failure` if the named profile does not exist. */
export async function applyProfile(args: readonly string[]): Promise<void> {
  const { env: environment } = process
  // During shell completion, take the profile from the line being typed, but ignore its last word, which is incomplete.
  const isTyped = args[0] === 'completion'
  const own = isTyped ? args.slice(0, -1).filter((arg) => arg !== '--') : args
  const named = profileNameOf(own, environment)
  // Skip commands that do not connect to a cluster as a client.
  if (named === undefined || ['start', 'dev', 'profile', 'help'].includes(args[0] ?? '')) return
  const context = { environment, workingDirectory: process.cwd(), disk: new NodeDisk() }
  Object.assign(environment, await profileEnvironmentVariables(named, context))
}
