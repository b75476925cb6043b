import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../support.ts';
import { mayRestart } from '../../src/outcome/restart-results.ts';

const before = configured(`
primitive app ocf:heartbeat:Dummy params v=1
clone web app meta hot-standby=true
primitive other ocf:heartbeat:Dummy params v=1`);

test.for([
  ['set app.v 2', true],
  ['op_defaults timeout=1s', true],
  ['set other.v 2', false],
] as const)('a stalled roll counts only against a change that affects it: %s', ([line, isAffected]) => {
  const after = { ...emptyCib, configuration: configured(line, before) };
  expect(mayRestart({ ...emptyCib, configuration: before }, after)('web')).toBe(isAffected);
});
