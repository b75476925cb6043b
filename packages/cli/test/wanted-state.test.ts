import type { StatusReport } from '@systole/api';
import { expect, test } from 'vitest';
import { notLost } from '../src/shell/wanted-state.ts';

test.each([
  ['runs', { role: 'Started', nodes: ['n1'] }, []],
  ['has no eligible node', {}, ['ip is not running']],
  ['is disabled', { flags: ['disabled'] }, []],
])('--wait judges a changed address that %s', (_, state, unmet) => {
  const row = { id: 'ip', role: 'Stopped', nodes: [], failed: false, flags: [], ...state };
  const report = { quorate: true, nodes: [], failures: [], resources: [row] } as unknown as StatusReport;
  expect(notLost(['ip']).unmet(report)).toEqual(unmet);
});
