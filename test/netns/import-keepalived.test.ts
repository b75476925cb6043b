/** An imported keepalived configuration runs unchanged on a pair without a fence device. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Network } from '../lab/network.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const nodes = ['n1', 'n2'];

const keepalivedConf = (folder: string): string => `
@n1 $NIC=eth1
@n2 $NIC=ens9
vrrp_script proxy {
    script "/usr/bin/test ! -e '${folder}/broken \${_INSTANCE}'"
    interval 0.2
    weight -20
}
track_file drain {
    file ${folder}/drain-\${_INSTANCE}
    weight 0
}
vrrp_instance VI_1 {
    interface $NIC
    virtual_router_id 7
@n1 priority 110
@n2 priority 100
    virtual_ipaddress { 10.8.0.100/24 }
    track_script { proxy }
    track_file { drain }
    notify "/bin/sh ${folder}/record \${_INSTANCE}"
}`;

describe('systole import keepalived', skipIf(notHere), () => {
  test('the address follows weights, faults and links, and the notify script follows the address', async () => {
    let service: Network | undefined;
    await using cluster = await openCluster('property fencing-enabled=true fencing-grace=5min', {
      nodes,
      beforeDaemons: async (lab) => {
        service = new Network('eth1', lab.network);
        for (const [index, node] of nodes.entries()) await service.connect(lab.machine(node), `10.8.0.${index + 1}/24`);
        for (const change of ['eth1 down', 'eth1 name ens9', 'ens9 up']) {
          await lab.machine('n2').run('ip', 'link', 'set', ...change.split(' '));
        }
      },
    });
    const { lab } = cluster;
    const path = (name: string): string => join(lab.folder, name);
    await lab.file('record', `node=$1; shift; echo "$*" >${path('state-')}$node`);
    for (const node of nodes) await lab.file(`state-${node}`, '');
    const file = await lab.file('keepalived.conf', keepalivedConf(lab.folder));
    const result = await lab.trySystole('n1', ['import', 'keepalived', `n1=${file}`, `n2=${file}`]);
    expect(result.stderr).toContain('0 lost, 0 different');
    const imported = await lab.file('pair.crm', result.stdout);
    expect(await lab.systole('n1', 'verify', imported)).toContain('no problems found');
    await lab.systole('n1', '--wait', 'configure', 'load', 'update', imported);

    const states = async (): Promise<string> => {
      const each = nodes.map(async (node) => {
        const hasAddress = (await lab.machine(node).run('ip', '-o', 'address')).includes(' 10.8.0.100/24');
        return `${readFileSync(path(`state-${node}`), 'utf8').split(' ')[2]}${hasAddress ? '+address' : ''}`;
      });
      return (await Promise.all(each)).join(' ');
    };
    const reach = (expected: string): Promise<boolean> =>
      lab.until(expected, async () => (await states()) === expected);
    await reach('MASTER+address BACKUP');
    expect(readFileSync(path('state-n1'), 'utf8')).toBe('INSTANCE VI_1 MASTER 110\n');

    writeFileSync(path('broken n1'), '');
    await reach('BACKUP MASTER+address');
    writeFileSync(path('broken n2'), '');
    await reach('MASTER+address BACKUP');
    writeFileSync(path('drain-n1'), '1\n');
    await reach('FAULT MASTER+address');
    await service?.cut('n2');
    await reach('FAULT FAULT');
    rmSync(path('drain-n1'));
    await reach('MASTER+address FAULT');
    await service?.mend('n2');
    await reach('MASTER+address BACKUP');
    await lab.powerOff('n1');
    await lab.until('n2 takes over', () => readFileSync(path('state-n2'), 'utf8').includes('MASTER'));
    expect(await lab.machine('n2').run('ip', '-o', 'address')).toContain(' 10.8.0.100/24');
  });
});
