import type { KeepalivedFacts, RehearsedResource } from '@systole/api';
import { type Cib, clusterOption, type Configuration, importCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { differencesOn, losses } from '../src/keepalived-differences.ts';
import {
  adoptedRoles,
  coverageProblems,
  hasHolds,
  resourcesOn,
  withFencingKept,
  withHolds,
} from '../src/keepalived.ts';

const primitive = (id: string, type: string, parameters: Readonly<Record<string, string>>): string => {
  const pairs = Object.entries(parameters).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<primitive id="${id}" class="ocf" provider="systole" type="${type}"><instance_attributes id="${id}-p">${pairs.join('')}</instance_attributes></primitive>`;
};

function cibOf(resources: string): Cib {
  const read = importCib(
    `<cib epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config/><nodes><node id="1" uname="n1"/></nodes><resources>${resources}</resources><constraints/></configuration><status/></cib>`,
  );
  if (!read.ok) throw new Error(JSON.stringify(read.error));
  return read.value.cib;
}

const cib = cibOf(
  primitive('web', 'vip', { ip: '10.0.0.100', nic: 'eth0', additional_ips: '10.0.1.1/24@eth1:a FD00:0::1/64' }) +
    primitive('roles', 'notify', { name: 'web' }),
);

const running = (state: string, ip: string, nic: string): KeepalivedFacts => ({
  running: { isUnit: true, instances: [{ type: 'INSTANCE', name: 'web', state, addresses: [{ ip, nic }] }] },
});

describe('a takeover from keepalived', () => {
  test.for([
    ['MASTER', '10.0.0.100', 'eth0', /^$/u],
    ['MASTER', '10.0.1.1', 'eth1', /^$/u],
    ['MASTER', 'fd00::1', 'eth0', /^$/u],
    ['MASTER', '10.0.0.10', 'eth0', /is not in the configuration/u],
    ['MASTER', '10.0.0.100', 'vrrp.51', /is on vrrp.51, but the configuration has it on eth0/u],
    ['BACKUP', '10.0.0.100', 'eth0', /has no master in this cluster/u],
  ] as const)('checks the coverage of a %s with %s on %s', ([state, ip, nic, expected]) => {
    expect(coverageProblems(cib, new Map([['n1', running(state, ip, nic)]]), 0).join()).toMatch(expected);
  });

  test('holds can be set repeatedly, and leave no trace', () => {
    const held = withHolds(cib.configuration, ['web']);
    expect([hasHolds(cib.configuration), hasHolds(held)]).toEqual([false, true]);
    expect(withHolds(held, ['web'])).toEqual(held);
    expect(withHolds(held, [])).toEqual(cib.configuration);
  });

  test('a notify resource adopts the state of its instance, not that of a sync group of the same name', () => {
    const instances = [
      { type: 'GROUP', name: 'web', state: 'BACKUP', addresses: [] },
      { type: 'INSTANCE', name: 'web', state: 'MASTER', addresses: [] },
    ] as const;
    expect(adoptedRoles(resourcesOn(cib, 'n1', 0), instances)).toEqual({ 'adopt-roles': 'MASTER' });
  });
});

describe('the rehearsal', () => {
  const service = '-A -t 10.0.0.100:80 -s rr';
  const server = (host: number, weight = 1): string => `-a -t 10.0.0.100:80 -r 10.0.0.${host}:80 -g -w ${weight}`;
  const facts = (
    table: readonly string[],
    rehearsed: readonly RehearsedResource[],
    hasVirtualServers = true,
  ): KeepalivedFacts => ({
    running: {
      instances: [],
      isUnit: true,
      hasVirtualServers,
      checks: [
        { name: '1 ok', isPassing: true },
        { name: 'bad', isPassing: false },
      ],
    },
    kernel: { addresses: [], routes: [], rules: [], table },
    rehearsed,
  });
  const texts = (...args: Parameters<typeof facts>): readonly string[] =>
    differencesOn('n1', [], facts(...args)).map(({ text }) => text);

  test('names each difference in the IPVS table, and its cause', () => {
    const failures = [{ server: '-t 10.0.0.100:80 -r 10.0.0.22:80', reason: 'status 400' }];
    const refused = ['ipvsadm refused "-A -f 7 -s roundrobin": Scheduler not found'];
    const table = [service, server(21, 5), server(23)];
    expect(
      texts(
        [service, server(21), server(22), '-A -f 7 -s wlc', '-a -f 7 -r 10.0.0.21:0 -g -w 1'],
        [{ id: 'ipvs', table, failures, refused }],
      ),
    ).toEqual([
      'n1: the real server 10.0.0.21:80 of -t 10.0.0.100:80 has "-g -w 1", but Systole would set "-g -w 5"',
      "n1: keepalived uses the real server 10.0.0.22:80 of -t 10.0.0.100:80, but Systole's check fails: status 400",
      `n1: keepalived has added the IPVS service -f 7, but ${refused[0]}`,
      'n1: Systole would add the real server 10.0.0.23:80 of -t 10.0.0.100:80, but keepalived has not',
    ]);
  });

  test("ignores another program's services if keepalived has none", () => {
    expect([texts([service], [], false), texts([service], [])].map(({ length }) => length)).toEqual([0, 1]);
  });

  test('compares verdicts, and expects a check that keepalived does not run to pass', () => {
    const checks = (ok: boolean): readonly RehearsedResource[] =>
      ['check-1-ok', 'bad', 'missing'].map((id) => ({ id, verdict: { ok, reason: 'exit code 1' } }));
    expect([...texts([], checks(true)), ...texts([], checks(false))]).toEqual([
      'n1: the check bad fails for keepalived, but passes for Systole',
      'n1: the check check-1-ok passes for keepalived, but fails without it: exit code 1',
      'n1: the check missing is not run by keepalived, but fails without it: exit code 1',
    ]);
  });

  test('a real server is lost if it had traffic before, and is removed or has weight 0', () => {
    const table = [service, server(21), server(22), server(23), server(24, 0)];
    const before = new Map([['n1', facts(table, [{ id: 'ipvs', table }])]]);
    const after = new Map([['n1', facts([service, server(21, 2), server(22, 0)], [])]]);
    expect(losses(before, after).map(({ subject }) => subject.slice(-5))).toEqual(['22:80', '23:80']);
  });
});

test.each([
  ['a fence device', '<primitive id="power" class="stonith" type="fence_ipmilan"/>', '0', true],
  ['a watchdog', '', '10s', true],
  ['no means of fencing', '', '0', false],
])('a takeover keeps fencing enabled only if it works: %s', (_, resources, watchdog, isKept) => {
  const configured = (isEnabled: boolean): Configuration => {
    const pairs = [
      { name: 'fencing-watchdog-timeout', value: watchdog },
      { name: 'fencing-enabled', value: String(isEnabled) },
    ];
    return { ...cibOf(resources).configuration, options: [{ id: 'options', pairs }] };
  };
  expect(clusterOption(withFencingKept(configured(true), configured(false)), 'fencing-enabled')).toBe(isKept);
  expect(clusterOption(withFencingKept(configured(false), configured(false)), 'fencing-enabled')).toBe(false);
});
