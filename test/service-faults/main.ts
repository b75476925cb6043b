/** `npm run faults`: runs the service fault table, the database suite or a soak, and prints each cell. It needs root. */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { buildDebianPackage, buildPrograms } from '../support/build.ts';
import { databaseCase, deployments } from './databases/suite.ts';
import { type Fault, faults } from './faults.ts';
import type { Setup } from './setup.ts';
import { fastFailoverSoak, volumeSoak } from './soak-volume.ts';
import { soakFaults } from './soak.ts';
import { setups } from './table.ts';
import { runFaults } from './trial.ts';

const usage = `Usage: npm run faults -- [OPTION...]

  --setup REGEX     run only the set-ups whose name matches
  --database NAME   run the database suite instead, on one of these:
                    ${deployments.map(({ name }) => name).join(', ')}
  --fault REGEX     cause only the faults whose name matches
  --soak COUNT      cause this many random faults, on the database or on the set-up volume or fast-failover
  --seed NUMBER     the seed of the faults and of the database's settings (default: 1)
  --settings REGEX  use the database settings whose name matches, instead of random ones; '^$' selects none
  --list            print the database's settings and the faults, and exit
  --package FILE    test this Debian package, such as that of a release, instead of the checkout

Set LAB_LOG to a file to record every command, and the machines' logs after a failed cell.

Exit status: 1 if a cell breaks a rule, even if that is a known failure.`;

const { values } = parseArgs({
  options: {
    setup: { type: 'string' },
    database: { type: 'string' },
    settings: { type: 'string' },
    list: { type: 'boolean' },
    fault: { type: 'string' },
    soak: { type: 'string' },
    seed: { type: 'string', default: '1' },
    package: { type: 'string' },
    help: { type: 'boolean' },
  },
});
if (values.help === true) {
  process.stdout.write(`${usage}\n`);
  process.exit(0);
}

function refuse(reason: string): never {
  process.stderr.write(`${reason}\n\n${usage}\n`);
  process.exit(2);
}

if (!/^[1-9]\d*$/u.test(values.soak ?? '1') || !/^\d+$/u.test(values.seed))
  refuse('--soak and --seed need whole numbers.');

const seed = Number(values.seed);
const count = values.soak === undefined ? undefined : Number(values.soak);
const isSelected = ({ name }: Setup): boolean => new RegExp(values.setup ?? '', 'u').test(name);

function select(): readonly [readonly Fault[], readonly Setup[]] {
  if (values.database !== undefined) {
    const deployment =
      deployments.find(({ name }) => name === values.database) ?? refuse(`There is no database ${values.database}.`);
    const only = values.settings === undefined ? undefined : new RegExp(values.settings, 'u');
    const chosen = databaseCase(deployment, seed, { count, settings: only });
    process.stdout.write(`${deployment.name} | seed ${seed} | settings: ${chosen.settings.join(', ') || 'default'}\n`);
    return [chosen.faults, [chosen.setup]];
  }
  if (count === undefined) return [faults, setups.filter(isSelected)];
  const soak = [volumeSoak, fastFailoverSoak].find(
    ({ setup }) => values.setup !== undefined && isSelected(setup(seed)),
  );
  if (soak === undefined) refuse('--soak needs --database, or --setup with volume or fast-failover.');
  return [soakFaults(soak.kinds, seed, count), [soak.setup(seed)]];
}

const [rows, columns] = select();
const selected = rows.filter(({ name }) => new RegExp(values.fault ?? '', 'u').test(name));
if (selected.length === 0) refuse(`No fault matches --fault ${values.fault}.`);
if (values.list === true) {
  for (const { name } of selected) process.stdout.write(`${name}\n`);
  process.exit(0);
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(0)} s`;
const debianPackage: string = values.package ?? (await buildPrograms().then(() => buildDebianPackage()));

for (const setup of columns) {
  for await (const { fault, outageMs, degradedMs, notes, violations } of runFaults(setup, selected, debianPackage)) {
    const broken = Object.entries(violations).map(([rule, text]) => `${rule}: ${text}`);
    const verdict = broken.length === 0 ? 'ok' : `FAILED (${broken.join('; ')})`;
    const times = `${seconds(outageMs)}${degradedMs === undefined ? '' : `, redundant after ${seconds(degradedMs)}`}`;
    process.stdout.write(`${[setup.name, fault, times, verdict, ...notes].join(' | ')}\n`);
    if (broken.length > 0) process.exitCode = 1;
  }
}
