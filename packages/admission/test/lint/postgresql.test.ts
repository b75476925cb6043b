import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { lint } from '../../src/lint/lint.ts';

const adviceFor = (parameters: string, device = ''): readonly (string | undefined)[] =>
  lint(
    configured(`primitive db ocf:systole:pgsql params ${parameters}
clone store db meta promotable=true
primitive power stonith:fence_ipmilan params pcmk_host_list=n1 ${device}`),
    0,
  )
    .filter(({ text }) => text.includes('rep_mode'))
    .map(({ advice }) => advice);

test('verify explains how to enable automatic rejoin for a synchronous pair with rep_mode', () => {
  expect(adviceFor('rep_mode=sync node_list="n1 n2"')).toEqual([expect.stringContaining(': systole postgresql setup')]);
});

test('a fixed fencing delay is removed first, so that the delay can follow the primary', () => {
  expect(adviceFor('rep_mode=sync node_list="n1 n2"', 'pcmk_delay_base=15s')).toEqual([
    expect.stringContaining('param power delete pcmk_delay_base; systole postgresql setup'),
  ]);
});

test.each([
  'node_list="n1 n2"',
  'rep_mode=async node_list="n1 n2"',
  'rep_mode=sync node_list="n1 n2 n3"',
  'rep_mode=sync node_list="n1 n2" pgctl=/usr/lib/postgresql/13/bin/pg_ctl',
])('there is nothing to change for %s', (parameters) => expect(adviceFor(parameters)).toEqual([]));
