// Puts what a profile stands for into the environment of this process, where every command looks. Loaded only for those who name one.

import { NodeDisk } from '../../env/node/node-disk.ts'
import { profileNameOf, variablesOf } from './profiles.ts'

/** Fails (Failure) where there is no such profile. */
export async function applyProfile(args: readonly string[]): Promise<void> {
  const { env: environment } = process
  // A line that is being typed names the cluster whose topics are looked for, but not with its last word, which is yet to be completed.
  const isTyped = args[0] === 'completion'
  const own = isTyped ? args.slice(0, -1).filter((arg) => arg !== '--') : args
  const named = profileNameOf(own, environment)
  // `start` takes its own settings from the environment, and `profile` tells of all.
  if (named === undefined || ['start', 'dev', 'profile', 'help'].includes(args[0] ?? '')) return
  const world = { environment, workingDirectory: process.cwd(), disk: new NodeDisk() }
  Object.assign(environment, await variablesOf(named, world))
}
