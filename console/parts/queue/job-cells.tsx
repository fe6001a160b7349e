// The cells that the tables of jobs share.

import type { KeyOrValueData } from '../../api/types.ts'
import { previewKeyOrValue } from '../../words/data.ts'
import { count } from '../../words/format.ts'
import { escapeInvisibleCharacters } from '../../words/visible.ts'
import type { Column } from '../sorting.tsx'
import { WarningBanner } from '../state.tsx'

export function JobWarnings({ warnings }: { readonly warnings: readonly string[] }) {
  return (
    <>
      {[...new Set(warnings)].map((warning) => (
        <WarningBanner key={warning}>{escapeInvisibleCharacters(warning).replace(/\.?$/, '.')}</WarningBanner>
      ))}
    </>
  )
}

/** A count that may be a lower bound. */
export const atLeast = (value: number | null | undefined, isExact: boolean): string =>
  count(value) + (isExact || typeof value !== 'number' ? '' : '+')

export const excerptOf = (data: KeyOrValueData): string =>
  data === null ? '' : escapeInvisibleCharacters(previewKeyOrValue(data))

export function bytesColumn<T>(title: string, dataOf: (row: T) => KeyOrValueData): Column<T> {
  return {
    title,
    value: (row) => excerptOf(dataOf(row)),
    show: (row) => {
      const data = dataOf(row)
      return (
        <bdi class="excerpt" title={excerptOf(data)}>
          {data !== null && 'base64' in data && <span class="badge">hex</span>}
          {excerptOf(data)}
        </bdi>
      )
    },
  }
}

/** An error of several lines, such as a stack trace, shows its first line and unfolds the others. */
export function JobError({ error }: { readonly error: string | undefined }) {
  if (error === undefined) return <span class="job-error quiet">none recorded</span>
  const [first, ...rest] = error
    .trim()
    .split(/\r?\n/)
    .map((line) => line.replaceAll(/[^ \t]+/g, escapeInvisibleCharacters))
  if (rest.length === 0) return <bdi class="job-error">{first}</bdi>
  return (
    <details class="job-error">
      <summary>
        <bdi>{first}</bdi>
      </summary>
      <pre>{rest.join('\n')}</pre>
    </details>
  )
}
