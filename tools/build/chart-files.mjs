// Copies the files that the Helm chart links to, the alert rules and the dashboard, into the chart, because npm leaves symlinks out of a
// package. Plain JavaScript, like its caller tools/build/build.mjs.

import { copyFileSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'

const LINKS = 'ops/helm/chronik/files'
const COPIES = 'ops/helm/chronik/packed'

export function copyChartFiles() {
  mkdirSync(COPIES, { recursive: true })
  for (const name of readdirSync(LINKS)) copyFileSync(join(LINKS, name), join(COPIES, name))
}
