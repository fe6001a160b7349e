// Parses and formats the four SCRAM messages (RFC 5802). As in Kafka, channel binding is not supported.

export interface ScramClientFirstMessage {
  /** The GS2 header before the user name, which the client-final message repeats in base64. */
  readonly gs2Header: string
  /** The identity that the client wants to act as. Empty means its own. */
  readonly authorizationId: string
  readonly user: string
  /** True if `user` is a delegation token id (KIP-48). */
  readonly isToken: boolean
  readonly nonce: string
  /** The message without the GS2 header. It is the first part of the AuthMessage that both sides sign. */
  readonly bare: string
}

export interface ScramServerFirstMessage {
  readonly nonce: string
  readonly salt: Uint8Array
  readonly iterations: number
}

export interface ScramClientFinalMessage {
  readonly channelBinding: string
  readonly nonce: string
  readonly proof: Uint8Array
  /** The last part of the AuthMessage that both sides sign. */
  readonly withoutProof: string
}

const NONCE = '[\\x21-\\x2b\\x2d-\\x7e]+'
const NAME = '(?:[^=,\\0]|=2C|=3D)+'
const BASE64 = '(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?'
/**
 * Matches optional SCRAM extensions, which are ignored. A mandatory extension (`m=`) comes before the user name, so a
 * message with one is rejected as malformed.
 */
const EXTENSIONS = '(?:,[A-Za-z]+=[^,\\0]+)*'

const clientFirstForm = new RegExp(`^([ny],(?:a=(${NAME}))?,)(n=(${NAME}),r=(${NONCE})(${EXTENSIONS}))$`)
const serverFirstForm = new RegExp(`^r=(${NONCE}),s=(${BASE64}),i=([1-9][0-9]{0,8})${EXTENSIONS}$`)
const clientFinalForm = new RegExp(`^(c=(${BASE64}),r=(${NONCE})${EXTENSIONS}),p=(${BASE64})$`)
const serverFinalForm = new RegExp(`^v=(${BASE64})${EXTENSIONS}$`)

const escaped = (name: string): string => name.replaceAll('=', '=3D').replaceAll(',', '=2C')
const unescaped = (name: string): string => name.replaceAll('=2C', ',').replaceAll('=3D', '=')
const bytesOf = (base64: string): Uint8Array => new Uint8Array(Buffer.from(base64, 'base64'))
export const toBase64 = (bytes: Uint8Array | string): string => Buffer.from(bytes).toString('base64')

/** Like the other parsers here, returns undefined if the message is malformed. */
export function readClientFirst(text: string): ScramClientFirstMessage | undefined {
  const match = clientFirstForm.exec(text)
  if (match === null) return undefined
  const [, gs2Header = '', authorizationId = '', bare = '', user = '', nonce = '', more = ''] = match
  return {
    gs2Header,
    bare,
    nonce,
    authorizationId: unescaped(authorizationId),
    user: unescaped(user),
    isToken: /,tokenauth=true(,|$)/i.test(more),
  }
}

export function buildScramClientFirst(user: string, nonce: string, isToken = false): ScramClientFirstMessage {
  const bare = `n=${escaped(user)},r=${nonce}${isToken ? ',tokenauth=true' : ''}`
  return { gs2Header: 'n,,', authorizationId: '', user, isToken, nonce, bare }
}

export function readServerFirst(text: string): ScramServerFirstMessage | undefined {
  const match = serverFirstForm.exec(text)
  if (match === null) return undefined
  const [, nonce = '', salt = '', iterations = ''] = match
  return { nonce, salt: bytesOf(salt), iterations: Number(iterations) }
}

export const formatScramServerFirst = ({ nonce, salt, iterations }: ScramServerFirstMessage): string =>
  `r=${nonce},s=${toBase64(salt)},i=${iterations}`

export function readClientFinal(text: string): ScramClientFinalMessage | undefined {
  const match = clientFinalForm.exec(text)
  if (match === null) return undefined
  const [, withoutProof = '', channelBinding = '', nonce = '', proof = ''] = match
  return { channelBinding, nonce, proof: bytesOf(proof), withoutProof }
}

export const formatScramClientFinal = ({
  withoutProof,
  proof,
}: Pick<ScramClientFinalMessage, 'withoutProof' | 'proof'>) => `${withoutProof},p=${toBase64(proof)}`

/** Returns the server signature from the server-final message, or undefined if it is malformed. */
export function readServerFinal(text: string): Uint8Array | undefined {
  const match = serverFinalForm.exec(text)
  return match === null ? undefined : bytesOf(match[1] ?? '')
}

export const formatScramServerFinal = (signature: Uint8Array): string => `v=${toBase64(signature)}`
