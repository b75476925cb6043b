/**
 * A cluster of the latest release is upgraded node by node, while a client requests a page and an operator makes
 * changes.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { longestOutage } from '../lab/outage.ts';
import { buildReleased, isCommitHere } from '../support/build.ts';
import { notHere, openCluster, web } from './cluster.ts';

/** The commit of the latest release. */
const released = 'c1a1eec8';
const reason = notHere ?? ((await isCommitHere(released)) ? undefined : `the history here ends after ${released}`);

const nodes = ['n1', 'n2', 'n3'] as const;

describe.skipIf(reason !== undefined)('a rolling upgrade', () => {
  const folder = mkdtempSync(join(tmpdir(), 'systole-released-'));
  let before = '';
  const after = (): string => process.env['LAB_PROGRAMS'] ?? '';
  beforeAll(async () => {
    before = await buildReleased(released, folder);
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test('keeps services, configuration and acknowledged changes, whichever release is the DC or joins', async () => {
    await using cluster = await openCluster(web, { programs: before });
    const { lab } = cluster;
    const answers = await cluster.probe();
    const acknowledged: string[] = [];
    const change = async (ask: string): Promise<void> => {
      const name = `x-change-${acknowledged.length + 1}`;
      await lab.systole(ask, 'configure', 'property', `${name}=${ask}`);
      acknowledged.push(name);
    };
    const restartWith = async (node: string, programs: string): Promise<void> => {
      const { ended } = lab.daemon(node);
      await lab.signalDaemon(node, 'TERM');
      expect((await ended).code).toBe(0);
      lab.usePrograms(node, programs);
      lab.restartDaemon(node);
      await lab.settled(nodes, 90_000);
      await change(node);
    };

    await cluster.runsOn('www');
    await change('n1');
    // Upgrade the DC first, so that the newer release joins under a DC of the older one.
    await restartWith('n1', after());
    await restartWith('n2', after());
    // Downgrade a node, so that the older release joins nodes of the newer one.
    await restartWith('n2', before);
    await restartWith('n2', after());
    await restartWith('n3', after());

    expect(await cluster.runsOn('www')).toBe('n1');
    for (const node of nodes) {
      const shown = await lab.systole(node, 'configure', 'show');
      expect(acknowledged.filter((name) => !shown.includes(name))).toEqual([]);
    }
    expect(lab.log.filter(({ event }) => event === 'fencing.requested')).toEqual([]);
    // Each outage is a planned move. Fencing or a needless restart would take much longer.
    process.stdout.write(`longest time without an answer: ${longestOutage(answers, 0)?.durationMs ?? 0} ms\n`);
    expect(cluster.watch.overlaps()).toEqual([]);
  }, 300_000);
});
