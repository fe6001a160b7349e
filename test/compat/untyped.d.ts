// Minimal type declarations for the untyped packages that the client suites use.

declare module 'snappyjs' {
  const snappy: { compress(data: Uint8Array): Uint8Array; uncompress(data: Uint8Array): Uint8Array }
  export default snappy
}
