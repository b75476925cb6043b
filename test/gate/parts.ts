/** The parts of the gate, and the files that each one's result depends on. */
import { globSync } from 'node:fs';
import { basename } from 'node:path';
import { gatedFaults, setups } from '../service-faults/table.ts';
import { root } from '../support/repository.ts';
import { layers } from '../tidy/layers.ts';

/**
 * A `light` part mostly waits, and a `heavy` one boots guest kernels or starts many programs. One that runs `alone` cannot
 * meet its timeouts beside those. A `busy` part uses no real clock, so it gets the CPU time that the others leave.
 */
export type Kind = 'light' | 'heavy' | 'alone' | 'busy';

export interface Part {
  readonly name: string;
  readonly kind: Kind;
  readonly command: string;
  /** Glob patterns of the files that it reads. The last pattern that matches decides, and `!` excludes. */
  readonly inputs: readonly string[];
}

/** The CPU time of all parts: two hours of two cores, which cannot be more than 80% busy without timeouts in the tests. */
export const budgetSeconds = 2 * 3600 * 2 * 0.8;

export const mixedSeeds = 120;

/** The files of `test/netns` that do not fit into the budget, so that only the search runs them. */
export const searchedFiles: readonly string[] = [
  'agents',
  'ansible',
  'arm64',
  'booth',
  'bundles',
  'cluster-file-system',
  'console',
  'console-service',
  'debian-13',
  'examples-bgp',
  'examples-containers',
  'examples-lvs-pair',
  'examples-remote',
  'examples-replication',
  'examples-storage',
  'examples-virtual-machines',
  'examples-web',
  'fast-failover',
  'first-cluster',
  'guests',
  'import-keepalived',
  'incidents',
  'ipvs',
  'jobs',
  'keepalived-differential',
  'keepalived-parity',
  'lifecycle',
  'minimal-root',
  'pacemaker-parity',
  'paf',
  'patching',
  'patching-rounds',
  'pcs',
  'postgresql-setup',
  'remote-nodes',
  'replicated-data',
  'rpm',
  'scsi-fencing',
  'self-fencing',
  'service-versions',
  'shared-volume-group',
  'shell',
  'starvation',
  'takeover',
  'takeover-keepalived',
  'takeover-keepalived-ipvs',
  'takeover-systemd',
  'upgrade-redis',
  'upgrade-services',
  'upgrade-volume',
  'volume-aborted-resync',
  'volume-stand-ins',
  'weak-points',
];

const everything = ['**'];
const tooling = ['package.json', 'package-lock.json', 'vitest.config.ts', 'test/support/**'];

function withDependencies(name: string): ReadonlySet<string> {
  const reached = new Set([name]);
  for (const one of reached) for (const lower of layers[one] ?? []) reached.add(lower);
  return reached;
}

/** For parts that only compute: the code of a package, and of those that it may import. */
const codeOf = (name: string, ...more: readonly string[]): readonly string[] => [
  ...tooling,
  ...withDependencies(name)
    .values()
    .map((one) => `packages/${one}/**`),
  '!packages/*/{test,contract}/**',
  ...more,
  '!**/*.md',
];

/** For parts that run the programs: all but the manual and the other tests. `inputs.ts` adds the pages that a test follows. */
const programsAnd = (testFile: string): readonly string[] => [
  ...tooling,
  'rolldown.config.ts',
  '.ci/packages',
  '{packages,packaging,examples,test/lab,test/netns,test/service-faults,test/soak}/**',
  '!packages/*/{test,contract}/**',
  '!packages/simulator/**',
  '!{packages/**/*.md,**/*.test.ts}',
  testFile,
];

const simulator = codeOf('simulator');
const engine = codeOf('simulator', 'packages/pe/test/**', 'test/{oracle,differential}/**');

