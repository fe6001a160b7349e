// Tests that real clients authenticate with every method that they support. A rejected client must receive the reason, or else the
// node must log it.

import path from 'node:path'
import {
  clientAuthSupport,
  type AuthTestedClientName,
  type ClientAuthMethod,
} from '../../../harness/docs/client-logins.ts'
import { reauthenticationTest, SASL_SESSION_MS_MAX } from '../logins/again.ts'
import { commandConfigTests } from '../logins/command-config.ts'
import { type LoginClient, openLoginClient } from '../logins/login-clients.ts'
import { loginRejectionTests, disabledMechanismTest } from '../logins/refusals.ts'
import { SecuredNode } from '../logins/secured-node.ts'
import type { SuiteContext, Suite, Test } from '../suite.ts'

const PATIENCE_MS = 20_000
const names = Object.keys(clientAuthSupport) as AuthTestedClientName[]

/** The shared fixture of the authentication tests. */
export interface LoginFixture {
  readonly node: SecuredNode
  readonly clients: ReadonlyMap<AuthTestedClientName, LoginClient>
  readonly context: SuiteContext
}

export const loginsSuite: Suite = {
  name: 'logins',
  needs: ['kcat', 'confluent', 'kafka-python', 'python-newest', 'java', 'go'],
  async tests(context) {
    // This suite's node is set up with `chronik` commands that Kafka does not have.
    if (context.server.kind === 'kafka') return []
    const directory = path.join(context.directory, 'logins')
    const node = new SecuredNode(directory, await context.freePorts(SecuredNode.portCount))
    context.afterSuite(() => node.stop())
    await node.prepare(names)
    await node.createTopics(names)
    const clients = new Map(names.map((name) => [name, openLoginClient(name, { context, node })]))
    const bench = { node, clients, context }
    return [
      ...names.map((name) => entering(bench, name)),
      ...commandConfigTests(bench),
      ...loginRejectionTests(bench),
      ...withOtherSettings(bench, [disabledMechanismTest(bench), reauthenticationTest(bench)]),
    ]
  },
}

function entering({ node, clients }: LoginFixture, name: AuthTestedClientName): Test {
  const { client, ways } = clientAuthSupport[name]
  const enter = async (way: ClientAuthMethod): Promise<void> => {
    const asked = { topic: name, group: `${name}-${way}`, value: way, patienceMs: PATIENCE_MS }
    try {
      await clients.get(name)?.enter({ access: node.accessOf(name, way), ...asked })
    } catch (error) {
      throw new Error(`${way}: ${String(error)}`, { cause: error })
    }
  }
  return { name: `${client}: ${ways.join(', ')}`, run: async () => void (await Promise.all(ways.map(enter))) }
}

/** Restarts the node with different settings before these tests. Its users are kept. */
function withOtherSettings({ node }: LoginFixture, tests: readonly Test[]): Test[] {
  let started: Promise<void> | undefined
  const settings = [
    'sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER',
    `sasl.oauthbearer.jwks.endpoint.url=${node.tokens.keysUrl}`,
    `connections.max.reauth.ms=${SASL_SESSION_MS_MAX}`,
  ]
  return tests.map((test) => ({
    ...test,
    run: async () => {
      await (started ??= node.start(settings))
      await test.run()
    },
  }))
}
