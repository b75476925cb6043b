import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { root } from '../support/repository.ts';
import { notHere, openCluster } from './cluster.ts';

const agents = [join(root, 'test', 'netns', 'agents')];
const fencing = 'primitive power stonith:fence_netns params socket=POWER\nproperty fencing-enabled=true\n';
const fussy = 'primitive db ocf:trial:fussy params broken=FOLDER/broken op monitor interval=10s\n';

describe.skipIf(notHere !== undefined)('a configuration error', () => {
  test('fences one node, then blocks the resource, also under a new DC and after that node has returned', async () => {
    await using cluster = await openCluster(`${fencing}${fussy}location db-prefers-n1 db 50: n1\n`, { agents });
    const { lab } = cluster;
    const fenced = (): readonly unknown[] =>
      lab.log.filter(({ event }) => event === 'fencing.requested').map((line) => line['target']);
    expect(await cluster.runsOn('db')).toBe('n1');
    await lab.systole('n3', 'configure', 'rsc_defaults', 'resource-stickiness=100');
    await writeFile(join(lab.folder, 'broken'), '');

    await lab.systole('n3', 'resource', 'move', 'db', 'n2');
    expect(await cluster.runsOn('db', 'n3', 'n1')).toBe('n2');
    await lab.settled(['n1', 'n2', 'n3'], 120_000);
    await lab.systole('n3', 'resource', 'move', 'db', 'n3').catch(() => 'the move cannot succeed');
    const blocked = 'db is blocked on n2 and may still be running there; n2 was not fenced';
    const isReported = async (node: string): Promise<boolean> =>
      JSON.stringify(await lab.status(node)).includes(blocked);
    await lab.until('the returned node reports the block', () => isReported('n1'));
    await lab.settled(['n1', 'n2', 'n3']);
    expect(new Set(fenced())).toEqual(new Set(['n1']));
    expect(lab.log.filter(({ msg }) => msg.startsWith('start of db on n3'))).toEqual([]);

    await rm(join(lab.folder, 'broken'));
    await lab.systole('n3', 'resource', 'cleanup', 'db');
    expect(await cluster.runsOn('db', 'n3', 'n2')).toBe('n3');
    expect(new Set(fenced())).toEqual(new Set(['n1']));
  }, 240_000);

  test('does not arise when a clone is deleted whose agent reads its own definition', async () => {
    const clone = 'primitive db ocf:trial:fussy params meta=notify\nclone dbs db meta notify=true\n';
    await using cluster = await openCluster(fencing + clone, { agents });
    const { lab } = cluster;
    await cluster.runsOn('db:2');
    const rest = await lab.file(
      'rest.crm',
      `node n1\nnode n2\nnode n3\n${fencing.replace('POWER', lab.power.socketPath)}`,
    );
    await lab.systole('n1', '--force', 'configure', 'load', 'replace', rest);
    const stops = (): readonly string[] => [
      ...new Set(lab.log.flatMap(({ msg }) => /^stop of db on n. \w+/.exec(msg)?.[0] ?? [])),
    ];
    await lab.until('all instances have answered', () => stops().length === 3);
    expect(stops().toSorted()).toEqual(['n1', 'n2', 'n3'].map((node) => `stop of db on ${node} done`));
  }, 240_000);
});
