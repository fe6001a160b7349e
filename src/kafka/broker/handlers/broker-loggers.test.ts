import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { createLogger } from '#foundation/env/node/logger.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { RecordingAuthorizer } from '../testing/access-rig.ts'
import { openBrokerRigForTest } from '../testing/requests.ts'
import { BROKER_LOGGER } from './broker-loggers.ts'

const set = (value: string | null, name = 'root', configOperation = 0) => ({ name, value, configOperation })
const loggers = (...configs: ReturnType<typeof set>[]) => ({ resourceType: BROKER_LOGGER, resourceName: '1', configs })

async function start(t: TestContext) {
  const lines: string[] = []
  const log = createLogger({ write: (line) => lines.push(line) })
  const authorizer = new RecordingAuthorizer()
  const rig = await openBrokerRigForTest(t, { authorizer, logging: { log, logLevel: log } })
  const client = await rig.connect()
  const alter = async (resources: ReturnType<typeof loggers>[], validateOnly = false) => {
    const { responses } = await client.send(APIS.IncrementalAlterConfigs, 1, { resources, validateOnly })
    return responses.map(({ errorCode }) => errorName(errorCode)).join()
  }
  const describe = async (resourceName = '1', resourceType = BROKER_LOGGER, configurationKeys: string[] = []) => {
    const resources = [{ resourceType, resourceName, configurationKeys }]
    const { errorCode, configs } = (await client.send(APIS.DescribeConfigs, 4, { resources })).results[0]!
    return errorCode === 0 ? configs.map(({ name, value }) => `${name}=${value}`).join() : errorName(errorCode)
  }
  lines.length = 0
  return { rig, client, lines, log, authorizer, alter, describe }
}

test('the level changes for existing loggers, and never hides an audit record', async (t) => {
  const { lines, log, alter, describe } = await start(t)
  const child = log.child({ node: 1 })
  assert.deepEqual(
    [await alter([loggers(set('DEBUG'))], true), await describe(), [...lines]],
    ['NONE', 'root=INFO', []],
  )
  for (const [level, expected] of Object.entries({ TRACE: 4, FATAL: 0, WARN: 2, DEBUG: 4, ERROR: 1, INFO: 3 })) {
    assert.deepEqual([await alter([loggers(set(level))]), await describe()], ['NONE', `root=${level}`])
    assert.match(lines.splice(0).join(), new RegExp(`configs="loggers of node 1: root=${level}".* action=config.alter`))
    for (const method of ['debug', 'info', 'warn', 'error'] as const) child[method]('a line')
    assert.equal(lines.splice(0).length, expected, level)
  }
})

test('the errors of likely attempts say what works', async (t) => {
  const { client } = await start(t)
  const messageOf = async (resource: ReturnType<typeof loggers>) => {
    const request = { resources: [resource], validateOnly: false }
    return (await client.send(APIS.IncrementalAlterConfigs, 1, request)).responses[0]!.errorMessage ?? ''
  }
  assert.match(await messageOf(loggers(set('debug'))), /in upper case: TRACE, DEBUG/)
  const asBrokerConfig = { ...loggers(set('debug', 'logging.level')), resourceType: 4 }
  assert.match(await messageOf(asBrokerConfig), /at startup.*--entity-type broker-loggers/)
})

test("an invalid change gets Kafka's error and changes nothing", async (t) => {
  const { lines, alter, describe } = await start(t)
  for (const [resource, error] of [
    [loggers(set('DEBUG'), set('DEBUG', 'kafka.server.KafkaApis')), 'INVALID_CONFIG'],
    [loggers(set('debug')), 'INVALID_CONFIG'],
    [loggers(set(null)), 'INVALID_REQUEST'],
    [loggers(set(null, 'root', 1)), 'INVALID_REQUEST'],
    [loggers(set('DEBUG', 'root', 2)), 'INVALID_REQUEST'],
    [loggers(set('DEBUG'), set('WARN')), 'INVALID_REQUEST'],
    [{ ...loggers(set('DEBUG')), resourceName: '2' }, 'INVALID_REQUEST'],
    [{ ...loggers(set('DEBUG')), resourceName: '' }, 'INVALID_REQUEST'],
  ] as const) {
    assert.equal(await alter([resource]), error, JSON.stringify(resource))
  }
  assert.equal(await alter([loggers(set('DEBUG')), loggers(set('WARN'))]), 'INVALID_REQUEST,INVALID_REQUEST')
  assert.deepEqual([await describe(), await describe('2'), lines], ['root=INFO', 'INVALID_REQUEST', []])
})

test('loggers need AlterConfigs and DescribeConfigs on the cluster, and no controller', async (t) => {
  const { rig, authorizer, alter, describe } = await start(t)
  t.mock.method(rig.controller, 'onBehalfOf', () => rig.controller)
  const forwarded = t.mock.method(rig.controller, 'incrementalAlterConfigs')
  const allowOnly = (allowed: AclOperation): void => {
    authorizer.may = (operation, resource) => operation === allowed && resource === AclResource.cluster
  }
  const denied = 'CLUSTER_AUTHORIZATION_FAILED'
  allowOnly(AclOperation.describeConfigs)
  assert.deepEqual([await alter([loggers(set('WARN'))]), await describe()], [denied, 'root=INFO'])
  allowOnly(AclOperation.alterConfigs)
  assert.deepEqual([await alter([loggers(set('WARN'))]), await describe()], ['NONE', denied])
  assert.equal(forwarded.mock.callCount(), 0)
  const broker = { ...loggers(set('5', 'max.connections.per.ip')), resourceType: 4 }
  assert.equal(await alter([broker, loggers(set('INFO'))]), 'NONE,NONE')
  assert.equal(forwarded.mock.callCount(), 1)
})

test('a broker lists its loggers, and reports its id by both names', async (t) => {
  const { client, describe } = await start(t)
  const { configResources } = await client.send(APIS.ListConfigResources, 1, { resourceTypes: [BROKER_LOGGER] })
  assert.deepEqual(
    configResources.map(({ resourceName }) => resourceName),
    ['1'],
  )
  assert.equal(await describe('1', 4, ['node.id', 'broker.id']), 'node.id=1,broker.id=1')
  assert.match(await describe('1', 4), /,broker\.id=1$/)
  assert.doesNotMatch(await describe('', 4), /broker\.id/)
})
