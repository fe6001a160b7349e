// Deterministic bytes in which a shifted or repeated piece is noticed.

export function testBytes(bytes: number, salt = 0): Uint8Array {
  const made = new Uint8Array(bytes)
  for (let i = 0; i < bytes; i++) made[i] = (i * 31 + (i >>> 8) * 7 + salt) & 0xff
  return made
}
