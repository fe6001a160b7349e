// How clients speak on a listener, by Kafka's names: in plain text or encrypted, and whether they log in first (SASL).

export const SECURITY_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const
export type SecurityProtocol = (typeof SECURITY_PROTOCOLS)[number]

export const encrypts = (protocol: SecurityProtocol): boolean => protocol.endsWith('SSL')

/** Undefined where the text names none. */
export function securityProtocolOf(text: string): SecurityProtocol | undefined {
  return SECURITY_PROTOCOLS.find((protocol) => protocol === text.trim().toUpperCase())
}

export const asksForLogin = (protocol: SecurityProtocol = 'PLAINTEXT'): boolean => protocol.startsWith('SASL_')

/** Whether people take a listener of this name for one that encrypts or asks for a login. */
export const promisesSecurity = (listener: string): boolean =>
  (securityProtocolOf(listener) ?? 'PLAINTEXT') !== 'PLAINTEXT'
