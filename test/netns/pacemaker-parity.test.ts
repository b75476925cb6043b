/**
 * Runs the same configuration and the same fault under the installed Pacemaker and under Systole, and compares what is
 * visible from outside. A difference fails the test unless its row declares it as deliberate; it must then be
 * documented, and `takeover check` must report it.
 *
 * Select rows with `-t NAME`. `PARITY_LOG=FILE` appends every outcome to a file.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { describe, test } from 'vitest';
import { type Manager, pacemaker, systole } from '../lab/managers.ts';
import { missingPacemaker, programs } from '../lab/pacemaker.ts';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere } from './cluster.ts';
import { alerts } from './pacemaker-parity/alerts.ts';
import { attributes } from './pacemaker-parity/attributes.ts';
import { fenceParameters, topology } from './pacemaker-parity/fencing.ts';
import { ObservedCluster } from './pacemaker-parity/observed-cluster.ts';
import { environment, timeouts } from './pacemaker-parity/operations.ts';
import type { Row } from './pacemaker-parity/row.ts';
import { shutdown } from './pacemaker-parity/shutdown.ts';

const rows = Object.entries({
  environment,
  alerts,
  timeouts,
  shutdown,
  fencing: fenceParameters,
  topology,
  attributes,
}).flatMap(([subject, table]) => table.map((row) => [`${subject}: ${row.name}`, row] as const));

/** How much longer than Pacemaker Systole may take. It is meant to catch an extra wait, not a slow machine. */
const toleranceMs = 20_000;

interface Outcome {
  readonly observed: unknown;
  readonly fenced: readonly string[];
  /** From the fault until the services are in their final place. */
  readonly durationMs: number;
  /** The output of `takeover check` before the fault. */
  readonly report: string;
}

async function outcomeOf(manager: Manager, row: Row): Promise<Outcome> {
  await using cluster = await ObservedCluster.open(manager, row.nodes ?? 2);
  const reaches = (running: readonly string[], fenced: readonly string[] = []): Promise<boolean> =>
    cluster.until(`running: [${running.join(', ')}], fenced: [${fenced.join(', ')}]`, () =>
      isDeepStrictEqual([cluster.running(), cluster.fenced()], [running, fenced]),
    );
  await cluster.start(row.configuration, row.hooks ?? {});
  await reaches(row.initially ?? ['app n1']);
  const isChecked = manager === pacemaker && row.deliberate !== undefined;
  const report = isChecked ? await cluster.shell('n1', `${programs}/systole takeover check`) : '';

  const began = Date.now();
  await row.fault?.(cluster);
  await reaches(row.running, row.fenced);
  const durationMs = Date.now() - began;
  const outcome = { observed: await row.observe?.(cluster), fenced: cluster.fenced(), durationMs, report };
  const log = process.env['PARITY_LOG'];
  if (log !== undefined)
    appendFileSync(log, `${JSON.stringify({ row: row.name, manager: manager.name, ...outcome })}\n`);
  return outcome;
}

describe('parity with Pacemaker', skipIf(notHere, missingPacemaker), () => {
  test.concurrent.for(rows)('%s', { timeout: 300_000 }, async ([, row], { expect }) => {
    const runs = [outcomeOf(pacemaker, row), outcomeOf(systole, row)] as const;
    await Promise.allSettled(runs); // close both labs even if one run fails
    const [theirs, ours] = await Promise.all(runs);
    expect(ours.fenced).toEqual(theirs.fenced);

    const { deliberate } = row;
    if (deliberate === undefined) {
      expect(ours.observed).toEqual(theirs.observed);
      expect(ours.durationMs).toBeLessThan(theirs.durationMs + toleranceMs);
      return;
    }
    expect([theirs.observed, ours.observed]).toEqual([deliberate.pacemaker, deliberate.systole]);
    expect(readFileSync(join(root, 'docs', 'reference', 'compatibility.md'), 'utf8')).toContain(
      `| ${deliberate.documented} |`,
    );
    expect(theirs.report).toContain(deliberate.reported);
  });
});
