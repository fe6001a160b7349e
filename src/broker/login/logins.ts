// What the listeners of a node need to let clients log in.

import type { Dispatcher } from '../dispatcher.ts'
import { Login, type LoginOptions, type LoginServices } from './login.ts'
import { LoginGate } from './login-gate.ts'

export interface BegunLogin {
  readonly login: Login
  readonly gate: LoginGate
}

/** For each connection that asks for a login. */
export type BeginLogin = (of: Pick<LoginOptions, 'listener' | 'clientHost' | 'onDone' | 'onRefused'>) => BegunLogin

export function loginsOf(services: LoginServices, dispatcher: Dispatcher): BeginLogin {
  return (of) => {
    const login = new Login({ ...services, ...of })
    const bytesMax = services.configs()['sasl.server.max.receive.size']
    return { login, gate: new LoginGate({ login, dispatcher, bytesMax }) }
  }
}
