/** The package of the latest release is upgraded under a client that writes to a replicated volume, on real kernels. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { describe, expect, test } from 'vitest';
import { VolumeTrio } from '../lab/volume-trio.ts';
import { serviceAddress } from '../service-faults/setup.ts';
import { buildDebianPackage, buildReleased, withoutRelease } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { drainAndUpgrade, restartInPlace } from './upgrade-steps.ts';

/** A quarter of the disk. The client changes far less, and a full resynchronization copies all of it. */
const partialResyncMaxKib = 96 * 1024;

const onCopies = ({ cluster }: VolumeTrio, script: string): Promise<string[]> =>
  Promise.all(['n1', 'n2'].map((node) => cluster.sh(node, script)));

/** The size of each resynchronization since the last call, in KiB. */
async function resynchronized(trio: VolumeTrio): Promise<readonly number[]> {
  const log = (await onCopies(trio, 'dmesg --read-clear')).join('\n');
  return [...log.matchAll(/as SyncTarget \(will sync (\d+) KB/gu)].map(([, size]) => Number(size));
}

async function inPlace(trio: VolumeTrio): Promise<void> {
  const servers = (): Promise<string[]> => onCopies(trio, "pgrep --full '^/usr/bin/python3 /opt/wiki.py' || :");
  const before = await servers();
  expect(before.filter(Boolean)).toHaveLength(1);
  for (const node of trio.cluster.nodes) {
    await trio.cluster.sh(node, `apt-get -y install /root/systole.deb\n${restartInPlace(node)}`);
    await trio.untilRedundant();
  }
  expect(await servers()).toEqual(before);
  expect((await resynchronized(trio)).filter((size) => size > 0)).toEqual([]);
}

async function nodeByNode(trio: VolumeTrio): Promise<void> {
  for (const node of trio.cluster.nodes) await trio.cluster.sh(node, drainAndUpgrade);
  await trio.untilRedundant();
  const sizes = await resynchronized(trio);
  expect(sizes).not.toEqual([]);
  expect(sizes.filter((size) => size > partialResyncMaxKib)).toEqual([]);
}

const skipped = skipIf(notHere, needs('debootstrap').unmet, await withoutRelease());

describe('a volume of the latest release', { ...skipped, timeout: 1_800_000 }, () => {
  test.for([
    ['in place, without a restart', inPlace],
    ['node by node, without a full resynchronization', nodeByNode],
  ] as const)('is upgraded %s, and then fails over with every write', async ([name, upgrade]) => {
    await using trio = await VolumeTrio.open((await buildReleased()).debianPackage);
    const { cluster } = trio;
    const newPackage = join(cluster.machines.shared, 'systole.deb');
    await copyFile(await buildDebianPackage(), newPackage);
    await cluster.onAll(`cp ${newPackage} /root`);
    await trio.form();
    await trio.addWiki();
    await trio.untilRedundant();
    await resynchronized(trio);

    await upgrade(trio);
    const version = await cluster.sh('n3', 'dpkg-deb --field /root/systole.deb Version');
    for (const node of cluster.nodes)
      expect(JSON.parse(await cluster.sh(node, 'systole --json status'))).toMatchObject({
        version,
        failures: [],
        fencing: [],
      });
    expect(await trio.systole('service verify wiki')).toContain('The copies of wiki are equal');

    await cluster.lab.powerOff((await trio.untilRedundant()).active);
    await trio.nextWrite(serviceAddress, Date.now());
    expect(await trio.lostWrites()).toEqual([]);
    process.stdout.write(`${name}: ${trio.successes.filter(({ page }) => page).length} acknowledged writes\n`);
  });
});
