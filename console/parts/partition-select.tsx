// Selects one partition of a topic, or none in particular.

import { useApiQuery } from '../live/use-api-query.ts'

export function PartitionSelect(props: {
  readonly topic: string
  /** The label of the empty choice. */
  readonly none: string
  readonly value: string
  readonly onChange: (value: string) => void
}) {
  const { topic: name, none, value, onChange } = props
  const topic = useApiQuery(`topic ${name}`, (api, signal) => api.get('/topics/{name}', { name }, signal))
  return (
    <select aria-label="Partition" value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      <option value="">{none}</option>
      {Array.from({ length: topic.data?.partitions ?? 0 }, (_, i) => (
        <option key={i} value={String(i)}>
          Partition {i}
        </option>
      ))}
    </select>
  )
}
