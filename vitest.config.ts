// One project for each kind of test. CONTRIBUTING.md describes them.
import './test/support/require-linux.ts';
import { globSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { matchesGlob } from 'node:path';
import { defineConfig } from 'vitest/config';
import { ProgressReporter } from './test/support/reporter.ts';

const seconds = 1000;

/**
 * Only tests that need root are retried, once, and only in CI: they run in real time on a shared machine. The report names each
 * test that needed the retry, and why. Everywhere else a retry could only hide nondeterminism or state shared between tests.
 */
const rootRetry = process.env['CI'] === 'true' ? 1 : 0;

/** One more than the number of CPUs, because tests of disks, agents and terminals mostly wait. */
const maxWorkers = availableParallelism() + 1;

/**
 * Tests that wait for real timeouts, start many programs, or simulate for a long time. `npm test` skips them, and
 * `npm run test:all` runs them too.
 */
const slow = [
  'packages/cli/test/commands/cluster/join.test.ts',
  'packages/cli/test/commands/sbd.test.ts',
  'packages/cli/test/examples.test.ts',
  'packages/cli/test/{built,platform}.test.ts',
  'packages/compat/test/differential/**',
  'packages/compat/test/fence-agents.test.ts',
  'packages/compat/test/helpers.test.ts',
  'packages/console/test/{history-pages,page}.test.ts',
  'packages/daemon/test/host/alert-sender/alert-sender.test.ts',
  'packages/daemon/test/host/announcer/announcer.test.ts',
  'packages/daemon/test/host/answers/answers.test.ts',
  'packages/daemon/test/host/disk/run-disk-command.test.ts',
  'packages/daemon/test/host/disk/watch.test.ts',
  'packages/daemon/test/host/policy/policy.test.ts',
  'packages/daemon/test/host/quorum-device/arbiter-service.test.ts',
  'packages/daemon/test/host/quorum-device/{check-witness,witness-transports}.test.ts',
  'packages/daemon/test/host/resource-watch.test.ts',
  'packages/daemon/test/host/self-fencing/**',
  'packages/daemon/test/http/many-readers.test.ts',
  'packages/daemon/test/usage.test.ts',
  'packages/linux/test/processes/process-{mark,runner}.test.ts',
  'packages/messaging/contract/corosync.test.ts',
  'packages/messaging/test/fuzz.property.ts',
  'packages/messaging/test/{damping,datagram-receiver,detection,prepared-heartbeat}.test.ts',
  'packages/node/test/key-rotation.test.ts',
  'packages/pe/test/decision.property.ts',
  'packages/pe/test/large.test.ts',
  'packages/pe/test/placement/{limits.test,placement.property}.ts',
  'packages/quorum/test/witness{,-release}.test.ts',
  'packages/quorum/test/{model,sites}.test.ts',
  'packages/ra/contract/{addresses,built-in-checks,command}.test.ts',
  'packages/ra/contract/{pgsql,pgsql-administration,pgsql-swap,redis-administration,shells,templates}.test.ts',
  'packages/ra/contract/volume-file-system.test.ts',
  'packages/ra/test/ipvs/table-writer.test.ts',
  'packages/stonith/contract/families.test.ts',
  'packages/stonith/test/fencer.property.ts',
  'packages/{ra,stonith}/contract/agents.test.ts',
  'test/conformance/{adoption,crm-mon,place}.test.ts',
  'test/conformance/{executor,fencing-disk}.test.ts',
  'test/{model,oracle}/**',
  'test/simulation/!(sample).test.ts',
  'test/terminal/**',
  'test/tidy/reference.test.ts',
  'test/tidy/unused.test.ts',
  'test/transcripts/agent-state.test.ts',
  'test/transcripts/options/effects.test.ts',
  'test/transcripts/{causes,long-move,parity,predictions,service-changes,sick-service}.test.ts',
];

/** Long files that `npm run check` or `.ci/full` runs. `.ci/run` omits them to save time. */
const beyondCi = [
  'packages/compat/test/differential/**',
  'packages/console/test/page.test.ts',
  'packages/ra/contract/shells.test.ts',
  'test/netns/{arbiter,backup,bad-input,commits,console,director-pair,examples-web,guests,long-operations}.test.ts',
  'test/netns/{manual,members,operating,patching,remedies,remote-nodes,replicated-settings,resilience}.test.ts',
  'test/netns/{shell,sites,stuck-agents,takeover,takeover-keepalived}.test.ts',
  'test/simulation/{careless-operator,guest-nodes,remote-nodes,runs-*}.test.ts',
  'test/terminal/**',
  'test/transcripts/{agent-state,parity}.test.ts',
  'test/transcripts/options/effects.test.ts',
];
const omittedByTier = process.env['TEST_TIER'] === 'ci' ? beyondCi : [];

const maySkip = (file: string): boolean => /\b(?:skip|skipIf|runIf)\b/u.test(readFileSync(file, 'utf8'));

/** Tests that only compute. They use no real clock, so CI runs them in the background, where they may take long. */
const simulations = ['test/{model,oracle,simulation}/**/*.test.ts'];
const properties = ['packages/*/test/**/*.property.ts'];

const mode = process.argv.find((word) => word.startsWith('--mode='))?.slice('--mode='.length);

/**
 * The files that this run omits. `--mode=quick` omits the slow ones. CI divides those that a quick run may not have
 * completed between `--mode=background`, for the tests that only compute, and `--mode=remaining`.
 */
function omitted(include: readonly string[]): readonly string[] {
  if (mode === 'quick') return slow;
  if (mode !== 'remaining' && mode !== 'background') return [];
  if ([simulations, properties].some((one) => one === include) !== (mode === 'background')) return include;
  return globSync(include).filter((file) => !slow.some((pattern) => matchesGlob(file, pattern)) && !maySkip(file));
}

/** V8's coverage is imprecise for cached code. */
const compileCache = process.argv.includes('--coverage') ? [] : ['test/support/compile-cache.ts'];

/** Tests that replace a module, which needs Vite's module runner. */
const mocking = ['packages/daemon/test/host/messaging/udp.test.ts'];

const project = (name: string, include: readonly string[], testTimeout = 30 * seconds) => ({
  test: {
    name,
    // Files share a process and its module cache. Loading the modules for each file takes longer than the tests.
    isolate: false,
    // Node.js runs the TypeScript sources itself, which is faster than transforming them with Vite.
    experimental: { viteModuleRunner: include === mocking, nodeLoader: false },
    include: [...include],
    exclude: [...omitted(include), ...omittedByTier, ...(include === mocking ? [] : mocking)],
    setupFiles: [...compileCache, 'test/support/fixed-seed.ts'],
    testTimeout: mode === 'background' ? 1800 * seconds : testTimeout,
    hookTimeout: mode === 'background' ? 1800 * seconds : testTimeout,
  },
});

/** Tests that use all CPUs or boot a guest kernel run alone. The others mostly wait, so three run concurrently. */
const alone = [
  'ansible',
  'arm64',
  'booth',
  'cluster-file-system',
  'drbd',
  'examples-lvs-pair',
  'examples-storage',
  'examples-virtual-machines',
  'director-pair',
  'first-cluster',
  'ipvs',
  'pacemaker-parity',
  'replicated-data',
  'scsi-fencing',
  'self-fencing',
  'shared-volume-group',
  'starvation',
  'upgrade-packages',
].map((name) => `test/netns/${name}.test.ts`);

const rootProject = (name: string, include: readonly string[], more: object) => ({
  test: {
    name,
    include: [...include],
    globalSetup: ['test/netns/programs.ts'],
    setupFiles: ['test/netns/report-retries.ts'],
    testTimeout: 180 * seconds,
    hookTimeout: 120 * seconds,
    retry: rootRetry,
    ...more,
  },
});

export default defineConfig({
  test: {
    maxWorkers,
    reporters: [new ProgressReporter()],
    coverage: { include: ['packages/*/src/**/*.ts'], reporter: ['text-summary', 'html'] },
    projects: [
      project('unit', ['packages/*/test/**/*.test.ts', 'test/fuzz/*.test.ts']),
      project('unit-mocks', mocking),
      project('property', properties, 120 * seconds),
      project('contract', ['packages/*/contract/**/*.test.ts'], 60 * seconds),
      project('transcripts', ['test/transcripts/**/*.test.ts'], 60 * seconds),
      project('simulation', simulations, 120 * seconds),
      project('conformance', ['test/conformance/**/*.test.ts'], 300 * seconds),
      project('terminal', ['test/terminal/**/*.test.ts'], 120 * seconds),
      project('tidy', ['test/tidy/**/*.test.ts'], 60 * seconds),
      project('released', ['test/released/**/*.test.ts'], 60 * seconds),
      rootProject('netns', ['test/netns/**/*.test.ts'], {
        exclude: [...alone, ...omittedByTier],
        maxWorkers: 3,
        sequence: { groupOrder: 1 },
      }),
      rootProject('netns-alone', alone, {
        exclude: omittedByTier,
        maxWorkers: 1,
        maxConcurrency: availableParallelism(),
        sequence: { groupOrder: 2 },
      }),
    ],
  },
});
