/** Short fixed cases of the database suite. `test/tiers/table.ts` divides them between CI and the gate. The search runs random ones. */
import { expect, test } from 'vitest';
import { overrideQuorum } from '../service-faults/databases/override-quorum.ts';
import { databaseCase, deployments } from '../service-faults/databases/suite.ts';
import { runFaults } from '../service-faults/trial.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const cases = [
  { name: 'redis-pair', settings: /^$/u, faults: ['switchover'] },
  {
    name: 'redis',
    settings: /no snapshots|idle timeout/u,
    faults: [
      'isolated primary',
      'dead primary while DNS is silent',
      'cold start with a dead standby',
      'CONFIG REWRITE, then a switchover',
      'rejoin of a standby',
    ],
  },
  {
    name: 'mariadb',
    settings: /safe updates|anonymous|encryption|intermediate/u,
    faults: [
      'isolated primary',
      'switchover',
      'rejoin of a standby',
      'cold start with an emptied primary',
      'dead primary while a standby catches up',
    ],
  },
  {
    name: 'postgresql',
    settings: /session limits|serializable|string/u,
    faults: ['isolated primary', 'waiting sessions terminated, then a power cut'],
  },
];

for (const { name, settings, faults: names } of cases) {
  const deployment = deployments.find((one) => one.name === name);
  if (deployment === undefined) throw new Error(`the database suite has no deployment named ${name}`);
  const { setup, faults } = databaseCase(deployment, 1, { settings });
  const unmet = needs('/lib/systemd/systemd', 'ipmi_sim', 'fence_ipmilan', ...setup.needs).unmet;
  const options = { ...skipIf(notHere, unmet), timeout: 1_800_000 };

  test(`${name} follows the rules: ${names.join('; ')}`, options, async () => {
    const selected = faults.filter((fault) => names.includes(fault.name));
    expect(selected).toHaveLength(names.length);
    for await (const { fault, violations, notes } of runFaults(setup, selected, await buildDebianPackage()))
      expect.soft(violations, [fault, ...notes].join('; ')).toEqual({});
  });
}

const pair = deployments.find((one) => one.name === 'redis-pair');
if (pair === undefined) throw new Error('the database suite has no pair of Redis servers');
const { setup } = databaseCase(pair, 1, { settings: /^$/u });
const unmet = needs('/lib/systemd/systemd', 'ipmi_sim', 'fence_ipmilan', ...setup.needs).unmet;

test(
  'quorum force on a node that has missed a failover loses no later write',
  { ...skipIf(notHere, unmet), timeout: 900_000 },
  async () => {
    const results = await Array.fromAsync(runFaults(setup, [overrideQuorum], await buildDebianPackage()));
    expect(results.map(({ violations }) => violations)).toEqual([{}]);
  },
);
