/** What `verify`, a commit and `service list` report about recovery classes. */
import type { Configuration } from '@systole/cib';
import { describeFailover } from '@systole/services/state/failover';
import { describe, expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { lint, newFindings } from '../../src/lint/lint.ts';

const monitor = 'op monitor interval=10s';
const base = configured(`
node n1
node n2
node n3
property fencing-watchdog-timeout=32s fencing-grace=15s
primitive db ocf:heartbeat:Dummy ${monitor} meta allow-duplicates=false
primitive app ocf:heartbeat:Dummy ${monitor}
clone web app meta hot-standby=true allow-duplicates=true
primitive ip ocf:systole:vip params ip=10.0.0.100 ${monitor} meta allow-duplicates=true
colocation ip-with-web inf: ip web
`);

const added = (after: Configuration): readonly string[] =>
  newFindings(base, after, 0).map(({ level, text }) => `${level}: ${text}`);

describe('a change that slows a failover', () => {
  test.for([
    [
      'colocation c inf: web db',
      'the failover of web, ip waits for quorum and fencing, because the colocation c ties web to db, which does not allow duplicates',
    ],
    ['order o Mandatory: ip db', 'because the order o ties ip to db'],
    ['rsc_defaults requires=quorum', 'has the meta attribute requires'],
    [
      'order o Mandatory: db web',
      'web cannot start while db is down, and stops on every node whenever db stops or moves',
    ],
  ] as const)('names its cause at the commit and in verify: %s', ([change, text]) => {
    const after = configured(change, base);
    expect(added(after)[0]).toContain(text);
    expect(lint(after, 0)).toContainEqual(
      expect.objectContaining({ level: 'warning', text: expect.stringContaining(text) }),
    );
  });

  test('is reported at the commit if it ends allow-duplicates', () => {
    const resources = base.resources.map((one) => (one.id === 'ip' ? { ...one, meta: [] } : one));
    expect(added({ ...base, resources })).toContain(
      'warning: the failover of ip waits for quorum and fencing, because ip does not allow duplicates',
    );
  });

  test.for([
    'order o Optional: db web',
    'colocation c -10: ip db',
    'order web-after-db Mandatory: db web symmetrical=false',
  ])('is not reported for %s', (change) => {
    expect(added(configured(change, base))).toEqual([]);
  });
});

test.for([
  [
    '',
    ['db'],
    {
      recoveryClass: 'exclusive',
      waitsFor: 'quorum and fencing',
      needsFencing: true,
      reason: 'db does not allow duplicates',
    },
  ],
  ['', ['web', 'ip'], { recoveryClass: 'stateless', reason: 'stateless' }],
  [
    'order o db web',
    ['web', 'ip'],
    { recoveryClass: 'stateless', reason: 'stateless; the order o starts it after db' },
  ],
  [
    'rsc_ticket t site: web',
    ['ip'],
    {
      recoveryClass: 'dependent',
      waitsFor: 'quorum and fencing',
      needsFencing: true,
      reason: 'the constraint t makes web depend on a ticket',
    },
  ],
] as const)('with %j, the failover of %j is described', ([change, ids, expected]) => {
  expect(describeFailover(configured(change, base), ids)).toEqual(expected);
});

describe('allow-duplicates', () => {
  const objections = (script: string): readonly string[] =>
    lint(configured(script, base), 0)
      .filter(({ text }) => text.includes('runs twice'))
      .map(({ level, text }) => `${level}: ${text.split(', so')[0]}`);
  const defaults = 'rsc_defaults allow-duplicates=true';
  const mount = (fstype: string): string => `primitive x Filesystem params device=/dev/a directory=/a fstype=${fstype}`;

  test.for([
    [`${mount('xfs')} meta allow-duplicates=true`, 'error: x stores data but has allow-duplicates=true'],
    [
      'primitive x systemd:postgresql@15-main meta allow-duplicates=true',
      'error: x stores data but has allow-duplicates=true',
    ],
  ] as const)('is objected to in %j', ([script, expected]) => {
    expect(objections(script)).toEqual([expected]);
  });

  test.for([
    `${mount('nfs4')}\nclone c x meta allow-duplicates=true`,
    'primitive x systemd:redis-server\nclone c x meta allow-duplicates=true',
    'primitive x systemd:shop meta allow-duplicates=true',
    `${mount('xfs')}\ngroup g x meta allow-duplicates=true`,
    `primitive x systemd:postgresql@15-main\n${defaults}`,
    `primitive x ocf:systole:redis\nclone c x meta promotable=true\n${defaults}`,
    `primitive x ocf:systole:vip params ip=10.0.0.101\nprimitive f stonith:fence_test\n${defaults}`,
    `${mount('xfs')}\ngroup g x meta allow-duplicates=false\n${defaults}`,
  ])('is accepted in %j', (script) => {
    expect(objections(script)).toEqual([]);
  });
});
