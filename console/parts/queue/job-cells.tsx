// The cells that the tables of jobs share.

import type { DeadLetterRow, KeyOrValueData } from '../../api/types.ts'
import { previewKeyOrValue } from '../../words/data.ts'
import { escapeInvisibleCharacters } from '../../words/visible.ts'
import type { Column } from '../sorting.tsx'
import { WarningBanner } from '../state.tsx'

export function JobWarnings({ warnings }: { readonly warnings: readonly string[] }) {
  return (
    <>
      {warnings.map((warning) => (
        <WarningBanner key={warning}>{escapeInvisibleCharacters(warning).replace(/\.?$/, '.')}</WarningBanner>
      ))}
    </>
  )
}

export const excerptOf = (data: KeyOrValueData): string =>
  data === null ? '' : escapeInvisibleCharacters(previewKeyOrValue(data))

export function bytesColumn<T>(title: string, dataOf: (row: T) => KeyOrValueData, minor = false): Column<T> {
  return {
    title,
    minor,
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

export const deadLetterKey = ({ partition, offset }: DeadLetterRow): string => `${partition}@${offset}`

export const originalColumn = bytesColumn<DeadLetterRow>(
  'Original',
  ({ original }) => original && { text: `${original.topic}-${original.partition}@${original.offset}` },
)
