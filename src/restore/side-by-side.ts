// Many small requests are pipelined, so that their round trips do not add up.

const AT_ONCE = 100

/** Calls `act` for each item, some at a time. After one has failed no further one begins, and the first failure is thrown. */
export async function sideBySide<T>(items: Iterable<T>, act: (item: T) => Promise<void>): Promise<void> {
  const left = [...items].toReversed()
  const work = async (): Promise<void> => {
    while (left.length > 0) {
      await act(left.pop()!).catch((error: unknown) => {
        left.length = 0
        throw error
      })
    }
  }
  await Promise.all(Array.from({ length: Math.min(AT_ONCE, left.length) }, work))
}
