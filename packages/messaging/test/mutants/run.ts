/**
 * `node packages/messaging/test/mutants/run.ts [PART OF A NAME]` applies each mutant to a copy of the package and runs
 * the test that must kill it. It prints one line per mutant, and exits with status 1 if any survives.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { tryDefects } from '../../../../test/simulation/broken/copy.ts';
import { type Mutant, mutants } from './mutants.ts';

/** The failure that killed the mutant, or undefined if it survived. */
function verdict(mutant: Mutant, copy: string): string | undefined {
  const root = join(copy, 'packages/messaging');
  const { killedBy } = mutant;
  const command =
    'seeds' in killedBy
      ? [join(root, 'test/harness/soak.ts'), '1', String(killedBy.seeds), '1']
      : [
          join(copy, 'node_modules/vitest/vitest.mjs'),
          'run',
          '--root',
          root,
          '--reporter=dot',
          killedBy.test,
          '-t',
          killedBy.name,
        ];
  const { status, stdout, signal } = spawnSync(process.execPath, command, {
    encoding: 'utf8',
    timeout: 180_000,
    cwd: root,
  });
  if (signal !== null) return `a timeout (${signal})`;
  if ('test' in killedBy && !/\d+ (passed|failed)/.test(stdout))
    throw new Error(`"${mutant.name}": no test of this name ran`);
  if (status === 0) return undefined;
  const line = stdout.split('\n').find((text) => /LawBroken|AssertionError|Error:/.test(text)) ?? '';
  return (
    line
      .replace(/\s+at .*$/, '')
      .trim()
      .slice(0, 110) || `status ${status}: ${stdout.slice(-200)}`
  );
}

const chosen = mutants.filter(({ name }) => name.includes(process.argv[2] ?? ''));
await tryDefects(
  chosen.map((mutant) => ({ ...mutant, file: `messaging/src/${mutant.file}` })),
  verdict,
);
