import type { Primitive } from '@systole/cib';
import { expect, test } from 'vitest';
import { scriptChecks } from '../../src/lint/ipvs.ts';

const director = (name: string, value: string): Primitive => ({
  kind: 'primitive',
  id: 'rules',
  agent: { class: 'ocf', provider: 'systole', type: 'ipvs' },
  parameters: [{ id: 'set', pairs: [{ id: 'pair', name, value }] }],
  meta: [],
  utilization: [],
  operations: { list: [] },
});

test.for([
  ['-A -f 7; check script run=/check', 1],
  ['-A -f 7\r\ncheck script run="/check weighted=no"\r\n', 1],
  ['-A -f 7; check script run="/check a;b" weighted=no; check script weighted=yes run=/load', 0],
  ['-A -f 7\n# old; check script run=/check', 0],
] as const)('the ruleset %j gets %i warnings about exit codes, inline or in a file', ([rules, count]) => {
  expect(scriptChecks(director('rules', rules), undefined)).toHaveLength(count);
  expect(scriptChecks(director('file', '/web.rules'), () => rules)).toHaveLength(count);
});
