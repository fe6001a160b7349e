// Writes the packaged Helm chart.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { writeTarball } from './tarballs.ts'

const IMAGE_REPOSITORY = /(?<=^image:\n {2}repository: ).*/m

/** The chart's values with another default for `image.repository`. Their comments, which `helm show values` prints, stay. */
export function withImageRepository(values: string, repository: string): string {
  assert.match(values, IMAGE_REPOSITORY)
  return values.replace(IMAGE_REPOSITORY, () => repository)
}

/** Changes the chart in `folder` if there is an `image`. */
export async function writeChart(options: {
  readonly folder: string
  readonly file: string
  readonly image: string | undefined
  readonly epochSeconds: number
}): Promise<void> {
  const values = path.join(options.folder, 'values.yaml')
  if (options.image !== undefined)
    writeFileSync(values, withImageRepository(readFileSync(values, 'utf8'), options.image))
  await writeTarball(options)
}
