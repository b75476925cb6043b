import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { unfinishedRolls } from '../src/shell/unfinished-rolls.ts';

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
  const after = { ...emptyCib, configuration: configured(line, before) };
  expect(unfinishedRolls({ rollingRestarts: [roll] }, { ...emptyCib, configuration: before }, after)).toHaveLength(
    count,
  );
});
