// Ends a suite that can't run on this machine, so that it never counts as passed. `npm run verify` reports the last line of output as
// the reason.

import { spawnSync } from 'node:child_process'

/** The exit code that conventionally means "test skipped", as in Automake and Meson. */
const NOT_RUNNABLE = 77

/** Prints the reason as one line, and returns the exit code. */
export function reportNotRunnable(why: string): number {
  console.log(why.replaceAll(/\s+/g, ' ').trim())
  return NOT_RUNNABLE
}

/** Why this process can't create network, mount and process namespaces; undefined if it can. */
export function whyNoNamespaces(): string | undefined {
  if (process.platform !== 'linux') return 'it needs Linux namespaces'
  if (process.getuid?.() !== 0) return 'it needs root, to create namespaces'
  const args = ['--net', '--mount', '--pid', '--fork', '--mount-proc', 'true']
  const { status, stderr, error } = spawnSync('unshare', args, { encoding: 'utf8' })
  return status === 0 ? undefined : `it can't create namespaces: ${error?.message ?? stderr}`
}
