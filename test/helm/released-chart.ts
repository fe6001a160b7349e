// The chart of a release, from the repository's history.

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { extractCommit } from '../../harness/released/checkout.ts'
import { FIRST_RELEASE, type Release, RELEASE_0_2 } from '../../harness/released/releases.ts'

/** Extracts a release's Helm chart under `directory` and returns its path. For 0.1.0, which had no chart, it extracts the chart of 0.2. */
export function extractReleasedChart(directory: string, release: Release): string {
  const { version, commit } = release === FIRST_RELEASE ? RELEASE_0_2 : release
  // All of `ops`, because the chart links to files beside it.
  const ops = path.join(directory, `ops-${version}`)
  mkdirSync(ops, { recursive: true })
  extractCommit(`${commit}:ops`, ops)
  return path.join(ops, 'helm/chronik')
}
