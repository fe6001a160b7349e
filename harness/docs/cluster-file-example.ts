// The manual's example of a cluster file, which the tests apply in every place that takes one.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { ROOT } from '../paths.ts'

export function exampleClusterFile(): string {
  return /```yaml\n([^]*?)```/.exec(readFileSync(path.join(ROOT, 'docs/guides/cluster-file.md'), 'utf8'))![1]!
}
