// The chart of a release, from the repository's history.

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { extractCommit } from '../../harness/released/checkout.ts'
import type { Release } from '../../harness/released/releases.ts'

/** Extracts a release's Helm chart under `directory` and returns its path. */
export function extractReleasedChart(directory: string, { version, commit }: Release): string {
  // All of `ops`, because the chart links to files beside it.
  const ops = path.join(directory, `ops-${version}`)
  mkdirSync(ops, { recursive: true })
  extractCommit(`${commit}:ops`, ops)
  return path.join(ops, 'helm/chronik')
}
