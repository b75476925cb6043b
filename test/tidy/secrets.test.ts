/** The places that see the text of a secret, or search output for it. A new one needs the same reason as those listed. */
import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { read, root } from '../support/repository.ts';

const sources = globSync('packages/*/{src,page,checks}/**/*.{ts,tsx}', { cwd: root }).toSorted();
const matching = (pattern: RegExp): readonly string[] =>
  sources.filter((path) => pattern.test(read(path))).map((path) => path.replace('packages/', ''));

test('a secret is revealed only to compare it, or to search for it', () => {
  expect(matching(/\breveal\(|\(reveal\)/)).toEqual(['cib/src/secret-echoes.ts', 'cib/src/secrets/kept.ts']);
});

test("text is searched for secrets only if it is another program's output", () => {
  expect(matching(/\bwithout(?:Echoes|Credentials|LoggedSecrets)\(/)).toEqual([
    'admission/src/lint/own-agents.ts',
    'cib/src/outcomes.ts',
    'cib/src/secret-echoes.ts',
    'cli/src/commands/report/masking.ts',
    'daemon/src/host/cluster-query/resource-logs.ts',
    'daemon/src/host/job-runner.ts',
    'daemon/src/host/readiness/local-standby-checks.ts',
    'daemon/src/host/readiness/service-reloader.ts',
    'daemon/src/host/resources/agent-host.ts',
    'daemon/src/host/versions/version-host.ts',
    'lrm/src/failure-output.ts',
    'lrm/src/runner.ts',
    'machine/src/databases/server-settings.ts',
    'stonith/src/devices/jobs.ts',
  ]);
});
