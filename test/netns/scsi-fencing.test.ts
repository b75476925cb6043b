import { digestOfPairs, md5 } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { ScsiLab } from '../lab/scsi-lab.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const reason =
  notHere ??
  needs('/usr/bin/linux.uml', '/usr/bin/socat', '/usr/sbin/iscsid', '/usr/bin/sg_persist', '/usr/sbin/fence_scsi')
    .unmet;

const configuration = `
primitive disks stonith:fence_scsi params devices=/dev/sda pcmk_host_list="n1 n2" meta provides=unfencing op monitor interval=60s timeout=60s
primitive data ocf:heartbeat:Filesystem params device=/dev/sda directory=/srv fstype=ext4 \\
    meta requires=unfencing op start timeout=120s op stop timeout=120s op monitor interval=20s timeout=60s
location disks-not-on-vote disks -inf: vote
location data-not-on-vote data -inf: vote
location data-prefers-n1 data 50: n1
rsc_defaults resource-stickiness=100
property fencing-enabled=true fencing-action=off fencing-timeout=120s
`;

/** `fence_scsi` forms a key from the hash of the cluster name and a node number. */
const keyOf = (number: number | string): string => md5('lab').slice(0, 4) + String(number).padStart(4, '0');

/** The order of the node list differs from the order of both the ids and the names. */
const nodelist = [
  { name: 'n2', id: 2 },
  { name: 'n1', id: 1 },
  { name: 'vote', id: 3 },
];

const corosyncConf = `nodelist {
${nodelist.map(({ name, id }) => `  node {\n    name: ${name}\n    nodeid: ${id}\n  }`).join('\n')}
}
`;

const deviceDigest = digestOfPairs(new Map(Object.entries({ devices: '/dev/sda', pcmk_host_list: 'n1 n2' })));

/** The status of a node that Pacemaker has unfenced with the device's current parameters. */
const unfencedNode = ({ name, id }: (typeof nodelist)[number]): string => `
  <node_state id="${id}" uname="${name}" in_ccm="true" crmd="online" join="member" expected="member">
    <transient_attributes id="${id}"><instance_attributes id="status-${id}">
      <nvpair id="status-${id}-unfenced" name="#node-unfenced" value="1700000000"/>
      <nvpair id="status-${id}-all" name="#digests-all" value="disks:fence_scsi:${deviceDigest},"/>
      <nvpair id="status-${id}-secure" name="#digests-secure" value="disks:fence_scsi:${deviceDigest},"/>
    </instance_attributes></transient_attributes>
  </node_state>`;

const pacemakerCib = `<cib admin_epoch="0" epoch="1" num_updates="0" validate-with="pacemaker-3.8" have-quorum="1">
<configuration>
  <crm_config><cluster_property_set id="options">
    <nvpair id="options-action" name="stonith-action" value="off"/>
    <nvpair id="options-timeout" name="stonith-timeout" value="120s"/>
  </cluster_property_set></crm_config>
  <nodes>${nodelist.map(({ name, id }) => `<node id="${id}" uname="${name}"/>`).join('')}</nodes>
  <resources>
    <primitive id="disks" class="stonith" type="fence_scsi">
      <instance_attributes id="disks-params">
        <nvpair id="disks-devices" name="devices" value="/dev/sda"/>
        <nvpair id="disks-hosts" name="pcmk_host_list" value="n1 n2"/>
      </instance_attributes>
      <meta_attributes id="disks-meta"><nvpair id="disks-provides" name="provides" value="unfencing"/></meta_attributes>
    </primitive>
  </resources>
  <constraints>
    <rsc_location id="disks-not-on-vote" rsc="disks" node="vote" score="-INFINITY"/>
    <rsc_location id="disks-prefer-n1" rsc="disks" node="n1" score="50"/>
  </constraints>
</configuration>
<status>${nodelist.map(unfencedNode).join('')}</status>
</cib>`;

const timeout = 8 * 60_000;

describe('fence_scsi', skipIf(reason), () => {
  test('revokes the key of a hung node, and registers it again after the node has rebooted', { timeout }, async () => {
    await using scsi = await ScsiLab.open();
    const { lab } = scsi;
    await lab.systole('vote', 'configure', 'load', 'update', await lab.file('cluster.crm', configuration));
    await scsi.runsOn('data', 'n1');
    expect([await scsi.canWrite('n1'), await scsi.canWrite('n2')]).toEqual([true, true]);
    // Existing clusters have these keys on their disks, so the node ids must never change.
    expect(await scsi.keys('n2')).toEqual([keyOf(52_368), keyOf(35604)].toSorted());

    await lab.signalDaemon('n1', 'STOP');
    await scsi.runsOn('data', 'n2');
    expect([await scsi.canWrite('n1'), await scsi.canWrite('n2')]).toEqual([false, true]);

    await lab.powerOff('n1');
    await lab.boot('n1');
    await scsi.settled();
    await until('n1 can write again', () => scsi.canWrite('n1'), 60_000, 1000);
    await lab.systole('vote', 'resource', 'move', 'data', 'n1');
    await scsi.runsOn('data', 'n1');
  });

  test('revokes the key that Pacemaker registered, after a takeover', { timeout }, async () => {
    await using scsi = await ScsiLab.open();
    const { lab } = scsi;
    await lab.machine('n2').run('fence_scsi', '--action=on', '--devices=/dev/sda', `--key=${keyOf(0)}`);
    const n1 = lab.machine('n1');
    await n1.run('fence_scsi', '--action=on', '--devices=/dev/sda', `--key=${keyOf(1)}`);
    await n1.tryRun(['sh', '-c', 'mkdir -p /etc/corosync && cat >/etc/corosync/corosync.conf'], {
      input: corosyncConf,
    });
    await n1.tryRun(['sh', '-c', 'cat >/run/cib.xml'], { input: pacemakerCib });
    await lab.systole('n1', '--force', 'cib', 'import', '--adopt', '/run/cib.xml');
    await lab.systole('vote', '--force', 'maintenance', 'off');
    await scsi.runsOn('disks', 'n1');
    expect(await scsi.keys('n2')).toEqual([keyOf(0), keyOf(1)]);
    expect(await lab.systole('vote', 'stonith', 'history')).not.toContain('n1');

    await lab.signalDaemon('n1', 'STOP');
    await scsi.runsOn('disks', 'n2');
    expect(await scsi.keys('n2')).toEqual([keyOf(0)]);
    expect([await scsi.canWrite('n1'), await scsi.canWrite('n2')]).toEqual([false, true]);

    await lab.powerOff('n1');
    await lab.boot('n1');
    await scsi.settled();
    await until('n1 can write again', () => scsi.canWrite('n1'), 60_000, 1000);
    expect(await scsi.keys('n2')).toEqual([keyOf(0), keyOf(1)]);
  });
});
