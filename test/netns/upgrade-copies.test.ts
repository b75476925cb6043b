/** A database keeps its record of current copies while its agents and its daemons are upgraded and downgraded, each at a different time. */
import { dirname } from 'node:path';
import process from 'node:process';
import { beforeAll, describe, expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { mariadb } from '../service-faults/databases/mariadb.ts';
import { switchOver } from '../service-faults/databases/steps.ts';
import { databaseCase } from '../service-faults/databases/suite.ts';
import { type Fault, faults, type Scene } from '../service-faults/faults.ts';
import type { Setup } from '../service-faults/setup.ts';
import { postgresql, setUpPair } from '../service-faults/setups/postgresql.ts';
import { redis } from '../service-faults/setups/redis.ts';
import { runFaults } from '../service-faults/trial.ts';
import { buildDebianPackage, buildReleased, withoutRelease } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { installOldPackage, restartInPlace } from './upgrade-steps.ts';

const install = (file: string): string => `apt-get install -y --allow-downgrades ${file}`;

const isConfigured = async ({ cluster }: Scene, node: string): Promise<boolean> =>
  /data-status|REPL_INFO/u.test(await cluster.sh(node, 'systole configure show'));

async function upgradeDaemons(scene: Scene, nodes: readonly string[]): Promise<void> {
  const { cluster, setup, active, standby } = scene;
  for (const node of nodes) {
    expect(await isConfigured(scene, node)).toBe(true);
    await cluster.sh(node, `${install('/root/systole.deb')}\n${restartInPlace(node)}`);
  }
  await until('the record is in the status', async () => !(await isConfigured(scene, active)), 30_000, 500);
  expect(await cluster.sh(active, `systole service show ${setup.resource}`)).toContain(
    `${active} primary, ${standby} current`,
  );
  const exported = await cluster.sh(active, 'systole export | tee /root/stack.yaml');
  expect(exported).toMatch(/^ {4}(?:postgresql|mariadb|redis):/mu);
  expect(await cluster.sh(active, 'systole apply /root/stack.yaml')).toContain('the cluster matches the file');
}

const stepsWith = (oldPackage: string): readonly Fault[] => [
  {
    name: 'switchover with new agents and old daemons',
    lostWritesMax: 0,
    inject: async (scene) => {
      await scene.cluster.onAll(install('/root/systole.deb'));
      await switchOver(scene);
    },
  },
  { name: 'upgrade', lostWritesMax: 0, inject: (scene) => upgradeDaemons(scene, [scene.standby, scene.active]) },
  {
    name: 'switchover to old agents with a new daemon',
    lostWritesMax: 0,
    inject: async (scene) => {
      await scene.cluster.sh(scene.standby, install(oldPackage));
      await switchOver(scene);
      expect(await isConfigured(scene, scene.active)).toBe(false);
    },
  },
  {
    name: 'downgrade of the primary, and its upgrade',
    lostWritesMax: 0,
    inject: async (scene) => {
      await scene.cluster.sh(scene.active, restartInPlace(scene.active));
      await upgradeDaemons(scene, [scene.active]);
    },
  },
  ...faults.filter(({ name }) => name.startsWith('power cut')),
];

describe('the record of current copies', { ...skipIf(notHere, await withoutRelease()), timeout: 1_200_000 }, () => {
  let oldPackage: string;
  let newPackage: string;
  beforeAll(async () => {
    oldPackage = (await buildReleased()).debianPackage;
    newPackage = await buildDebianPackage();
  }, 600_000);

  const setups: readonly Setup[] = [
    { ...postgresql, configure: (cluster) => setUpPair(cluster, dirname(oldPackage)) },
    { ...redis, nodes: ['n1', 'n2'] },
    databaseCase({ name: 'mariadb', database: mariadb, nodes: ['n1', 'n2'], options: '' }, 1, { settings: /^$/u })
      .setup,
  ];

  for (const setup of setups)
    test(
      `of ${setup.name} follows an upgrade and a downgrade`,
      skipIf(needs('ipmi_sim', 'fence_ipmilan', ...setup.needs).unmet),
      async () => {
        const released: Setup = {
          ...setup,
          install: async (cluster, cleanUp) => {
            await cluster.onAll(installOldPackage(oldPackage, newPackage));
            await setup.install(cluster, cleanUp);
          },
        };
        for await (const { fault, outageMs, violations } of runFaults(released, stepsWith(oldPackage), oldPackage)) {
          process.stdout.write(`${fault}: requests failed for ${Math.round(outageMs)} ms\n`);
          expect(violations, fault).toEqual({});
        }
      },
    );
});
