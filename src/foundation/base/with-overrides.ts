// A view of a shared object in which a few members are replaced, for example for the duration of one request.

/** The other methods run on `target` itself, so they keep their private fields and never see the overrides. */
export function withOverrides<T extends object>(target: T, overrides: Partial<T>): T {
  return new Proxy(target, {
    get(_, key) {
      if (Object.hasOwn(overrides, key)) return Reflect.get(overrides, key)
      const member: unknown = Reflect.get(target, key)
      return typeof member === 'function' ? (member as () => unknown).bind(target) : member
    },
  })
}
