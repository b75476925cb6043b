/** `npm run faults`: runs the service fault table, or part of it, and prints each cell. It needs root. */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { buildDebianPackage, buildPrograms } from '../support/build.ts';
import { faults } from './faults.ts';
import { setups } from './table.ts';
import { runFaults } from './trial.ts';

const usage = `Usage: npm run faults -- [OPTION...]

  --setup REGEX    run only the set-ups whose name matches
  --fault REGEX    cause only the faults whose name matches
  --package FILE   test this Debian package, such as that of a release, instead of the checkout

Exit status: 1 if a cell breaks a rule, even if that is a known failure.`;

const { values } = parseArgs({
  options: {
    setup: { type: 'string' },
    fault: { type: 'string' },
    package: { type: 'string' },
    help: { type: 'boolean' },
  },
});
if (values.help === true) {
  process.stdout.write(`${usage}\n`);
  process.exit(0);
}

const debianPackage: string = values.package ?? (await buildPrograms().then(() => buildDebianPackage()));
const selected = faults.filter(({ name }) => new RegExp(values.fault ?? '', 'u').test(name));

for (const setup of setups.filter(({ name }) => new RegExp(values.setup ?? '', 'u').test(name))) {
  for await (const { fault, outageMs, violations } of runFaults(setup, selected, debianPackage)) {
    const broken = Object.entries(violations).map(([rule, text]) => `${rule}: ${text}`);
    const verdict = broken.length === 0 ? 'ok' : `FAILED (${broken.join('; ')})`;
    process.stdout.write(`${setup.name} | ${fault} | ${(outageMs / 1000).toFixed(0)} s | ${verdict}\n`);
    if (broken.length > 0) process.exitCode = 1;
  }
}
