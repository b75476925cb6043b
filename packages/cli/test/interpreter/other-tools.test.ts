import { describe, expect, test } from 'vitest';
import { readText } from '@systole/language/text/words';
import { readOnlyEquivalent, translateOtherTool } from '../../src/interpreter/other-tools.ts';
import { translatePcs } from '../../src/interpreter/pcs/translate.ts';
import { topOf } from '../../src/interpreter/command-tree.ts';
import { find } from '../../src/interpreter/find.ts';
import { root } from '../../src/tree/root.ts';
import { configured } from '../support.ts';

const wordsOf = (line: string): readonly string[] =>
  readText(line).statements.flatMap((statement) => statement.words.map((word) => word.text));

const base = configured(
  'node n1\nprimitive web Dummy\nprimitive db Dummy op monitor interval=5s\nprimitive ip Dummy\nprimitive fs Dummy\ngroup storage fs',
);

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
      'configure primitive power stonith:fence_ipmilan params ip=10.0.1.1 password="a b"',
    ],
    ['pcs constraint location web prefers n1=50', 'configure location web-prefers-n1 web 50: n1'],
    ['pcs constraint location web avoids n1', 'configure location web-avoids-n1 web -INFINITY: n1'],
    ['pcs constraint colocation add web with db', 'configure colocation web-with-db INFINITY: web db'],
    ['pcs constraint order promote db then start web', 'configure order db-then-web Mandatory: db:promote web:start'],
    ['pcs property set no-quorum-policy=stop', 'configure property no-quorum-policy=stop'],
    ['sudo pcs resource defaults update resource-stickiness=9', 'configure rsc_defaults resource-stickiness=9'],
    [
      'pcs -f cfg resource create x Dummy clone interleave=false',
      'configure primitive x Dummy',
      'configure clone x-clone x meta interleave=false',
    ],
    [
      'pcs resource create x Stateful op monitor interval=9s role=Promoted promotable xs meta notify=true --wait',
      'configure primitive x Stateful op monitor interval=9s role=Promoted',
      'configure clone xs x meta promotable=true notify=true',
    ],
    [
      'pcs resource create x Dummy --group g --disabled',
      'configure primitive x Dummy meta target-role=Stopped',
      'configure group g x  # if g exists: configure modgroup g add x',
    ],
    [
      'pcs resource group add storage web ip --after fs',
      'configure modgroup storage add ip after fs',
      'configure modgroup storage add web after fs',
    ],
    ['pcs resource clone storage', 'configure clone storage-clone storage'],
    ['pcs resource promotable db promoted-max=1', 'configure clone db-clone db meta promotable=true promoted-max=1'],
    ['pcs resource ungroup storage', 'configure delete storage'],
    ['pcs resource update db op monitor timeout=9s', 'configure set db.monitor.timeout 9s'],
    [
      'pcs resource op add web monitor interval=7s timeout=9s role=Master on-fail=block',
      'configure monitor web:Promoted 7s:9s',
      'configure set web.monitor.7s.on-fail block',
    ],
    ['pcs resource op defaults timeout=4m', 'configure op_defaults timeout=4m'],
    [
      'pcs constraint location web avoids n1=-5 n2',
      'configure location web-avoids-n1 web 5: n1',
      'configure location web-avoids-n2 web -INFINITY: n2',
    ],
    [
      'pcs constraint location add home regexp%^w n1 50 resource-discovery=never',
      'configure location home "/^w/" resource-discovery=never 50: n1',
    ],
    [
      'pcs constraint location web rule score=-INFINITY pingd lt integer 1 or not_defined pingd',
      'configure location web-rule web rule -INFINITY: pingd integer:lt 1 or not_defined pingd',
    ],
    [
      'pcs constraint location db rule role=master "#uname eq n1 and date-spec hours=9-16"',
      'configure location db-rule db rule $role=Promoted INFINITY: #uname eq n1 and date spec hours=9-16',
    ],
    [
      'pcs constraint location web rule date in_range 2026-01-01 to 2026-02-01',
      'configure location web-rule web rule INFINITY: date in start=2026-01-01 end=2026-02-01',
    ],
    [
      'pcs constraint colocation add web with master db -5000 id=apart',
      'configure colocation apart -5000: web db:Promoted',
    ],
    [
      'pcs constraint colocation add web with db INFINITY with-rsc-role=Master',
      'configure colocation web-with-db INFINITY: web db:Promoted',
    ],
    [
      'pcs constraint order stop web then db kind=Optional symmetrical=false',
      'configure order web-then-db Optional: web:stop db symmetrical=false',
    ],
    ['pcs constraint order set fs db web', 'configure order fs-order-set Mandatory: fs db web'],
    [
      'pcs constraint order set fs ip sequential=false require-all=false set db action=promote setoptions kind=Optional',
      'configure order fs-order-set Optional: ( fs ip require-all=false ) ( db:promote sequential=true )',
    ],
    [
      'pcs constraint colocation set db web setoptions score=100',
      'configure colocation db-colocation-set 100: ( db web sequential=true )',
    ],
    [
      'pcs constraint ticket add berlin Promoted db loss-policy=demote',
      'configure rsc_ticket db-needs-berlin berlin: db:Promoted loss-policy=demote',
    ],
  ])('is translated to valid systole commands: %s', (line, ...commands) => {
    expect(translatePcs(wordsOf(line).slice(wordsOf(line).indexOf('pcs') + 1))).toEqual(commands);
    expect(() => configured(commands.join('\n'), base)).not.toThrow();
  });

  test('keeps the direction of a colocation set with two members', () => {
    const [command = ''] = translatePcs(wordsOf('constraint colocation set db web')) ?? [];
    expect(configured(command, base).constraints).toMatchObject([{ sets: [{ members: ['db', 'web'] }] }]);
  });

  test('lists several commands one per line', () => {
    expect(translateOtherTool(wordsOf('pcs resource update web fake="a b" state= meta priority=5'))?.hint).toBe(
      [
        '  equivalent commands:',
        '    resource param web set fake "a b"',
        '    resource param web delete state',
        '    resource meta web set priority 5',
      ].join('\n'),
    );
  });

  test.each([
    ['pcs resource disable web', ['resource'], 'stop'],
    ['pcs node unstandby n1', ['node'], 'online'],
    ['pcs stonith fence n1', ['node'], 'fence'],
    ['pcs status --full', [], 'status'],
    ['pcs resource meta web priority=5', ['resource'], 'meta'],
    ['pcs resource cleanup web node=n1', ['resource'], 'cleanup'],
    ['pcs resource describe IPaddr2', ['ra'], 'info'],
    ['pcs resource defaults', ['configure'], 'show'],
    ['pcs node attribute n1 site=a', ['node'], 'attribute'],
    ['pcs cluster cib-push cfg --config', ['configure'], 'commit'],
  ])('names the command: %s', (line, path, word) => {
    const command = translateOtherTool(wordsOf(line))?.hint.replace('  equivalent command: ', '') ?? '';
    expect(find(topOf(root), command.split(' '))).toMatchObject({ path, entry: { word } });
  });

  test.each([
    'pcs resource create x Dummy bundle b',
    'pcs resource move db --promoted',
    'pcs constraint order a then b require-all=false',
    'pcs constraint location web rule defined a and defined b or defined c',
    'pcs node standby --all',
    'pcs cluster auth n1 n2',
  ])('is not guessed at if there is no equivalent: %s', (line) => {
    expect(translateOtherTool(wordsOf(line))?.hint).toBe('  run help to list the available commands');
  });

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
