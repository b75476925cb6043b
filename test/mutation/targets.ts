/**
 * The code that `npm run mutate` changes: every package that can delete, overwrite, promote, fence, take an address, roll
 * back, or reveal a secret. A new file in one of these directories is a target unless it is listed as an exception.
 */
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../support/repository.ts';
import { tiersOf } from '../tiers/selection.ts';

export interface Target {
  readonly name: string;
  /** Glob patterns, relative to the repository. */
  readonly files: readonly string[];
  /** The tests that must notice a mistake in those files, cheapest first. Only the quick ones run. */
  readonly tests: readonly string[];
}

const wholeCluster = ['test/transcripts/*.test.ts', 'test/simulation/sample.test.ts'];

/** `users` are the packages whose tests also cover this one. */
const ofPackage = (name: string, ...users: readonly string[]): Target => ({
  name,
  files: [`packages/${name}/src/**`],
  tests: [...[name, ...users].map((one) => `packages/${one}/test/**/*.{test,property}.ts`), ...wholeCluster],
});

const ofAgent = (name: string): Target => ({
  name: `agent-${name}`,
  files: [`packages/ra/agents/${name}/**`],
  tests: [`packages/ra/test/{${name}/*,${name}-*}.test.ts`],
});

export const targets: readonly Target[] = [
  ofPackage('admission'),
  ofPackage('cib', 'language', 'admission', 'pe'),
  ofPackage('crm', 'node'),
  ofPackage('daemon'),
  ofPackage('dlm'),
  ofPackage('language', 'admission'),
  ofPackage('linux', 'daemon'),
  ofPackage('lrm'),
  ofPackage('machine', 'daemon'),
  ofPackage('messaging'),
  ofPackage('node'),
  ofPackage('pe'),
  ofPackage('procedures', 'services'),
  ofPackage('quorum', 'node'),
  ofPackage('remote'),
  ofPackage('services'),
  ofPackage('stonith', 'admission'),
  ofPackage('te', 'crm'),
  { ...ofPackage('cli'), name: 'stack', files: ['packages/cli/src/commands/stack/**'] },
  { ...ofPackage('cli'), name: 'backup', files: ['packages/cli/src/commands/backup/**'] },
  { ...ofPackage('diagnostics'), name: 'history', files: ['packages/diagnostics/src/history/**'] },
  { ...ofPackage('diagnostics'), name: 'outcome', files: ['packages/diagnostics/src/outcome/**'] },
  ...['mariadb', 'pgsql', 'redis', 'vip', 'volume'].map(ofAgent),
  {
    name: 'replication',
    files: ['packages/ra/{src,drivers}/replication/**'],
    tests: ['packages/ra/test/{replication/*,mariadb-*,redis-*}.test.ts', 'test/model/replication*.test.ts'],
  },
  {
    name: 'drivers',
    files: ['packages/ra/drivers/{systemd-unit,lease-guard}', 'packages/ra/drivers/systemd/**'],
    tests: ['packages/ra/test/systemd/*.test.ts', 'packages/daemon/test/host/lease-guards.test.ts'],
  },
];

/** The files in those directories that are not changed, by reason. */
export const exceptions: Readonly<Record<string, readonly string[]>> = {
  'not code, or in a language that cannot be mutated': ['**/*.{md,xml,awk,cjs,cts}', '**/index.ts'],
  'only explains or reports': ['packages/pe/src/{explain,report}/**', 'packages/admission/src/lint/**'],
  'only connects the parts of a program, which takes real daemons to test': [
    'packages/daemon/src/{*.ts,startup/**}',
    'packages/daemon/src/host/**/*-{thread,worker,process}.ts',
  ],
};

const expand = (patterns: readonly string[], exclude: readonly string[]): readonly string[] =>
  patterns.flatMap((pattern) => globSync(pattern, { cwd: root, exclude }).toSorted());

export const filesOf = ({ files }: Target): readonly string[] =>
  expand(files, Object.values(exceptions).flat()).filter((file) => statSync(join(root, file)).isFile());

export const testsOf = ({ tests }: Target): readonly string[] =>
  expand(tests, []).filter((file) => tiersOf(file).includes('quick'));
