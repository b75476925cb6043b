import { describe, expect, test } from 'vitest';
import { readText } from '@systole/language/words';
import { readOnlyEquivalent, translateOtherTool } from '../../src/interpreter/other-tools.ts';
import { topOf } from '../../src/interpreter/command-tree.ts';
import { find } from '../../src/interpreter/find.ts';
import { root } from '../../src/tree/root.ts';
import { configured } from '../support.ts';

const wordsOf = (line: string): readonly string[] =>
  readText(line).statements.flatMap((statement) => statement.words.map((word) => word.text));

const base = configured('node n1\nprimitive web Dummy\nprimitive db Dummy');

describe('a command line for another tool', () => {
  test.each([
    [
      'pcs resource create vip ocf:heartbeat:IPaddr2 ip=10.0.0.9 cidr_netmask=24 op monitor interval=30s',
      'configure primitive vip ocf:heartbeat:IPaddr2 params ip=10.0.0.9 cidr_netmask=24 op monitor interval=30s',
    ],
    [
      'pcs resource create x Dummy op monitor interval=9s start timeout=60s meta priority=5',
      'configure primitive x Dummy op monitor interval=9s op start timeout=60s meta priority=5',
    ],
    [
      'pcs stonith create power fence_ipmilan ip=10.0.1.1 password="a b"',
      'configure primitive power stonith:fence_ipmilan params ip=10.0.1.1 "password=a b"',
    ],
    ['pcs constraint location web prefers n1=50', 'configure location web-prefers-n1 web 50: n1'],
    ['pcs constraint location web avoids n1', 'configure location web-avoids-n1 web -INFINITY: n1'],
    ['pcs constraint colocation add web with db', 'configure colocation web-with-db INFINITY: web db'],
    ['pcs constraint order promote db then start web', 'configure order db-then-web Mandatory: db:promote web:start'],
    ['pcs property set no-quorum-policy=stop', 'configure property no-quorum-policy=stop'],
    ['sudo pcs resource defaults update resource-stickiness=9', 'configure rsc_defaults resource-stickiness=9'],
  ])('is translated to a valid systole command: %s', (line, command) => {
    expect(translateOtherTool(wordsOf(line))?.hint).toBe(`  equivalent command: ${command}`);
    expect(() => configured(command, base)).not.toThrow();
  });

  test.each([
    ['pcs resource disable web', ['resource'], 'stop'],
    ['pcs node unstandby n1', ['node'], 'online'],
    ['pcs stonith fence n1', ['node'], 'fence'],
    ['pcs status', [], 'status'],
  ])('names the command: %s', (line, path, word) => {
    const command = translateOtherTool(wordsOf(line))?.hint.replace('  equivalent command: ', '') ?? '';
    expect(find(topOf(root), command.split(' '))).toMatchObject({ path, entry: { word } });
  });

  test.each(['pcs resource create x Dummy clone', 'pcs node standby --all', 'pcs cluster auth n1 n2'])(
    'is not guessed at if no single command is equivalent: %s',
    (line) => {
      expect(translateOtherTool(wordsOf(line))?.hint).toBe('  run help to list the available commands');
    },
  );

  test('is treated as our command if it is read-only', () => {
    expect(readOnlyEquivalent(wordsOf('sudo crm_mon -r'))).toBe('status');
    expect(readOnlyEquivalent(wordsOf('status'))).toBeUndefined();
  });

  test('is rejected during command lookup', () => {
    expect(() => find(topOf(root), ['pcs', 'status'])).toThrow(
      'pcs commands are not supported in this shell; nothing was done',
    );
  });
});
