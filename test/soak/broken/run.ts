/**
 * `node test/soak/broken/run.ts [ORACLE…]`: for each oracle, builds the programs with its defect and soaks them until the
 * oracle reports a violation. Exit status 1 if an oracle misses its defect. Needs root.
 */
import { join } from 'node:path';
import { start } from '../../lab/command.ts';
import { tryDefects } from '../../simulation/broken/copy.ts';
import { buildCopy } from '../../support/build.ts';
import { type OracleName, oracleNames } from '../report.ts';
import { defects } from './defects.ts';

const MINUTES_MAX = 3;

/** @returns the oracle's first violation, if there is one. */
async function firstViolation(oracle: OracleName, programs: string): Promise<string | undefined> {
  const options = ['--programs', programs, '--minutes', String(MINUTES_MAX), '--logs', `soak-logs/${oracle}`];
  let violation: string | undefined;
  const soak = start(
    [process.execPath, join(import.meta.dirname, '../main.ts'), ...options, ...defects[oracle].options],
    (line, stream) => {
      if (stream === 'stderr') console.error(line);
      if (violation !== undefined || !line.includes(`: ${oracle}: `)) return;
      violation = line;
      soak.process.kill();
    },
  );
  await soak.ended;
  return violation;
}

const wanted = process.argv.slice(2);
const chosen = oracleNames.filter((oracle) => wanted.length === 0 || wanted.includes(oracle));
if (chosen.length < wanted.length) {
  console.error(`Unknown oracle. Choose from: ${oracleNames.join(', ')}`);
  process.exit(64);
}

await tryDefects(
  chosen.map((oracle) => ({ ...defects[oracle], oracle })),
  async ({ oracle }, copy) => firstViolation(oracle, await buildCopy(copy)),
);
