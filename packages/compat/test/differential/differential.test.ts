/**
 * Gives generated command lines to the installed Pacemaker and to Systole, on the same CIB file, and compares the exit status, the
 * resulting CIB and the output that programs parse. For a longer run:
 *
 *     TEST_SEED=7 DIFFERENTIAL_COUNT=2000 npm run test:all -- differential -t crm_resource
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { md5 } from '@systole/cib';
import { describe, expect, onTestFinished, test } from 'vitest';
import { skipIf } from '../../../../test/support/needs.ts';
import { seedOr } from '../../../../test/support/tier.ts';
import { likeVersion } from '../../src/call/command-context.ts';
import { startingCib } from './cluster.ts';
import { describeDifference, differenceOf, pacemakerVersion, runPacemaker, runSystole } from './compare.ts';
import { editingTools } from './editing-tools.ts';
import { reportingTools } from './reporting-tools.ts';
import type { Choices, Tool } from './tool.ts';

const tools: readonly Tool[] = [...editingTools, ...reportingTools];

const seed = String(seedOr(1));
const count = Number(process.env['DIFFERENTIAL_COUNT'] ?? 20);

/** Each command works on Pacemaker's result of the previous one, until a new sequence starts. */
const sequenceLength = 12;

function choicesFor(name: string): Choices {
  let drawn = 0;
  const random = (): number => Number.parseInt(md5(`${seed} ${name} ${drawn++}`).slice(0, 8), 16) / 2 ** 32;
  return {
    oneOf: <T>(...options: readonly T[]) => options[Math.floor(random() * options.length)] as T,
    sometimes: (probability, ...words) => (random() < probability ? words : []),
  };
}

async function unexplainedDifferences(tool: Tool, directory: string): Promise<readonly string[]> {
  const choices = choicesFor(tool.name);
  const differences: string[] = [];
  let before = startingCib;
  for (let step = 0; step < count; step++) {
    if (step % sequenceLength === 0) before = startingCib;
    const argv = tool.generate(choices, before);
    const pacemaker = runPacemaker(directory, tool.name, argv, before);
    const systole = await runSystole(tool.name, argv, before);
    const aspect = differenceOf(tool, argv, pacemaker, systole);
    const comparison = aspect && { argv, before, pacemaker, systole, aspect };
    if (comparison !== undefined && !Object.values(tool.deliberate ?? {}).some((applies) => applies(comparison)))
      differences.push(`step ${step}: ${describeDifference(tool, comparison)}`);
    // A CIB that we refuse to create need not be one that we can work on.
    if (systole.code === pacemaker.code) before = pacemaker.cib;
  }
  return differences;
}

const missing =
  pacemakerVersion() === likeVersion
    ? undefined
    : `needs Pacemaker ${likeVersion}: apt install pacemaker-cli-utils on Debian 12`;

describe('Pacemaker and Systole agree', skipIf(missing), () => {
  test.for(tools.map((tool) => [tool.name, tool] as const))(
    '%s',
    { timeout: 30_000 + count * 1000 },
    async ([, tool]) => {
      const directory = mkdtempSync(join(tmpdir(), 'systole-differential-'));
      onTestFinished(() => rmSync(directory, { recursive: true }));
      const differences = await unexplainedDifferences(tool, directory);
      expect(differences.length, `seed ${seed}:\n${differences.join('\n')}\n`).toBe(0);
    },
  );
});
