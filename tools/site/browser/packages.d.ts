// Declares the packages that are bundled into the site's script, because the type check runs without them.

declare module 'minisearch' {
  const MiniSearch: unknown
  export default MiniSearch
}

declare module 'stemmer' {
  export function stemmer(word: string): string
}
