// Selects one partition of a topic, or none in particular.

import { useTopic } from '../live/use-topic.ts'

interface Props {
  /** The label of the empty choice. */
  readonly none: string
  readonly value: string
  readonly onChange: (value: string) => void
}

export function PartitionSelect({ topic: name, ...props }: Props & { readonly topic: string }) {
  const topic = useTopic(name)
  return <PartitionOptions count={topic.data?.partitions ?? 0} {...props} />
}

/** The same for a caller that knows the number of partitions. */
export function PartitionOptions({ count, none, value, onChange }: Props & { readonly count: number }) {
  const partitions = new Set(Array.from({ length: count }, (_, i) => String(i)))
  // A partition from the URL applies even while the topic is loading, or if it does not exist.
  if (value !== '') partitions.add(value)
  return (
    <select aria-label="Partition" value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      <option value="">{none}</option>
      {[...partitions].map((partition) => (
        <option key={partition} value={partition}>
          Partition {partition}
        </option>
      ))}
    </select>
  )
}
