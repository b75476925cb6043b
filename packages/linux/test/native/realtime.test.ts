import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { needs, skipIf } from '../../../../test/support/needs.ts';

const realtime = join(import.meta.dirname, '../../src/native/realtime.ts');

/** Runs in a separate process, to leave this one's priority unchanged. Only root may raise its priority. */
const daemon = `
  import { execFileSync } from 'node:child_process';
  import os from 'node:os';
  os.setPriority(-5);
  const nicenessOfChild = () => execFileSync('nice', { encoding: 'utf8' }).trim();
  const before = nicenessOfChild();
  const { resetChildPriority } = await import(${JSON.stringify(realtime)});
  const isAgreed = await resetChildPriority();
  console.log(JSON.stringify({ isAgreed, before, after: nicenessOfChild(), own: os.getPriority() }));
`;

test("agents do not inherit the daemon's raised priority", skipIf(needs('root').unmet), () => {
  const said = execFileSync(process.execPath, ['--input-type=module', '-e', daemon], { encoding: 'utf8' });
  expect(JSON.parse(said)).toEqual({ isAgreed: true, before: '-5', after: '0', own: -5 });
});
