// The three suites of Kafka's tests: those of its brokers and clients, of Connect, and of Streams. A run takes one
// suite. Each has its own jars, list of known failures and published counts.

import type { Library } from '../../harness/install/java-libraries.ts'

export const SUITE_NAMES = ['brokers', 'connect', 'streams'] as const
export type SuiteName = (typeof SUITE_NAMES)[number]
export type Version = '4.4.0' | '4.0.2' | '3.9.1'

/** The jars that a suite takes from one Kafka release. */
export interface TestJars {
  readonly version: Version
  readonly library: Library
  /** A regular expression for the names of the jars whose tests run. The other test jars only supply helpers. */
  readonly withTests: string
  /** The jars that `java/` is compiled against, if it names classes that this release lacks. */
  readonly compileAgainst?: Library
  /** The jar that sends the log to Log4j, for tests that read it from there. */
  readonly log4jBinding?: string
}

interface Suite {
  /** The newest first. */
  readonly releases: readonly TestJars[]
  readonly failuresFile: string
}

export const SUITES: Readonly<Record<SuiteName, Suite>> = {
  brokers: {
    // After 4.0, most tests of clients moved into a jar that Kafka does not publish.
    releases: (['4.4.0', '4.0.2'] as const).map((version) => ({
      version,
      library: `kafka-tests-${version}`,
      withTests: 'kafka(?!-clients).*',
    })),
    failuresFile: 'failures.txt',
  },
  connect: {
    releases: [
      {
        version: '4.4.0',
        library: 'kafka-tests-connect',
        withTests: 'connect-runtime.*',
        log4jBinding: 'log4j-slf4j-impl-2.26.1.jar',
      },
    ],
    failuresFile: 'failures-connect.txt',
  },
  streams: {
    // After 3.9, the integration tests of Streams moved into a jar that Kafka does not publish.
    releases: [
      {
        version: '3.9.1',
        library: 'kafka-tests-streams',
        withTests: 'kafka-streams.*',
        compileAgainst: 'kafka-tests-4.0.2',
        log4jBinding: 'slf4j-reload4j-1.7.36.jar',
      },
    ],
    failuresFile: 'failures-streams.txt',
  },
}
