/** The primary's disk fails just before a resynchronization begins. DRBD would then declare an Outdated copy UpToDate. */
import { expect, test } from 'vitest';
import type { Scene } from '../service-faults/faults.ts';
import { addAsCommand, brokenLink, failedDisk, volume } from '../service-faults/setups/volume.ts';
import { runFaults } from '../service-faults/trial.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

/** DRBD's handlers read this file first, so they wait here as they would for a slow cluster. */
const holdHandlers = `echo 'touch /run/held; until [ -e /run/continue ]; do sleep 0.2; done' \\
  >>$(find /run/ -path '*/volume-wiki/environment')`;

async function failDiskBeforeResync({
  cluster,
  observer,
  active,
  standby,
  impose,
  serviceWorks,
}: Scene): Promise<void> {
  const waitFor = (node: string, condition: string) => cluster.sh(node, `until ${condition}; do sleep 0.5; done`);
  const repairLink = await impose([standby], brokenLink);
  await waitFor(active, "grep -q 'UpToDate/Outdated C r' /proc/drbd");
  expect(await serviceWorks()).toBe(true);
  await waitFor(standby, "grep -q 'WFConnection.*ds:Inconsistent' /proc/drbd");
  await cluster.sh(active, holdHandlers);
  await repairLink();
  await waitFor(active, 'test -e /run/held');

  const acknowledged = observer.acknowledged().map(String);
  const repairDisk = await impose([active], failedDisk);
  await waitFor(active, "dmesg | grep -q 'Failed -> Diskless'");
  expect(await cluster.sh(active, 'cat /proc/drbd')).not.toContain('/UpToDate');
  await cluster.sh(active, 'touch /run/continue');
  await waitFor(standby, "grep -qE 'ro:Primary|ds:Outdated/DUnknown' /proc/drbd");
  expect(await cluster.sh(standby, 'cat /proc/drbd')).toContain('ro:Secondary');

  await repairDisk();
  expect(await serviceWorks()).toBe(true);
  const stored = new Set((await cluster.sh('client', volume.readBack ?? '')).split(/\s+/u));
  expect(acknowledged.filter((page) => !stored.has(page))).toEqual([]);
}

test(
  'the outdated copy is never used, and the disk returns with every write',
  {
    ...skipIf(notHere, needs('/usr/bin/linux.uml', 'debootstrap', ...volume.needs).unmet),
    timeout: 1_800_000,
  },
  async () => {
    const fault = { name: 'aborted resynchronization', inject: failDiskBeforeResync };
    const cells = await Array.fromAsync(
      runFaults({ ...volume, configure: addAsCommand }, [fault], await buildDebianPackage()),
    );
    expect(cells.map(({ violations }) => violations)).toEqual([{}]);
  },
);
