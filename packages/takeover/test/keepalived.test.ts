import type { KeepalivedFacts } from '@systole/api';
import { type Cib, importCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { adoptedRoles, coverageProblems, hasHolds, resourcesOn, withHolds } from '../src/keepalived.ts';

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
