// Creates the SASL state for a listener's connections.

import type { Dispatcher } from '../dispatcher.ts'
import { Login, type LoginOptions, type LoginServices } from './login.ts'
import { LoginGate } from './login-gate.ts'

export interface ConnectionLogin {
  readonly login: Login
  readonly gate: LoginGate
}

/** Called for each new connection on a SASL listener. */
export type LoginFactory = (
  of: Pick<LoginOptions, 'listener' | 'clientHost' | 'onDone' | 'onRefused'>,
) => ConnectionLogin

export function createLoginFactory(services: LoginServices, dispatcher: Dispatcher): LoginFactory {
  return (of) => {
    const login = new Login({ ...services, ...of })
    const bytesMax = services.configs()['sasl.server.max.receive.size']
    return { login, gate: new LoginGate({ login, dispatcher, bytesMax }) }
  }
}
