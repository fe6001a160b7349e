// Loads a module of the package in Node's main realm. Jest evaluates modules in a sandbox with its own `Error`,
// `Promise` and `process`, where Node's errors fail every `instanceof` check and the timers may be fake.

import { runInThisContext } from 'node:vm'

/** `specifier` is relative to the built file that contains this function. */
export function requireInMainRealm(specifier: string): unknown {
  // A sandbox also replaces `require` and `createRequire`.
  const realProcess = runInThisContext('process') as NodeJS.Process
  return realProcess.getBuiltinModule('node:module').createRequire(import.meta.filename)(specifier)
}
