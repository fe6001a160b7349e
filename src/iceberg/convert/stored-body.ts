// Presents an object of the warehouse as the input of a merge or a read.

import { type ObjectBody, type ObjectStore, ObjectStoreError } from '../../objects/object-store.ts'

/** `bytes` is the size that the manifest states. */
export function storedBody(store: Pick<ObjectStore, 'get'>, name: string, bytes: number): ObjectBody {
  return {
    bytes,
    async read(range) {
      const chunk = await store.get(name, range)
      if (chunk.length === range.to - range.from) return [chunk]
      throw new ObjectStoreError('corrupt', `${name} is shorter than the ${bytes} bytes that its manifest states`)
    },
  }
}
