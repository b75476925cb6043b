/** Debian's `lvmlockd` and `LVM-activate`, with a volume that must never be active on two machines. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { lockedClone, SharedStorage, slowOperations, whyNoStorage, Writer } from '../lab/shared-storage.ts';
import { skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const reason = notHere ?? whyNoStorage('/usr/sbin/lvmlockd', '/usr/sbin/mkfs.ext4');
const minutes = 60_000;

const locking = `
primitive lockd ocf:heartbeat:lvmlockd ${slowOperations}
${lockedClone('lockd')}`;

const activation = 'ocf:heartbeat:LVM-activate params vgname=san vg_access_mode=lvmlockd';

const volumes = `
primitive common ${activation} lvname=common activation_mode=shared ${slowOperations}
group shared dlm lockd common
primitive volume ${activation} lvname=db ${slowOperations}
primitive data ocf:heartbeat:Filesystem params device=/dev/san/db directory=/srv fstype=ext4 ${slowOperations}
group db volume data
order after-locks Mandatory: everywhere db
colocation with-locks inf: db everywhere
location db-not-on-vote db resource-discovery=never -inf: vote
location prefer-n2 db 100: n2
`;

describe('a volume group that two machines share', { ...skipIf(reason), timeout: 5 * minutes, retry: 0 }, () => {
  let storage: SharedStorage;
  let lab: Lab;

  const shell = (node: string, script: string): Promise<string> => lab.machine(node).run('sh', '-ec', script);

  beforeAll(async () => {
    storage = await SharedStorage.open({
      // What systemd would do at boot.
      wire: async (machine) => {
        if (machine.name !== 'vote') await machine.run('sh', '-ec', 'modprobe dm-mod; mkdir /run/lvm');
      },
    });
    ({ lab } = storage);
    await storage.start(locking);
    await storage.runsOn('lockd', 'n1', 'n2');
    await shell(
      'n1',
      `vgcreate --shared san /dev/ubda
       lvcreate --activate n --zero n --size 16M --name common san
       lvcreate --size 64M --name db san
       mkfs.ext4 -q /dev/san/db
       lvchange --activate n san/db`,
    );
    await shell('n2', 'vgchange --lockstart san');
    await storage.configure(volumes);
    await storage.runsOn('common', 'n1', 'n2');
    await storage.runsOn('data', 'n2');
  }, 8 * minutes);

  afterAll(() => storage[Symbol.asyncDispose]());

  test("activates an isolated machine's volume nowhere else until that machine is fenced", async () => {
    const activate = 'lvchange --activate ey san/db';
    await expect(shell('n1', activate)).rejects.toThrow('locked by other host');
    const writer = new Writer(lab.machine('n2'));
    await writer.writes();
    await lab.network.cut('n2');
    await shell('n1', `until ${activate}; do sleep 0.2; done`);
    expect(lab.machine('n2').isOn).toBe(false);
    await storage.runsOn('data', 'n1');
    expect(writer.missingIn(await shell('n1', 'cat /srv/n2'))).toEqual([]);
  });

  test('is shared again when the machine returns, and one machine can leave while the other continues', async () => {
    await lab.network.mend('n2');
    await lab.boot('n2');
    await storage.runsOn('data', 'n2');
    await lab.systole('vote', 'node', 'standby', 'n1');
    await storage.runsOn('dlm', 'n2');
    expect(await shell('n1', 'ls /sys/kernel/dlm')).toBe('');
    await shell('n2', 'lvcreate --activate n --zero n --size 8M --name late san');
    await lab.systole('vote', 'node', 'online', 'n1');
    await storage.runsOn('common', 'n1', 'n2');
    expect(await shell('n1', 'lvs --options name san')).toContain('late');

    await lab.systole('vote', 'resource', 'stop', 'db');
    await storage.runsOn('volume');
    await shell('n1', 'vgck san; lvchange --activate ey san/db; fsck.ext4 -fn /dev/san/db');
    expect(await lab.status('vote')).toMatchObject({ failures: [] });
    expect(storage.fencedAt('n1')).toBe(Infinity);
  });
});