const computing: readonly Part[] = [
  {
    name: 'static',
    kind: 'busy',
    command: 'npm run types && npm run lint && npm run format:check',
    inputs: everything,
  },
  { name: 'seeds-plain', kind: 'busy', command: 'npm run sim -- --seeds 200', inputs: simulator },
  { name: 'seeds-mixed', kind: 'busy', command: `npm run sim -- --mixed --seeds ${mixedSeeds}`, inputs: simulator },
  { name: 'seeds-careless', kind: 'busy', command: 'npm run sim -- --careless --seeds 40', inputs: simulator },
  { name: 'oracle', kind: 'busy', command: 'npm run oracle -- --reviewed', inputs: engine },
  { name: 'differential', kind: 'busy', command: 'npm run differential -- --count 2000', inputs: engine },
  {
    name: 'planted-bugs-simulator',
    kind: 'busy',
    command: 'node test/simulation/broken/run.ts --plans',
    inputs: codeOf('simulator', 'test/simulation/**'),
  },
  {
    name: 'planted-bugs-messaging',
    kind: 'heavy',
    command: 'node packages/messaging/test/mutants/run.ts',
    inputs: codeOf('messaging', 'packages/messaging/**', 'test/simulation/broken/**'),
  },
];

const sources = [
  ...tooling,
  '{packages,examples,test,tools}/**',
  '!{packages/**/*.md,test/{gate,netns,tidy,released}/**}',
];

/** The tests that need no root. Those of `tidy` and `released` read the manual, so they are a part of their own. */
const testing: readonly Part[] = [
  {
    name: 'bare',
    kind: 'alone',
    command: ".ci/bare sh -c 'npm install && npm run demo && npm test'",
    inputs: everything,
  },
  { name: 'manual', kind: 'heavy', command: 'npx vitest run --project tidy --project released', inputs: everything },
  { name: 'simulations', kind: 'heavy', command: 'npm run test:all -- --mode=background', inputs: sources },
  {
    name: 'tests',
    kind: 'alone',
    command: "npm run test:all -- --mode=remaining --exclude 'test/{tidy,released}/**'",
    inputs: [...sources, 'packaging/**', 'rolldown.config.ts'],
  },
];

/** Newer programs answer differently, so the agents also run with those of a platform in `test/lab/platform.ts`. */
export const onPlatform = (platform: string, examples: string): readonly Part[] => [
  {
    name: `contracts-${platform}`,
    kind: 'heavy',
    command: `LAB_PLATFORM=${platform} node test/lab/on-platform.ts vitest run --project contract packages/ra --exclude '**/shells.test.ts'`,
    inputs: codeOf('lrm', 'packages/{ra,linux}/**', 'test/lab/**'),
  },
  {
    name: `examples-${examples}-${platform}`,
    kind: 'heavy',
    command: `LAB_PLATFORM=${platform} npm run netns -- test/netns/examples-${examples}.test.ts`,
    inputs: programsAnd(`test/netns/examples-${examples}.test.ts`),
  },
];

const faultsFile = 'test/netns/service-faults.test.ts';

/** `heavyFiles` are the test files that use all CPUs or boot a guest kernel. */
export function gateParts(heavyFiles: readonly string[]): readonly Part[] {
  const daemons = globSync('test/netns/*.test.ts', { cwd: root })
    .toSorted()
    .flatMap((file): readonly Part[] => {
      const name = basename(file, '.test.ts');
      if (file === faultsFile || searchedFiles.includes(name)) return [];
      const kind = heavyFiles.includes(file) ? 'heavy' : 'light';
      return [{ name: `netns-${name}`, kind, command: `npm run netns -- ${file}`, inputs: programsAnd(file) }];
    });
  const faults = setups
    .filter((setup) => gatedFaults(setup).length > 0)
    .map(({ name }): Part => ({
      name: `faults-${name}`,
      kind: 'light',
      command: `npm run netns -- ${faultsFile} -t 'table: .?${name}.? .*every'`,
      inputs: programsAnd(faultsFile),
    }));
  return [...computing, ...testing, ...daemons, ...faults];
}
