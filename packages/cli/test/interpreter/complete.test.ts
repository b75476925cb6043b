import { describe, expect, test } from 'vitest';
import { topOf } from '../../src/interpreter/command-tree.ts';
import { complete } from '../../src/interpreter/complete.ts';
import type { CompletionNames } from '../../src/interpreter/completion-names.ts';
import { fromConfiguration } from '@systole/language/model/items';
import { root } from '../../src/tree/root.ts';
import { configured } from '../support.ts';

describe('completion', () => {
  const items = fromConfiguration(configured('node n1\nnode n2\nprimitive web Dummy\nprimitive db Dummy\ngroup g web'));
  const names: CompletionNames = {
    items: () => Promise.resolve(items),
    shadows: () => Promise.resolve(['test']),
    configurations: () => Promise.resolve(['1', '12']),
    agents: () => Promise.resolve(['ocf:heartbeat:IPaddr2', 'ocf:systole:vip']),
    parameters: (agent) => Promise.resolve(agent === 'ocf:systole:vip' ? ['ip', 'nic'] : ['fake']),
  };

  test.each([
    [['no'], ['node']],
    [
      ['resource', 'move', ''],
      ['db', 'g', 'web'],
    ],
    [
      ['resource', 'move', 'g', 'n'],
      ['n1', 'n2'],
    ],
    [
      ['node', 'fence', 'n1', ''],
      ['off', 'on', 'reboot'],
    ],
    [['configure', 'primitive', 'x', 'ocf:s'], ['ocf:systole:vip']],
    [['configure', 'primitive', 'x', 'ocf:systole:vip', 'params', 'n'], ['nic=']],
    [
      ['configure', 'location', 'l', 'g', '100:', ''],
      ['n1', 'n2'],
    ],
    [['configure', 'modgroup', 'g', 'a'], ['add']],
    [
      ['configure', 'colocation', 'c', 'inf:', 'we'],
      ['web', 'web:Promoted'],
    ],
    [
      ['configure', 'location', 'l', 'g', '-inf:', ''],
      ['n1', 'n2'],
    ],
    [
      ['configure', 'location', 'l', 'g', 'rule', '-inf:', 'date', ''],
      ['gt', 'in', 'lt', 'spec'],
    ],
    [['configure', 'order', 'o', '(', 'web', 'db', 'seq'], ['sequential=']],
    [['configure', 'rsc_ticket', 't', 'site:', 'db', 'loss-policy=d'], ['loss-policy=demote']],
    [['configure', 'primitive', 'x', 'Dummy', 'op', 'mo'], ['monitor']],
    [['configure', 'bundle', 'b', 'podman', 'im'], ['image=']],
    [['configure', 'alert', 'a', '/bin/true', 'select', 'f'], ['fencing']],
    [['configure', 'modgroup', 'g', 'remove', 'web', ''], []],
    [['configure', 'clone', 'c', 'web', 'description="two', 'words"', 'me'], ['meta']],
    [['cib', 'use', ''], ['test']],
    [['configure', 'property', 'no-q'], ['no-quorum-policy=']],
    [
      ['configure', 'property', 'no-quorum-policy=f'],
      ['no-quorum-policy=fence', 'no-quorum-policy=freeze'],
    ],
    [
      ['configure', 'clone', 'c', 'web', 'meta', 'interleave='],
      ['interleave=false', 'interleave=true'],
    ],
    [['configure', 'primitive', 'x', 'Dummy', 'op', 'monitor', 'on-fail=b'], ['on-fail=block']],
    [['configure', 'ms', 'm', 'w'], ['web']],
    [
      ['history', 'restore', '1'],
      ['1', '12'],
    ],
    [['resource', 'param', 'web', 'set', 'f'], ['fake']],
    [['resource', 'meta', 'web', 'set', 'target'], ['target-role']],
    [['explain', 'n1'], ['n1']],
    [['--format', 'json', 'node', 'stat'], ['status-attr']],
    [['--form'], ['--format']],
    [['cluster', 'init', '--na'], ['--name']],
    [['compl'], ['completion']],
    [['nonsense', 'x'], []],
  ])('of %j offers %j', async (words, expected) => {
    expect(await complete(topOf(root), words, names)).toEqual(expected);
  });
});
