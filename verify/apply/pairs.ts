// Takes a cluster through random states with `chronik apply`. After each request that changes something, it reads back who may do what.
// It kills the command before a request, after one, or after only some of a request's items, and then repeats it.

import assert from 'node:assert/strict'
import { parse } from 'yaml'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { type ApplyTarget, runClusterFileCommand, TEST_PASSWORDS } from '#commands/cli/apply/testing/run-apply.ts'
import { readAcls } from '#clients/client/admin/acls.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import { checkPassword, listUsers } from '#clients/client/admin/users.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { BrokerConnection } from '#clients/client/connection.ts'
import type { Random } from '#foundation/env/env.ts'
import {
  aclOperationName,
  aclResourceTypeName,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { replaceMethod } from '../sim/world/replace.ts'
import {
  type AccessState,
  accessOf,
  type Acl,
  dataConsentsOf,
  drawState,
  fileOf,
  opsMayAdminister,
  type State,
  USERS,
} from './states.ts'

export interface PairTarget extends ApplyTarget {
  readonly allowsEveryone: boolean
  /** Kafka tells a client that allow.everyone.if.no.acl.found is set, but not to what. */
  readonly hidesAllowEveryone?: boolean
  /** Resolves when every broker knows the changes so far. */
  readonly settle: () => Promise<void>
  /** Called as a change is sent. It may kill a node. */
  readonly disturb?: () => void
}

class Killed extends Error {}

const CHANGE = /^(Create|Delete|Alter|IncrementalAlter)/
const ALL_CONSENTS = 'topic-deletion,shorter-retention,open-access,deny-removal'

export class PairRun {
  readonly #target: PairTarget
  readonly #random: Random
  readonly #count: (what: string) => void
  readonly #observer: Cluster
  readonly #prune: string
  /** Undefined once a password may have changed. */
  #logins: string[] | undefined
  #isSettling = false

  constructor(target: PairTarget, random: Random, count: (what: string) => void) {
    this.#target = target
    this.#random = random
    this.#count = count
    const login = { mechanism: 'SCRAM-SHA-256', user: 'admin', password: TEST_PASSWORDS.FIRST } as const
    this.#observer = new Cluster(target.env, { bootstrap: parseAddresses(target.bootstrap, 'bootstrap'), login })
    this.#prune = `--prune topics,topic-configs,users,acls,quotas,groups${target.callRegistry ? ',schemas' : ''}`
  }

  async run(pairs: number): Promise<void> {
    const draw = (before?: State): State => drawState(this.#random, before, this.#target.callRegistry !== undefined)
    try {
      let state = draw()
      const { code, said } = await this.#apply('admin', `--execute --allow ${ALL_CONSENTS}`, fileOf(state))
      assert.equal(code, 0, said)
      for (let i = 0; i < pairs; i++) {
        await this.#change(state, (state = draw(state)))
        await this.#checkConverged(state)
        this.#count('pairs')
      }
    } finally {
      this.#observer.close()
    }
  }

  #apply(user: string, options: string, text: string, target: ApplyTarget = this.#target) {
    // In an open cluster, Kafka's superuser looks like everybody else.
    const claim = user === 'admin' && this.#target.allowsEveryone ? '--superuser' : ''
    return runClusterFileCommand(target, user, `apply a.yaml ${claim} ${this.#prune} ${options}`, { 'a.yaml': text })
  }

  async #change(before: State, after: State): Promise<void> {
    const { allowsEveryone, hidesAllowEveryone = false } = this.#target
    let user = opsMayAdminister(before, allowsEveryone) && this.#random.below(3) > 0 ? 'ops' : 'admin'
    const possibleValues = allowsEveryone && hidesAllowEveryone ? [true, false] : [allowsEveryone]
    const mayLockOut =
      user === 'ops' &&
      possibleValues.some((value) => opsMayAdminister(before, value) && !opsMayAdminister(after, value))
    const consents = [...dataConsentsOf(before, after), ...(mayLockOut ? ['lockout'] : [])]
    const execute = (given: readonly string[]): string => `--execute --allow open-access,deny-removal,${given.join()}`
    if (consents.length > 0) {
      const withheld = consents[this.#random.below(consents.length)]!
      const options = execute(consents.filter((one) => one !== withheld))
      const refused = await this.#watched(user, options, after, () =>
        assert.fail(`changed without consent to ${withheld}`),
      )
      assert.ok(refused?.code === 2, `changed without consent to ${withheld}`)
      this.#count(`refusals without ${withheld}`)
    }
    const [old, wanted] = [accessOf(before, allowsEveryone), accessOf(after, allowsEveryone)]
    const checkAccess = async (): Promise<void> => {
      const now = accessOf(await this.#observe(), allowsEveryone)
      for (const one of now) assert.ok(old.has(one) || wanted.has(one), `neither state allows ${one}`)
      // The first ACL of an open resource closes it, so there a Deny interrupts access until the Allows follow.
      if (!allowsEveryone)
        for (const one of old) assert.ok(now.has(one) || !wanted.has(one), `both states allow ${one}`)
      this.#count('states in between')
    }
    for (;;) {
      const result = await this.#watched(user, execute(consents), after, checkAccess)
      if (result?.code === 0) return
      if (result === undefined) this.#count('kills')
      else {
        // Another administrator has to finish a lockout that was interrupted, or that has no safe order.
        const isLockedOut = !opsMayAdminister(await this.#observe(), allowsEveryone)
        assert.ok(
          user === 'ops' && mayLockOut && (isLockedOut || /no safe order/.test(result.said)),
          `apply failed: ${result.said}`,
        )
        this.#count('finished by another administrator')
        user = 'admin'
      }
    }
  }

  /** Returns undefined if the command was killed. */
  async #watched(user: string, options: string, state: State, afterChange: () => Promise<void>) {
    const [random, { callRegistry, disturb }] = [this.#random, this.#target]
    const restore = replaceMethod(BrokerConnection.prototype, 'request', async (self, request, [api, build, more]) => {
      const isChange = CHANGE.test(api.name) && !this.#isSettling
      const body = isChange ? (build(self.versionOf(api)!) as Record<string, unknown>) : undefined
      if (body === undefined || body['validateOnly'] === true) return request(api, build, more)
      const fate = (['unsent', 'partial', 'sent'] as const)[random.below(14)]
      if (fate === 'unsent') throw new Killed()
      const list = ['creations', 'filters', 'topics', 'resources'].find((key) => key in body)
      // A controller writes up to 100 items at once, so the few ACLs of the cluster resource stay together.
      if (fate === 'partial' && list !== undefined && !JSON.stringify(body).includes('kafka-cluster')) {
        body[list] = (body[list] as unknown[]).filter((_, i) => i === 0 || random.below(2) === 0)
      }
      disturb?.()
      const response = request(api, () => body, more)
      await Promise.allSettled([response])
      if (api.name === 'AlterUserScramCredentials') this.#logins = undefined
      await afterChange()
      if (fate !== undefined) throw new Killed()
      return response
    })
    const killing: ApplyTarget['callRegistry'] = async (address, call) => {
      const answer = await callRegistry!(address, call)
      const isChange = call.method === 'POST' ? call.path.endsWith('/versions') : call.method !== 'GET'
      if (isChange && random.below(5) === 0) throw new Killed()
      return answer
    }
    try {
      return await this.#apply(user, options, fileOf(state), {
        ...this.#target,
        ...(callRegistry && { callRegistry: killing }),
      })
    } catch (error) {
      if (!(error instanceof Killed)) throw error
      return undefined
    } finally {
      restore()
    }
  }

  async #observe(): Promise<AccessState> {
    this.#isSettling = true
    await this.#target.settle()
    this.#isSettling = false
    const acls = (await readAcls(this.#observer))!.map((acl) => ({
      principal: acl.principal,
      permission: acl.permission === Permission.allow ? 'allow' : 'deny',
      operation: aclOperationName(acl.operation),
      type: aclResourceTypeName(acl.resourceType),
      name: acl.resourceName,
      prefix: acl.patternType === PatternType.prefixed,
    }))
    const topics = (await listTopics(this.#observer)).map(({ name }) => name).filter((name) => !name.startsWith('_'))
    return { acls, topics, logins: (this.#logins ??= await this.#workingLogins()) }
  }

  async #workingLogins(): Promise<string[]> {
    const logins = new Set<string>()
    for (const { name: user, mechanisms } of await listUsers(this.#observer)) {
      for (const mechanism of USERS.includes(user) ? mechanisms : []) {
        for (const [variable, password] of Object.entries(TEST_PASSWORDS)) {
          if ((await checkPassword(this.#observer, { user, password, mechanism })) !== 'matches') continue
          logins.add(`${user} ${variable}`)
          break
        }
      }
    }
    return [...logins]
  }

  async #checkConverged(state: State): Promise<void> {
    const aclText = (acl: Acl): string => JSON.stringify(acl, Object.keys(acl).toSorted())
    const summaryOf = ({ topics, logins, acls }: AccessState) =>
      [...new Set([...topics, ...logins, ...acls.map(aclText)])].toSorted()
    assert.equal(summaryOf(await this.#observe()).join(), summaryOf(state).join(), 'the cluster did not converge')
    const { out } = await runClusterFileCommand(this.#target, 'admin', 'export')
    const asText = (text: string) => parse(text, { schema: 'failsafe' }) as Record<string, Record<string, object>>
    const [exported, declared] = [asText(out), asText(fileOf(state))]
    for (const [name, topic] of Object.entries(declared['topics']!)) {
      assert.deepEqual(
        { config: {}, ...exported['topics']![name], replicationFactor: 0 },
        { ...topic, replicationFactor: 0 },
      )
    }
    assert.deepEqual([exported['quotas'], exported['groups']], [declared['quotas'], declared['groups']])
    assert.deepEqual(Object.keys(exported['schemas'] ?? {}), Object.keys(declared['schemas'] ?? {}))
    assert.partialDeepStrictEqual(exported['schemas'], declared['schemas'])
    for (const text of [fileOf(state), out]) {
      const checked = await this.#apply('admin', '--check', text)
      assert.equal(checked.code, 0, `drift remains: ${checked.out}${checked.said}`)
    }
  }
}
