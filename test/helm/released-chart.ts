// The chart of the latest release, from the repository's history.

import { execFileSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { LATEST_RELEASE } from '../../verify/released/releases.ts'

/** Extracts it below `directory`, and returns its path. */
export function releasedChart(directory: string): string {
  const chart = path.join(directory, 'released-chart')
  const archive = execFileSync('git', ['archive', `${LATEST_RELEASE.commit}:ops/helm/chronik`], {
    cwd: path.resolve(import.meta.dirname, '../..'),
  })
  mkdirSync(chart, { recursive: true })
  execFileSync('tar', ['-x', '-C', chart], { input: archive })
  return chart
}
