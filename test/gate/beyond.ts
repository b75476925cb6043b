/** Prints the name and the command of each test on real daemons that the gate leaves to `.ci/search`. */
import { deployments } from '../service-faults/databases/suite.ts';
import { faults } from '../service-faults/faults.ts';
import { faultsIn, setups } from '../service-faults/table.ts';
import { netnsParts, onPlatform } from './parts.ts';

for (const { name, command } of netnsParts('search')) console.log(`${name} TEST_SEED={seed} ${command}`);
for (const { name, command } of [...onPlatform('debian-13', 'web'), ...onPlatform('uutils-german', 'replication')])
  console.log(`${name} ${command}`);
for (const { name } of setups.filter((setup) => faultsIn('gate', setup).length < faults.length))
  console.log(`faults-${name} npm run faults -- --setup '^${name}$'`);
for (const { name } of deployments)
  console.log(`soak-${name} npm run faults -- --database ${name} --soak 30 --seed {seed}`);
