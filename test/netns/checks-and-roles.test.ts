/** `ocf:systole:check` and `ocf:systole:notify` together, in a pair without a fence device. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const nodes = ['n1', 'n2'];

const configuration = `
primitive address ocf:systole:vip params ip=10.77.0.100 cidr_netmask=24 op monitor interval=1h
primitive ready ocf:systole:check params run=FOLDER/ready every=200ms down=2 op monitor interval=10s
clone ready-clone ready
primitive settled ocf:systole:check params up-delay=1min op monitor interval=10s
clone settled-clone settled
primitive role ocf:systole:notify params any=FOLDER/notify name=VI_1 conditions=ready master="echo no route; exit 3" \\
  op monitor interval=1s role=Promoted op monitor interval=2s role=Unpromoted
clone role-clone role meta promotable=true
colocation role-with-address inf: role-clone:Promoted address
location prefer address 50: n1
location needs-ready address rule -inf: not_defined ready or ready eq 0
location prefers-settled address rule 5: settled eq 1
rsc_defaults allow-duplicates=true
property fencing-enabled=false maintenance-mode=true`;

describe('health checks and role programs', skipIf(notHere), () => {
  test('a failing check moves the address and clears by itself, and the programs follow every change', async () => {
    await using cluster = await openCluster(configuration, { nodes });
    const { lab } = cluster;
    const path = (name: string): string => join(lab.folder, name);
    const script = (name: string, text: string): void =>
      writeFileSync(path(name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    script('ready', `[ ! -e ${path('broken')}-$SYSTOLE_NODE_NAME ] || { echo first; echo backend refused; exit 7; }`);
    script('notify', `echo "$SYSTOLE_NODE_NAME $*" >>${path('calls')}`);
    writeFileSync(path('calls'), '');
    const calls = (): readonly string[] => readFileSync(path('calls'), 'utf8').split('\n').slice(0, -1);
    const states = (node: string): string =>
      calls()
        .flatMap((line) => (line.startsWith(node) ? [line.split(' ')[3]] : []))
        .join(' ');
    /** Waits for exactly these calls since the previous step. */
    const announced = async (n1: string, n2: string): Promise<void> => {
      await lab
        .until(`n1 runs ${n1} and n2 runs ${n2}`, () => states('n1') === n1 && states('n2') === n2)
        .catch((error: unknown) => {
          throw new Error(`the calls were: ${calls().join('; ')}`, { cause: error });
        });
    };
    const nextStep = async (): Promise<void> => {
      await lab.settled(nodes);
      writeFileSync(path('calls'), '');
    };
    const shows = (text: string): Promise<boolean> =>
      lab.until(`status shows ${text}`, async () => (await lab.systole('n2', 'status')).includes(text));

    // n1 already has the address and the role, as it would during a takeover.
    await lab.machine('n1').run('ip', 'address', 'add', '10.77.0.100/24', 'dev', 'eth0');
    await lab.systole('n1', 'node', 'status-attr', 'n1', 'set', 'adopt-role', 'MASTER');
    await lab.systole('n1', 'node', 'status-attr', 'n1', 'set', 'ready', '1');
    await lab.systole('n1', 'maintenance', 'off');
    await lab.until('n1 is promoted', async () =>
      (await cluster.status()).resources.some(({ role, nodes: on }) => role === 'Promoted' && on?.[0] === 'n1'),
    );
    await announced('', 'BACKUP');
    expect(calls()).toEqual(['n2 INSTANCE VI_1 BACKUP 100']);

    await nextStep();
    writeFileSync(path('broken-n1'), '');
    await announced('FAULT', 'MASTER');
    await cluster.runsOn('address', 'n2', 'n1');
    await shows('on n1, check ready failed: exit code 7');
    await shows('the program "master" failed on the change to MASTER with exit code 3 (see ');
    const explanation = await lab.systole('n2', 'explain', 'address');
    expect(explanation).not.toContain('backend refused');
    expect(explanation).toContain('check ready failed: exit code 7');
    expect(explanation).toContain('check settled is waiting for its up-delay of 60 s');

    await nextStep();
    rmSync(path('broken-n1'));
    await announced('BACKUP MASTER', 'BACKUP');

    const split = async (): Promise<void> => {
      await nextStep();
      await Promise.all([lab.network.block('n1', 'n2'), lab.network.block('n2', 'n1')]);
      await announced('', 'MASTER');
    };
    // If the heartbeats end a split brain, the node that keeps the address runs its program again.
    await split();
    await lab.network.unblockIp();
    await announced('MASTER', 'MASTER BACKUP');
    await lab.network.unblock();

    // If ARP returns at the same time, either node may yield the address before the partitions merge.
    await split();
    await lab.network.unblock();
    await lab.settled(nodes);
    await cluster.runsOn('address', 'n1', 'n2');
    await lab.until(
      'n1 is the master and n2 the backup',
      () => ['', 'MASTER', 'BACKUP MASTER'].includes(states('n1')) && states('n2') === 'MASTER BACKUP',
    );

    await nextStep();
    await lab.systole('n1', 'node', 'standby', 'n2');
    await announced('', 'STOP');
    expect(lab.log.filter(({ event }) => event === 'resource.failed')).toEqual([]);
  });
});
