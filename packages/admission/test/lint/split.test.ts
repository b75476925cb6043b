/** What `verify` reports about split brain in a two-node cluster, and that following its advice clears the warning. */
import { describe, expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { lint } from '../../src/lint/lint.ts';
import type { QuorumFacts } from '../../src/lint/split.ts';

const nodes = 'node 1: n1\nnode 2: n2\nprimitive db ocf:systole:dummy op monitor interval=10s\n';
const one = (more = ''): string => `primitive power stonith:fence_ipmilan params pcmk_host_list="n1 n2" ${more}\n`;
const each = (first = '', second = ''): string =>
  `primitive p1 stonith:fence_ipmilan params pcmk_host_list=n1 ${first}\n` +
  `primitive p2 stonith:fence_ipmilan params pcmk_host_list=n2 ${second}\n`;

function output(text: string, facts: QuorumFacts = { isTwoNode: true, hasDevice: false }): string {
  return lint(configured(nodes + text), 0, facts)
    .filter((finding) => /in a split brain/.test(finding.text))
    .map(({ text: what, advice }) => `${what} → ${advice}`)
    .join('\n');
}

describe('two nodes in a split brain', () => {
  test.for([
    ['no delay', one(), /at the same time, and both are powered off/],
    ['one delay for both', one('pcmk_delay_base=5s'), /same delay of 5 s for each/],
    ['the same delay at each device', each('pcmk_delay_base=5s', 'pcmk_delay_base=5s'), /same delay/],
    ['chance', one('pcmk_delay_max=10s'), /chosen at random/],
    ['a delay that is too short', each('pcmk_delay_base=1s'), /differ by only 1 s/],
    ['no priorities', `${one()}property priority-fencing-delay=15s`, /has no effect.*set priority 10/],
    [
      'equal priorities',
      `${one()}property priority-fencing-delay=15s\nprimitive a ocf:systole:dummy meta priority=5\nprimitive b ocf:systole:dummy meta priority=5\n`,
      /both nodes run a resource with priority 5.*"n1:5s;n2:0s"/,
    ],
  ] as const)('are reported to be at risk with %s', ([, text, expected]) => {
    expect(output(text)).toMatch(expected);
  });

  test('are safe with a fencing delay for one node, or with priorities and a priority fencing delay', () => {
    expect(output(one('pcmk_delay_base="n1:15s;n2:0s"'))).toBe('');
    expect(output(each('pcmk_delay_base=15s'))).toBe('');
    const important = 'primitive main ocf:systole:dummy meta priority=10 op monitor interval=10s\n';
    expect(output(`${one()}${important}property priority-fencing-delay=15`)).toBe('');
    expect(output(`${one()}${important}property priority-fencing-delay=1s`)).toMatch(/must exceed/);
    expect(output(`${one()}${important}`)).toMatch(/priority-fencing-delay=15s/);
  });

  test('need no advice if there is a third vote, or if neither may act alone', () => {
    expect(output(one(), { isTwoNode: false, hasDevice: true })).toBe('');
    expect(output(one(), { isTwoNode: false, hasDevice: false })).toBe('');
    expect(output(one(), {})).not.toBe('');
  });
});
