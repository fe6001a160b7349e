// Runs Kafka's own tools with `--command-config`, as the administrator and as a user, with the files that `chronik` generated.

import { check, equal } from '../clients/host.ts'
import type { LoginFixture } from '../suites/logins.ts'
import type { Test } from '../suite.ts'

const TOPIC = 'tools'
/** A resource name that the user `java` may access through its prefix ACL. */
const CONSOLE = 'java-console'
const TOPICS = 'org.apache.kafka.tools.TopicCommand'
const CLIENT_TIMEOUT_MS = 20_000

export function commandConfigTests(bench: LoginFixture): Test[] {
  return [
    { name: "Kafka's tools as the administrator", run: () => administer(bench) },
    { name: "Kafka's tools as a user", run: () => use(bench) },
  ]
}

type Run = (main: string, args: string, input?: string) => Promise<string>

/** Returns a function that runs a Kafka tool with the given client properties file. */
function toolWith({ context }: LoginFixture, file: string, option = '--command-config'): Run {
  return async (main, args, input) => {
    const all = [...args.split(' '), option, file]
    const { status, out, err } = await context.java.tool(main, all, input)
    check(status === 0, `${main} ${args} ended with ${status}\n${out}\n${err}`)
    return out
  }
}

/** Creates a topic and a user with ACLs for it, and checks that the user can connect. */
async function administer(bench: LoginFixture): Promise<void> {
  const { node, clients } = bench
  const run = toolWith(bench, node.settingsFile('admin', 'SCRAM-SHA-512', 'properties'))
  const at = `--bootstrap-server ${node.bootstrap}`
  await run(TOPICS, `${at} --create --topic ${TOPIC} --partitions 1`)
  await run(TOPICS, `${at} --create --topic ${CONSOLE} --partitions 1`)
  const user = `--entity-type users --entity-name ${TOPIC}`
  const credential = '--add-config SCRAM-SHA-256=[iterations=4096,password=secret]'
  await run('org.apache.kafka.tools.ConfigCommand', `${at} --alter ${user} ${credential}`)
  const described = await run('org.apache.kafka.tools.ConfigCommand', `${at} --describe ${user}`)
  check(described.includes('SCRAM-SHA-256=iterations=4096'), described)
  const rights = `--producer --consumer --topic ${TOPIC} --group ${TOPIC}`
  const rules = `--add --allow-principal User:${TOPIC} ${rights}`
  await run('org.apache.kafka.tools.AclCommand', `${at} ${rules}`)
  const login = { user: TOPIC, password: 'secret', mechanism: 'SCRAM-SHA-256' } as const
  const access = { ...node.accessOf('admin', 'SCRAM-SHA-256'), ...login }
  const asked = { topic: TOPIC, group: TOPIC, value: 'made by tools', patienceMs: CLIENT_TIMEOUT_MS }
  await clients.get('franz-go')?.enter({ access, ...asked })
  const groups = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand'
  check((await run(groups, `${at} --list`)).split('\n').includes(TOPIC), 'the group is listed')
}

/** Runs the console producer and consumer with a password, and checks that a certificate user sees only its own resources. */
async function use(bench: LoginFixture): Promise<void> {
  const { node } = bench
  const file = node.settingsFile('java', 'SCRAM-SHA-512', 'properties')
  const at = `--bootstrap-server ${node.bootstrap}`
  const producer = 'org.apache.kafka.tools.ConsoleProducer'
  await toolWith(bench, file)(producer, `${at} --topic ${CONSOLE}`, 'typed\n')
  const consumer = 'org.apache.kafka.tools.consumer.ConsoleConsumer'
  const some = `--topic ${CONSOLE} --group ${CONSOLE} --from-beginning --max-messages 1`
  equal(await toolWith(bench, file)(consumer, `${at} ${some}`), 'typed\n', 'on the console')
  const byCertificate = toolWith(bench, node.settingsFile('java', 'certificate', 'properties'))
  const listed = await byCertificate(TOPICS, `--bootstrap-server ${node.bootstrapForCertificates} --list`)
  equal(listed.trim().split('\n'), ['java', CONSOLE], 'the topics that it may know')
}
