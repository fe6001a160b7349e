// The part of `oidc-provider` that the tests use. The package has no types.

declare module 'oidc-provider' {
  import type { RequestListener } from 'node:http'

  export default class Provider {
    constructor(issuer: string, configuration: object)
    callback(): RequestListener
    use(
      middleware: (context: { path: string; body: object; status: number }, next: () => Promise<void>) => Promise<void>,
    ): void
    on(event: string, listener: () => void): void
  }
}
