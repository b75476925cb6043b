import { expect, test } from 'vitest';
import { unfinishedRolls } from '../src/decision/unfinished-rolls.ts';
import { configured } from './support.ts';

const before = configured(`
primitive app ocf:heartbeat:Dummy params v=1
clone web app meta hot-standby=true
primitive other ocf:heartbeat:Dummy params v=1`);
const roll = { resource: 'web', state: 'stalled', isRequested: false, updated: [], outdated: [], failed: [] } as const;

test.for([
  ['set app.v 2', 1],
  ['op_defaults timeout=1s', 1],
  ['set other.v 2', 0],
] as const)('a stalled roll counts only against a change that affects it: %s', ([line, count]) => {
  expect(unfinishedRolls([roll], before, configured(line, before))).toHaveLength(count);
});
