import { describe, expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { lint } from '../../src/lint/lint.ts';

const now = Date.parse('2026-06-01T12:00:00Z');

describe('verify', () => {
  const fenced =
    'primitive f stonith:fence_x op monitor interval=60s\nproperty fencing-enabled=true\nnode n1\nnode n2\nnode n3\nprimitive a Dummy op monitor interval=10s\nprimitive b Dummy op monitor interval=10s\n';
  const found = (script: string): readonly string[] => lint(configured(fenced + script), now).map(({ text }) => text);

  test('finds nothing in a good configuration', () => {
    expect(found('group g a b\nlocation l g 50: n1')).toEqual([]);
  });

  test('sees no cycle in an order for starts and its mirror image for stops', () => {
    const orders =
      'order up Mandatory: a:start b:start symmetrical=false\norder down Mandatory: b:stop a:stop symmetrical=false';
    expect(found(orders)).toEqual([]);
  });

  test("counts the nodes' watchdogs as a fence device", () => {
    const missing = (options: string): boolean =>
      lint(configured(`node n1\nproperty fencing-enabled=true ${options}`), now).some(({ text }) =>
        text.includes('no fence device'),
      );
    expect([missing(''), missing('fencing-watchdog-timeout=0s')]).toEqual([true, true]);
    expect([missing('fencing-watchdog-timeout=15s'), missing('stonith-watchdog-timeout=-1')]).toEqual([false, false]);
  });

  test.each([
    ['no fencing', 'property fencing-enabled=false', 'fencing is disabled'],
    ['a misspelled option', 'property stonith-enbled=true', 'stonith-enbled is unknown'],
    ['an unknown option', 'property no-quorum-policy=frieze', 'no-quorum-policy=frieze is not'],
    [
      'a misspelled meta attribute',
      'primitive x Dummy meta target-roll=Started op monitor interval=10s',
      'x: target-roll is unknown',
    ],
    ['an invalid alert timeout', 'alert mon /bin/a meta timeout=soon', 'alert mon: timeout=soon is not'],
    [
      'a misspelled meta attribute of a recipient',
      'alert mon /bin/a to { me meta enabeld=no }',
      'alert mon: enabeld is unknown',
    ],
    ['a plugin that is not here', 'primitive s stonith:meatware', 'meatware is a cluster-glue plugin'],
    [
      'a ticket that is taken over before its services have stopped',
      'property ticket-auto=T ticket-acquire-after=30s\nrsc_ticket r T: g\ngroup g a b',
      'another site starts the resources of ticket T 30s after this site loses it, but g may take 40s to stop',
    ],
    [
      'a ticket that cannot move',
      'property ticket-auto=T\nrsc_ticket r T: a loss-policy=freeze',
      'ticket-auto cannot move T',
    ],
    ['an unused ticket', 'property ticket-auto=U', 'ticket-auto includes U, but no constraint uses'],
    [
      'a resource that cannot run anywhere',
      'location l1 a -inf: n1\nlocation l2 a -inf: n2\nlocation l3 a -inf: n3',
      'a is banned from every node',
    ],
    [
      'colocations that contradict each other',
      'colocation c1 inf: a b\ncolocation c2 -inf: b a',
      'one of them can never run',
    ],
    [
      'order against colocation',
      'colocation c1 inf: a b\norder o1 a b',
      'o1 starts a before b, but c1 makes the placement of a depend on b',
    ],
    [
      'an ordering cycle',
      'order o1 Mandatory: a b\norder o2 Mandatory: b a',
      'order constraints form a cycle: a → b → a',
    ],
    [
      'a cycle that only the inverse of an order closes',
      'order o1 Mandatory: a b\norder o2 Mandatory: a:stop b:stop symmetrical=false',
      'order constraints form a cycle',
    ],
    [
      'an order whose second action defaults to a promotion',
      'primitive d Stateful\nclone ds d meta promotable=true\norder o Mandatory: ds:promote a',
      'o refers to a:promote, but a is not promotable',
    ],
    ['a role of a plain resource', 'colocation c inf: a b:Promoted', 'c refers to b:Promoted, but b is not promotable'],
    ['uname without its sign', 'location l a rule 5: uname eq n1', 'l tests the attribute uname, which no node has'],
    ['a rule that has expired', 'location l a rule 5: #uname eq n1 and date lt 2026-01-01', 'l has expired'],
    ['a node that does not exist', 'location l a 5: n9', 'l refers to the node "n9"'],
    ['what move left behind', 'location cli-prefer-a a inf: n1', 'cli-prefer-a is left over'],
    [
      'ignored stop failures',
      'primitive x Dummy op monitor interval=1s op stop on-fail=ignore',
      'it may end up running on two nodes',
    ],
    [
      'monitors of two roles with one interval',
      'primitive x Stateful op monitor interval=5s role=Promoted op monitor interval=5s role=Unpromoted\nclone c x meta promotable=true',
      'need different intervals',
    ],
    ['a removed option', 'property default-resource-stickiness=100', 'no longer has any effect'],
    ['a parameter that is set twice', 'primitive x Dummy params a=1 a=2 op monitor interval=1s', 'a is set twice'],
    ['invalid days', 'location l a rule 5: #uname eq n1 and date spec weekdays=0-6', 'part of it can never match'],
    ['a score with an en dash', 'location l a rule –inf: not_defined pingd', 'begins with a typographic dash'],
    ['quorum that is ignored', 'property no-quorum-policy=ignore', 'both sides keep running'],
  ])('finds %s', (_, script, text) => {
    expect(found(script).filter((each) => each.includes(text))).toHaveLength(1);
  });
});
