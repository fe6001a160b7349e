// The console's icons, drawn as strokes in the current text colour.

const shapes = {
  up: 'M3 8.5l3.2 3.2L13 5',
  down: 'M4 4l8 8M12 4l-8 8',
  search: 'M7 12A5 5 0 1 0 7 2a5 5 0 0 0 0 10zM10.8 10.8L14 14',
  menu: 'M2.5 4h11M2.5 8h11M2.5 12h11',
  open: 'M6 3.5L10.5 8 6 12.5',
} as const

export function Icon({ name }: { readonly name: keyof typeof shapes }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={shapes[name]} />
    </svg>
  )
}
