// Test support: a node's options from settings such as `listeners=127.0.0.1:9092`.

import { mergeSettings } from '../../options/merge-settings.ts'
import { type NodeOptions, startOptionsFromSettings } from '../../options/start.ts'

export function optionsOf(...sets: readonly string[]): NodeOptions {
  const { cluster, ...options } = startOptionsFromSettings(
    mergeSettings({ flags: {}, sets, environment: {}, file: undefined }),
  )
  const plain = { ...options, dataDir: '/data', httpToken: undefined, firstUser: undefined }
  if (cluster === undefined) return { ...plain, cluster }
  const { secretFile: _file, lostDirectory, ...addresses } = cluster
  return { ...plain, cluster: lostDirectory === undefined ? addresses : { ...addresses, lostDirectory } }
}
