/** The same wiki under Pacemaker: `ocf:linbit:drbd` with the handlers of the DRBD example, and sbd with the same watchdog timeout. */
import { sleep } from '../../lab/command.ts';
import { dataNodes, VolumeTrio, watchdogTimeoutS } from '../../lab/volume-trio.ts';
import { watchdogDevice } from '../../lab/watchdog.ts';
import { serviceAddress } from '../../service-faults/setup.ts';
import { read } from '../../support/repository.ts';
import { ipAddress, SystemdPacemaker } from '../pacemaker/systemd-pacemaker.ts';
import { type Trial, type Trials, trialsOf } from './trials.ts';

const packages = ['pacemaker', 'pacemaker-cli-utils', 'corosync', 'sbd', 'resource-agents', 'psmisc'];

const createVolume = `drbdadm wait-connect db
drbdadm new-current-uuid --clear-bitmap db/0
drbdadm primary db
mkfs.ext4 -q /dev/drbd0
mount /dev/drbd0 /mnt; cp -a /var/lib/wiki/. /mnt; umount /mnt
drbdadm secondary db`;

/** As under Systole, the application is a plain command: starting a unit reloads systemd, which is very slow in a guest kernel. */
const configuration = `primitive copy ocf:linbit:drbd params drbd_resource=db \\
    op start timeout=240s op stop timeout=100s op promote timeout=90s op demote timeout=90s op notify timeout=90s \\
    op monitor interval=29s role=Promoted timeout=60s op monitor interval=31s role=Unpromoted timeout=60s
clone copies copy meta promotable=true notify=true clone-max=2
primitive data ocf:heartbeat:Filesystem params device=/dev/drbd0 directory=/var/lib/wiki fstype=ext4 options=dirsync \\
    op start timeout=60s op stop timeout=60s op monitor interval=20s timeout=60s
${ipAddress('address', serviceAddress)}
primitive server ocf:heartbeat:anything params binfile=/usr/bin/python3 cmdline_options=/opt/wiki.py \\
    op start timeout=60s op stop timeout=60s op monitor interval=10s timeout=60s
group wiki data server address
colocation wiki-with-primary inf: wiki copies:Promoted
order promote-then-wiki Mandatory: copies:promote wiki:start
location copies-not-on-n3 copies resource-discovery=never -inf: n3
location wiki-not-on-n3 wiki resource-discovery=never -inf: n3
rsc_defaults resource-stickiness=100`;

/** A pause before each power cut, for the work that follows a boot. */
const quietMs = 5000;

export async function underPacemaker(debianPackage: string, count: number): Promise<Trials> {
  await using trio = await VolumeTrio.open(debianPackage, packages);
  const { cluster } = trio;
  const onDataNodes = (script: string): Promise<unknown> =>
    Promise.all(dataNodes.map((node) => cluster.sh(node, script)));
  const pacemaker = new SystemdPacemaker(cluster.machines, {
    timeoutS: watchdogTimeoutS,
    attach: async (node) => {
      if (node === 'n3') return await trio.addSimulatedWatchdog().then(() => watchdogDevice);
      await trio.guest(node).raisePriority();
      await cluster.sh(node, 'modprobe softdog');
      return '/dev/watchdog1';
    },
  });
  await trio.installWiki();
  await onDataNodes(`cat >/etc/drbd.d/db.res <<'END'\n${read('examples/drbd/db.res')}END
drbdadm create-md db; drbdadm up db`);
  await cluster.sh('n1', createVolume);
  await onDataNodes('drbdadm down db');
  await pacemaker.start();
  await pacemaker.load(configuration);
  await onDataNodes('sync');
  trio.startClient();

  const trials: Trial[] = [];
  while (trials.length < count) {
    const active = await pacemaker.nodeOf('address');
    // The handlers' constraint is removed when the copies are in sync.
    await pacemaker.until('! cibadmin --query --scope constraints | grep drbd-fence-by-handler');
    await pacemaker.idle();
    await trio.nextWrite(serviceAddress, Date.now());
    await sleep(quietMs);
    const cutAt = Date.now();
    await cluster.lab.power.turn('off', active);
    const { answered } = await trio.nextWrite(serviceAddress, Date.now());
    const journal = await pacemaker.journal(cutAt);
    const promotion = journal.find((line) => line.includes('Initiating promote operation'));
    trials.push({
      promotionMs: Math.round(1000 * Number.parseFloat(promotion ?? '') - cutAt),
      outageMs: answered - cutAt,
    });
    console.log('pacemaker', JSON.stringify(trials.at(-1)));
    if (trials.length < count) await pacemaker.rejoin(active);
  }
  return await trialsOf(trio, [['pacemaker', trials]]);
}
