// The parts of `npm run verify` that check what ships: the package, the Helm chart, the image, the release artifacts and the systemd unit.

import { type Command, node, type Part, scenarios, shares, slot, task } from '../runner/part.ts'

const HELM = node('test/helm/run.ts')

const PACKAGE_MANAGERS = node('--test test/package/package-managers.suite.ts')
const PACKAGE = [
  node('test/package/git-install.suite.ts'),
  node('--test test/package/alias.suite.ts'),
  node('--test test/package/runners.suite.ts'),
  node('--test test/package/test-cluster.suite.ts'),
  node('--test test/package/jobs.suite.ts'),
  task('site', '--check'),
]

const KUBERNETES = [
  'plane pod-life',
  'upgrade secured-upgrade upgrade-and-scale',
  'rolling needed-voter all-gone orders volume-lost',
  'scaling shards link',
  'drain machine-lost disk-lost cut-off',
]
/** Two scenarios take as long as the systemd suite, with which they take turns in the gate. */
const KUBERNETES_PAIRS = KUBERNETES.join(' ').match(/\S+( \S+)?/g)!
const SYSTEMD: Command = ['bash', 'test/systemd/run']
const SYSTEMD_DEB: Command = [...SYSTEMD, 'deb']
/** Scenarios that need the same builds share a boot. */
const GUEST = ['power-cut', 'install upgrade', 'named-volume bind-mount compose', 'development']
const ARTIFACTS = node('test/dist/run.ts')
const DEVELOPMENT_IMAGE = task('image', '--development')
const WORKFLOWS = node('test/dist/workflows.suite.ts')

const kubernetes = (names: string): Command => scenarios('kubernetes', names)
const guest = (names: string): Command => scenarios('guest', names)

export const shippingParts = (): Part[] => [
  {
    name: 'package',
    what: 'package managers install it; `chronik/testing` works in three runners, `chronik/queue` too, the site in Chromium',
    gate: [slot(90, ...PACKAGE), slot(60, PACKAGE_MANAGERS)],
    sample: [],
    docsRead: 'examples',
  },
  { name: 'helm', what: 'the Helm chart renders valid manifests', gate: [slot(70, ...shares(HELM, 10))], sample: [] },
  {
    name: 'image',
    what: 'the container image builds and runs, and the development image runs public compose files (Debian, root)',
    gate: [slot(150, task('image'))],
    rotation: [DEVELOPMENT_IMAGE],
    sample: [],
    docsRead: 'examples',
  },
  {
    name: 'deployment',
    what: 'the release artifacts in a minimal Debian; systemd and Docker under QEMU; the Helm chart on a real Kubernetes (Debian, root)',
    gate: [
      slot(
        600,
        ...KUBERNETES_PAIRS.flatMap((pair, i) => [
          i % 2 === 0 ? SYSTEMD : SYSTEMD_DEB,
          kubernetes(pair),
          ARTIFACTS,
          guest(GUEST[i % GUEST.length]!),
        ]),
      ),
    ],
    sample: [],
    docsRead: 'examples',
  },
  {
    name: 'workflows',
    what: 'actionlint accepts the GitHub workflows, shellcheck the scripts, and a release publishes to stand-ins',
    gate: [slot(40, WORKFLOWS)],
    sample: [WORKFLOWS],
    isCpuBound: true,
    docsRead: 'nothing',
  },
]
