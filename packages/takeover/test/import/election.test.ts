/** The policy engine must place an imported address on the node that VRRP elects. */
import { emptyCib, exportCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { placed } from '../../../pe/test/support/cluster.ts';
import { configured } from '../../../diagnostics/test/support.ts';
import { decided } from '../../../pe/test/support/decided.ts';
import { imported, instance } from './support.ts';

function sectionsOf(files: Readonly<Record<string, string>>): { resources: string; constraints: string } {
  const xml = exportCib({ ...emptyCib, configuration: configured(imported(files).configuration) });
  const section = (name: string): string => new RegExp(`<${name}>([^]*)</${name}>`).exec(xml)?.[1] ?? '';
  return { resources: section('resources'), constraints: section('constraints') };
}

/** Returns a function that places `web`, given `NODE ATTRIBUTE=VALUE` entries and its current node. */
function cluster(files: Readonly<Record<string, string>>) {
  const sections = sectionsOf(files);
  return (attributes: readonly string[], holder?: string, nodes = ['a', 'b']): string | undefined =>
    placed({
      nodes,
      ...sections,
      attributes,
      running: holder === undefined ? [] : [`web@${holder}`],
    }).nodeOf('web');
}

const withScript = (settings: string, weight: string): string =>
  `vrrp_script ok {\nscript /bin/ok\nweight ${weight}\n}\n${instance(`${settings}\ntrack_script { ok }`)}`;

/** A node's priority according to keepalived.conf(5), or undefined in the FAULT state. */
function effectivePriority(base: number, weight: string, passes: boolean): number | undefined {
  const amount = Number.parseInt(weight, 10);
  const sign = weight.endsWith('reverse') ? -1 : 1;
  if (amount === 0) return passes === sign > 0 ? base : undefined;
  return passes === amount > 0 ? base + sign * amount : base;
}

describe.for(['', 'nopreempt'])('with "%s"', (mode) => {
  test.for(['0', '5', '10', '20', '-5', '-10', '-20', '0 reverse', '20 reverse', '-20 reverse'])(
    'weight %s elects the same node as VRRP',
    (weight) => {
      const place = cluster({
        a: withScript(`priority 110\n${mode}`, weight),
        b: withScript(`priority 100\n${mode}`, weight),
      });
      for (const [a, b] of [
        [1, 1],
        [1, 0],
        [0, 1],
        [0, 0],
      ]) {
        const priorities = { a: effectivePriority(110, weight, a === 1), b: effectivePriority(100, weight, b === 1) };
        for (const [holder, other] of [
          ['a', 'b'],
          ['b', 'a'],
        ] as const) {
          const [own, rival] = [priorities[holder], priorities[other]];
          const isTaken = rival !== undefined && (own === undefined || (mode === '' && rival > own));
          const expected = isTaken ? other : own === undefined ? undefined : holder;
          expect(place([`a ok=${a}`, `b ok=${b}`], holder), `a=${a} b=${b} on ${holder}`).toBe(expected);
        }
      }
    },
  );
});

test.for(['0', '20', '-20'])('a node whose check of weight %s has no result yet does not preempt', (weight) => {
  const place = cluster({ a: withScript('priority 110', weight), b: withScript('priority 100', weight) });
  expect(place(['b ok=1'], 'b')).toBe('b');
});

test('a check applies only to the nodes that track it', () => {
  const place = cluster({ a: withScript('priority 110', '0'), b: instance('priority 100') });
  expect([place(['a ok=1']), place(['a ok=0'], 'a')]).toEqual(['a', 'b']);
});

test('nopreempt on the preferred node is enough, unless its state is MASTER', () => {
  const b = instance('priority 100');
  expect(cluster({ a: instance('priority 110\nnopreempt'), b })([], 'b')).toBe('b');
  expect(cluster({ a: instance('priority 110\nnopreempt\nstate MASTER'), b })([], 'b')).toBe('a');
});

test('state MASTER without a priority is the address owner, which ignores weights', () => {
  const place = cluster({ a: withScript('state MASTER', '-200'), b: withScript('priority 200', '-200') });
  expect(place(['a ok=0', 'b ok=1'], 'b')).toBe('a');
});

test('preempt_delay postpones preemption, but not the takeover from a failed node', () => {
  const place = cluster({ a: instance('priority 110\npreempt_delay 30'), b: instance('priority 100') });
  expect(place(['a link-eth0-for-30s=0'], 'b')).toBe('b');
  expect(place(['a link-eth0-for-30s=1'], 'b')).toBe('a');
  expect(place(['a link-eth0-for-30s=0'], undefined, ['a', 'b!'])).toBe('a');
});

test('preempt_delay never lets the lower priority take the address, at a cold start or from its holder', () => {
  const place = cluster({ a: instance('priority 110\npreempt_delay 30'), b: instance('priority 100') });
  expect([place(['a link-eth0-for-30s=0'], 'a'), place(['a link-eth0-for-30s=0'])]).toEqual(['a', 'a']);
  const both = cluster({
    a: withScript('priority 110\npreempt_delay 30', '-20'),
    b: withScript('priority 100\npreempt_delay 30', '-20'),
  });
  const settled = ['a link-eth0-for-30s=0', 'b link-eth0-for-30s=1', 'b ok=1'];
  expect([both([...settled, 'a ok=1'], 'a'), both([...settled, 'a ok=0'], 'a')]).toEqual(['a', 'b']);
});

test('vrrp_startup_delay keeps the address off a node that has just started, even if it is alone', () => {
  const file = `global_defs {\nvrrp_startup_delay 5.5\n}\n${instance()}`;
  expect(imported({ a: file }).configuration).toMatch(/up-delay=(?:5500ms|5\.5s)/u);
  const place = cluster({ a: file, b: file });
  const alone = (...attributes: string[]): string | undefined => place(attributes, undefined, ['a', 'b!']);
  expect([alone(), alone('a startup-delay=0'), alone('a startup-delay=1')]).toEqual([undefined, undefined, 'a']);
});

test('a node without a file never gets the address', () => {
  expect(cluster({ a: instance(), b: instance() })([], undefined, ['a!', 'b!', 'c'])).toBeUndefined();
});

test('with one file, the assumed partner takes over and is subject to the same check', () => {
  const place = cluster({ a: withScript('state MASTER\npriority 100', '-20') });
  expect([
    place(['a ok=1', 'b ok=1'], 'b'),
    place(['a ok=0', 'b ok=1'], 'a'),
    place(['a ok=0', 'b ok=0'], 'b'),
  ]).toEqual(['a', 'b', 'a']);
});

test('a director that is put in standby keeps its IPVS rules until the address has left', () => {
  const file = `${instance()}virtual_server 10.0.0.7 80 {\nreal_server 10.1.0.1 80 {\n}\n}`;
  const { isBefore } = decided({
    ...sectionsOf({ a: file, b: file }),
    nodes: ['a?', 'b'],
    running: ['web@a', 'ipvs@a', 'ipvs@b'],
  });
  expect(isBefore('stop web a', 'stop ipvs:0 a')).toBe(true);
});
