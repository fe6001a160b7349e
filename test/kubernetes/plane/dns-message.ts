// Parses and encodes the subset of DNS messages (RFC 1035) that a server of A records needs.

export interface DnsQuestion {
  readonly id: number
  /** The queried name in lower case, without the trailing dot. */
  readonly name: string
  readonly type: number
  /** The "recursion desired" flag, which the response echoes. */
  readonly recursion: boolean
  /** The raw question section, which the response repeats byte for byte. */
  readonly bytes: Buffer
}

export const DNS_TYPE_A = 1
const typeSoa = 6
const classInternet = 1
const headerLength = 12
/** The size limit of UDP responses. Larger ones need TCP, because this server ignores EDNS. */
const udpLimit = 512

export const dnsResponseCodes = { found: 0, noSuchName: 3 } as const

/** Parses a DNS query. Returns undefined unless it is a standard query with exactly one question. */
export function parseDnsQuestion(message: Buffer): DnsQuestion | undefined {
  if (message.length < headerLength || message.readUInt16BE(4) !== 1) return undefined
  const flags = message.readUInt16BE(2)
  if ((flags & 0xf800) !== 0) return undefined // a response, or not a standard query
  const labels: string[] = []
  let at = headerLength
  for (;;) {
    const length = message[at++]
    if (length === undefined || length > 63 || at + length > message.length) return undefined
    if (length === 0) break
    labels.push(message.toString('latin1', at, at + length).toLowerCase())
    at += length
  }
  if (at + 4 > message.length || message.readUInt16BE(at + 2) !== classInternet) return undefined
  return {
    id: message.readUInt16BE(0),
    name: labels.join('.'),
    type: message.readUInt16BE(at),
    recursion: (flags & 0x0100) !== 0,
    bytes: message.subarray(headerLength, at + 4),
  }
}

export interface DnsResponse {
  readonly code: (typeof dnsResponseCodes)[keyof typeof dnsResponseCodes]
  readonly addresses: readonly string[]
  /** How long clients may cache the response, including a negative one. */
  readonly ttlSeconds: number
  /** The authoritative zone, or undefined if the name is outside it. */
  readonly zone: string | undefined
}

/** Encodes the response. One that is too long for UDP is marked as truncated, so that the client retries over TCP. */
export function encodeDnsResponse(question: DnsQuestion, reply: DnsResponse, transport: 'udp' | 'tcp'): Buffer {
  const answers = reply.addresses.map((address) => addressRecord(address, reply.ttlSeconds))
  const authority = answers.length === 0 && reply.zone !== undefined ? [soaRecord(reply.zone, reply.ttlSeconds)] : []
  const whole = message(question, reply, answers, authority, false)
  if (transport === 'tcp' || whole.length <= udpLimit) return whole
  return message(question, reply, [], [], true)
}

function message(
  question: DnsQuestion,
  reply: DnsResponse,
  answers: readonly Buffer[],
  authority: readonly Buffer[],
  truncated: boolean,
): Buffer {
  const header = Buffer.alloc(headerLength)
  const authoritative = reply.zone === undefined ? 0 : 0x0400
  const recursion = question.recursion ? 0x0180 : 0x0080
  header.writeUInt16BE(question.id, 0)
  header.writeUInt16BE(0x8000 | authoritative | (truncated ? 0x0200 : 0) | recursion | reply.code, 2)
  header.writeUInt16BE(1, 4)
  header.writeUInt16BE(answers.length, 6)
  header.writeUInt16BE(authority.length, 8)
  return Buffer.concat([header, question.bytes, ...answers, ...authority])
}

function addressRecord(address: string, ttlSeconds: number): Buffer {
  const sameName = Buffer.from([0xc0, headerLength])
  return record(sameName, DNS_TYPE_A, ttlSeconds, Buffer.from(address.split('.').map(Number)))
}

/** Encodes the zone's SOA record, which sets the TTL for negative caching. */
function soaRecord(zone: string, ttlSeconds: number): Buffer {
  const numbers = Buffer.alloc(20)
  for (const [index, value] of [1, 7200, 1800, 86_400, ttlSeconds].entries()) numbers.writeUInt32BE(value, index * 4)
  const names = [nameBytes(`ns.dns.${zone}`), nameBytes(`hostmaster.${zone}`)]
  return record(nameBytes(zone), typeSoa, ttlSeconds, Buffer.concat([...names, numbers]))
}

function record(name: Buffer, type: number, ttlSeconds: number, data: Buffer): Buffer {
  const fixed = Buffer.alloc(10)
  fixed.writeUInt16BE(type, 0)
  fixed.writeUInt16BE(classInternet, 2)
  fixed.writeUInt32BE(ttlSeconds, 4)
  fixed.writeUInt16BE(data.length, 8)
  return Buffer.concat([name, fixed, data])
}

function nameBytes(name: string): Buffer {
  const labels = name.split('.').map((label) => {
    const text = Buffer.from(label, 'latin1')
    return Buffer.concat([Buffer.from([text.length]), text])
  })
  return Buffer.concat([...labels, Buffer.from([0])])
}
