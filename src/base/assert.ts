// Assertions that stay enabled in production. They guard against programmer errors. A failed assertion ends the process, because
// state that violates an invariant must not be persisted or acknowledged.

const observers = new Set<(error: AssertionError) => void>()

export class AssertionError extends Error {
  override readonly name = 'AssertionError'

  constructor(message: string) {
    super(message)
    for (const observer of observers) observer(this)
  }
}

/** Shows the simulator each failed assertion before anything can catch it, until the returned function is called. */
export function observeAssertions(observer: (error: AssertionError) => void): () => void {
  observers.add(observer)
  return () => void observers.delete(observer)
}

/** Throws unless `condition` holds. Pass a function as `message` to build the text only on failure. */
export function assert(condition: unknown, message: string | (() => string)): asserts condition {
  if (condition) return
  throw new AssertionError(typeof message === 'string' ? message : message())
}

/** Marks a branch that the types exclude. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${String(value)}`)
}
