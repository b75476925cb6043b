import { expect, test } from 'vitest';
import { rollingRestartFindings } from '../../src/findings/rolling-restarts.ts';

const roll = { resource: 'web', isRequested: false, updated: ['n2'], outdated: ['n1'], failed: ['n2'] };

test.for([
  ['running', 'roll.running', 'note', undefined],
  ['stalled', 'roll.stalled', 'error', 'run: systole configure undo; otherwise find and revert it'],
  ['lastInstance', 'roll.paused', 'warning', 'systole resource restart web'],
  ['noQuorum', 'roll.paused', 'warning', 'quorum'],
] as const)('a roll in the state %s names its nodes and the remedy', ([state, code, level, advice]) => {
  const [finding] = rollingRestartFindings({ rollingRestarts: [{ ...roll, state }] });
  expect(finding).toMatchObject({ code, level });
  expect(finding?.text).toContain('applied on n2, pending on n1');
  expect(finding?.advice ?? '').toContain(advice ?? '');
});

test.for(['stalled', 'lastInstance'] as const)('a requested restart in the state %s must be run again', (state) => {
  const [finding] = rollingRestartFindings({ rollingRestarts: [{ ...roll, state, isRequested: true }] });
  expect(finding?.advice).toMatch(/cancelled.*systole resource restart web$/);
});
