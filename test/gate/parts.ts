/** The parts of the gate, and the files that each one's result depends on. */
import { basename } from 'node:path';
import { faultsIn, setups } from '../service-faults/table.ts';
import { layers } from '../tidy/layers.ts';
import { netnsFiles, rowOf, tiersOf } from '../tiers/selection.ts';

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
  /** What the table of tiers selects for it. The whole table is no input, because every new test would then repeat all parts. */
  readonly selection?: unknown;
  /** The step of `.ci/run` that it is. The gate accepts that step's result for the same inputs. */
  readonly ciStep?: string;
}

/** The CPU time of the parts that CI does not run: four hours of two cores, which cannot be more than 80% busy without timeouts in the tests. */
export const budgetSeconds = 4 * 3600 * 2 * 0.8;

export const mixedSeeds = 120;

const everything = ['**'];
const tooling = [
  'package.json',
  'package-lock.json',
  'vitest.config.ts',
  'test/{support,tiers}/**',
  '!test/tiers/table.ts',
];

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
const programsAnd = (...testFiles: readonly string[]): readonly string[] => [
  ...tooling,
  'rolldown.config.ts',
  '.ci/packages',
  '{packages,packaging,examples,test/lab,test/mistakes,test/netns,test/service-faults,test/soak}/**',
  '!packages/*/{test,contract}/**',
  '!packages/simulator/**',
  '!{packages/**/*.md,**/*.test.ts}',
  ...testFiles,
];

const simulator = codeOf('simulator');
const engine = codeOf('simulator', 'packages/pe/test/**', 'test/{oracle,differential}/**');

const computing: readonly Part[] = [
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

const ciStep = (step: string, kind: Kind, inputs: readonly string[]): Part => ({
  name: `ci-${step}`,
  kind,
  command: `.ci/run ${step}`,
  inputs: [...inputs, '.ci/run', 'test/tiers/table.ts'],
  ciStep: step,
});

/** Together, these run every test of the tiers `quick` and `ci`. */
const ciSteps = (): readonly Part[] => [
  ciStep('static', 'busy', everything),
  ciStep('bare', 'alone', everything),
  ciStep('tests', 'alone', everything),
  ciStep('simulation', 'heavy', sources),
  ciStep('netns', 'alone', programsAnd(...netnsFiles().filter((file) => tiersOf(file).includes('ci')))),
];

/** The tests of the tier `gate` that need no root. */
const testing: readonly Part[] = [
  {
    name: 'simulations',
    kind: 'heavy',
    command: 'TEST_TIER=gate npm run test:all -- --mode=background',
    inputs: sources,
  },
  {
    name: 'tests',
    kind: 'alone',
    command: 'TEST_TIER=gate npm run test:all -- --mode=remaining',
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

/** One part for each file of `test/netns` that has tests of the tier. */
export const netnsParts = (tier: 'gate' | 'search'): readonly Part[] =>
  netnsFiles()
    .filter((file) => file !== faultsFile && tiersOf(file).includes(tier))
    .map((file) => ({
      name: `netns-${basename(file, '.test.ts')}`,
      kind: rowOf(file).weight ?? 'light',
      command: `TEST_TIER=${tier} npm run netns -- ${file}`,
      inputs: programsAnd(file),
      selection: rowOf(file),
    }));

export function gateParts(): readonly Part[] {
  const faults = setups
    .map((setup) => [setup.name, faultsIn('gate', setup).map(({ name }) => name)] as const)
    .filter(([, selection]) => selection.length > 0)
    .map(([name, selection]): Part => ({
      name: `faults-${name}`,
      kind: 'light',
      command: `TEST_TIER=gate npm run netns -- ${faultsFile} -t 'table: .?${name}.? .*every'`,
      inputs: programsAnd(faultsFile),
      selection,
    }));
  return [...ciSteps(), ...computing, ...testing, ...netnsParts('gate'), ...faults];
}

/** The names of the parts that count toward the budget. */
export const budgetedParts = (parts: readonly Part[]): readonly string[] =>
  parts.filter((part) => part.ciStep === undefined).map(({ name }) => name);
