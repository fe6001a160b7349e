// What Node 20 lacks, for the exports that run there. esbuild substitutes these functions in the bundle, so no global is changed.

function withResolvers() {
  let resolve, reject
  const promise = new Promise((onResolved, onRejected) => {
    resolve = onResolved
    reject = onRejected
  })
  return { promise, resolve, reject }
}

function groupBy(items, keyOf) {
  const groups = new Map()
  let index = 0
  for (const item of items) {
    const key = keyOf(item, index++)
    if (groups.has(key)) groups.get(key).push(item)
    else groups.set(key, [item])
  }
  return groups
}

export { groupBy as 'Map.groupBy', withResolvers as 'Promise.withResolvers' }
