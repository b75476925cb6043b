/** A replicated volume on real kernels: silent corruption, the strict mode, encryption, and a disk that hangs. */
import { expect, test } from 'vitest';
import { VolumeTrio } from '../lab/volume-trio.ts';
import { serviceAddress } from '../service-faults/setup.ts';
import { createDataDisk, dataDisk, pausedDisk } from '../service-faults/setups/volume.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const file = '/var/lib/wiki/invoice';

test(
  'the link is encrypted, the good version of a block survives, a strict volume waits, and a hung disk fails over',
  { ...skipIf(notHere, needs('/usr/bin/linux.uml', 'debootstrap').unmet), timeout: 1_800_000 },
  async () => {
    await using trio = await VolumeTrio.open(await buildDebianPackage(), ['dmsetup']);
    const { cluster } = trio;
    await trio.form();
    for (const node of ['n1', 'n2']) await cluster.sh(node, createDataDisk);
    await trio.addWiki('--no-encrypt', dataDisk);
    await trio.untilRedundant();

    await trio.systole('service set wiki --encrypt');
    const { active, standby } = await trio.untilRedundant();
    expect(await cluster.sh(standby, 'ip -s xfrm state list nokeys')).toMatch(/^\s*[1-9]\d*\(bytes\)/mu);

    await cluster.sh(
      active,
      `yes good | head -c 4096 >${file}; sync -f ${file}
      block=$(filefrag -v ${file} | awk '$1 == "0:" { print $4 + 0 }')
      yes bad | dd of=${dataDisk} bs=4096 seek=$block count=1 iflag=fullblock conv=fsync,notrunc`,
    );
    await expect(trio.systole('service verify wiki')).rejects.toThrow(
      /differ in 4 KiB.*Nothing has been overwritten/su,
    );
    expect(await cluster.sh(standby, 'head -n 1 /var/lib/drbd/systole-wiki.differences/*/*+1')).toContain('good');
    await trio.systole(`--wait resource move wiki ${standby}`);
    expect(await trio.systole(`service verify wiki --source ${standby}`)).toContain('has been repaired');
    expect(await cluster.sh(standby, `head -n 1 ${file}`)).toContain('good');
    await trio.untilRedundant();

    await trio.systole('service set wiki --strict');
    await expect(trio.systole(`node standby ${active}`)).rejects.toThrow('--no-strict');
    await trio.systole(`--force node standby ${active}`);
    await cluster.sh(standby, 'until test -e /run/resource-agents/volume-wiki/awaiting-peer; do sleep 1; done');
    const write = await cluster.trySh('client', `curl -fsm 20 -X PUT http://${serviceAddress}:8080/alone`);
    expect(write.code).not.toBe(0);
    await expect(trio.systole('resource stop wiki')).rejects.toThrow('--no-strict');
    await trio.systole(`node online ${active}`);
    await trio.nextWrite(serviceAddress, Date.now());

    await trio.systole('service set wiki --no-strict');
    const last = await trio.untilRedundant();
    await cluster.sh(last.active, pausedDisk.begin);
    await trio.nextWrite(cluster.lab.address(last.standby), Date.now());
    await trio.nextWrite(serviceAddress, Date.now());
    expect(await trio.lostWrites()).toEqual([]);
  },
);
