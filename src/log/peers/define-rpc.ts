// One definition per RPC between nodes (decision 0063). The caller's and handler's types, the encoding, the validation
// of every incoming body, and the check whether a peer supports the RPC are all derived from it.

import type { NodeId } from '#foundation/base/brand.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import { RpcMethodId } from './methods.ts'
import type { RpcBody } from './rpc-bodies.ts'
import { CallError, type RpcTransport } from './rpc.ts'

export interface RpcDefinitionOptions<Request, Response> {
  readonly name: keyof typeof RpcMethodId
  /** Tells apart RPCs that share a number. It is sent as the first byte of the request. */
  readonly kind?: number
  /** The feature level that introduced the RPC, if a peer may lack that level. */
  readonly since?: number
  readonly request: RpcBody<Request>
  readonly response: RpcBody<Response, NoInfer<Request>>
}

export interface PeerBuild {
  readonly levels: FeatureLevelRange
  /** The highest RPC number that the build serves. */
  readonly lastCall: number
}

export type RpcRequestOf<Rpc> = Rpc extends RpcDefinition<infer Request, infer _> ? Request : never
export type RpcResponseOf<Rpc> = Rpc extends RpcDefinition<infer _, infer Response> ? Response : never

export class MalformedRpcError extends CallError {}

export class RpcDefinition<Request, Response> {
  /** The RPC's name, followed by its kind if it has one. */
  readonly name: string
  readonly id: number
  readonly kind: number | undefined
  readonly since: number
  readonly request: RpcBody<Request>
  readonly response: RpcBody<Response, Request>

  constructor({ name, kind, since = 0, request, response }: RpcDefinitionOptions<Request, Response>) {
    this.name = kind === undefined ? name : `${name}/${kind}`
    this.id = RpcMethodId[name]
    this.kind = kind
    this.since = since
    this.request = request
    this.response = response
  }

  /**
   * Whether the peer's build supports this RPC; false if the build is unknown. The active feature level is not enough
   * to tell, because a node may restart with an older build.
   */
  isSupportedBy(build: PeerBuild | undefined): boolean {
    if (build === undefined) return false
    return this.id <= build.lastCall && this.since <= build.levels.max
  }

  /** Fails with CallError if the outcome is unknown, which includes a malformed response. */
  async call(transport: RpcTransport, to: NodeId, request: Request, timeoutMs: number): Promise<Response> {
    const encoded = this.request.encode(request)
    const body = this.kind === undefined ? encoded : Buffer.concat([Uint8Array.of(this.kind), encoded])
    const response = await transport.call(to, this.id, body, timeoutMs)
    try {
      return this.response.decode(response, request)
    } catch (error) {
      throw this.#malformed(transport, to, 'response', error)
    }
  }

  /** As `call`, but resolves with undefined if the outcome is unknown. */
  async tryCall(
    transport: RpcTransport,
    to: NodeId,
    request: Request,
    timeoutMs: number,
  ): Promise<Response | undefined> {
    try {
      return await this.call(transport, to, request, timeoutMs)
    } catch (error) {
      if (error instanceof CallError) return undefined
      throw error
    }
  }

  /**
   * Serves the RPC on this node. A malformed request never reaches `handler`. Its sender gets a CallError, as when the
   * handler throws, or the response that `refusal` builds from the error message.
   */
  serve(
    transport: RpcTransport | undefined,
    handler: (request: Request, from: NodeId) => Response | Promise<Response>,
    refusal?: (message: string) => Response,
  ): void {
    const respond = async (from: NodeId, body: Uint8Array): Promise<Uint8Array> => {
      let request: Request
      try {
        request = this.request.decode(this.kind === undefined ? body : body.subarray(1))
      } catch (cause) {
        const error = this.#malformed(transport, from, 'request', cause)
        if (refusal === undefined) throw error
        return this.response.encode(refusal(error.message))
      }
      return this.response.encode(await handler(request, from))
    }
    transport?.handle(this.id, respond, this.kind)
  }

  #malformed(transport: RpcTransport | undefined, peer: NodeId, part: string, cause: unknown): CallError {
    const problem = cause instanceof Error ? cause.message : String(cause)
    const error = new MalformedRpcError(`node ${peer} sent a malformed ${this.name} ${part}: ${problem}`, { cause })
    transport?.reportMalformed?.(peer, this.id, error)
    return error
  }
}

export function defineRpc<Request, Response>(
  options: RpcDefinitionOptions<Request, Response>,
): RpcDefinition<Request, Response> {
  return new RpcDefinition(options)
}
