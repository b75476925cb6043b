import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster } from './cluster.ts';

const agents = [join(root, 'test', 'netns', 'agents')];
const fencing = 'primitive power stonith:fence_netns params socket=POWER\nproperty fencing-enabled=true\n';
const fussy = 'primitive db ocf:trial:fussy params broken=FOLDER/broken op monitor interval=10s\n';

describe('a configuration error', skipIf(notHere), () => {
  test('fences one node, then blocks the resource, also under a new DC and after that node has returned', async () => {
    await using cluster = await openCluster(fencing, { agents });
    const { lab } = cluster;
    const nodes = ['n1', 'n2', 'n3'];
    const { dc: first = '' } = await lab.settled(nodes);
    const [second = '', third = ''] = nodes.filter((node) => node !== first);
    const places = `location first db 50: ${first}\nlocation second db 40: ${second}\n`;
    const file = await lab.file('db.crm', fussy.replace('FOLDER', lab.folder) + places);
    await lab.systole(third, 'configure', 'load', 'update', file);
    expect(await cluster.runsOn('db')).toBe(first);
    await writeFile(join(lab.folder, 'broken'), '');

    await lab.systole(third, 'node', 'standby', first);
    expect(await cluster.runsOn('db', third, first)).toBe(second);
    await lab.settled([third, second, first], 120_000);
    await lab.systole(third, 'node', 'standby', second);
    const blocked = `db is blocked on ${second} and may still be running there; ${second} was not fenced`;
    await lab.until('the returned node reports the block', async () =>
      JSON.stringify((await lab.status(first)) ?? '').includes(blocked),
    );
    await lab.settled(nodes);
    expect(lab.log.filter(({ msg }) => msg.startsWith(`start of db on ${third}`))).toEqual([]);

    await rm(join(lab.folder, 'broken'));
    await lab.systole(third, 'resource', 'cleanup', 'db');
    expect(await cluster.runsOn('db', third, second)).toBe(third);
    const fenced = lab.log.filter(({ event }) => event === 'fencing.requested').map((line) => line['target']);
    expect(new Set(fenced)).toEqual(new Set([first]));
  }, 240_000);

  test('does not arise when a clone is deleted whose agent reads its own definition', async () => {
    const clone = 'primitive db ocf:trial:fussy params meta=notify\nclone dbs db meta notify=true\n';
    await using cluster = await openCluster(fencing + clone, { agents });
    const { lab } = cluster;
    await lab.until(
      'all instances run',
      async () =>
        (await cluster.status()).resources.filter(({ role }) => role === 'Started').flatMap(({ nodes }) => nodes)
          .length === 4,
    );
    const rest = await lab.file(
      'rest.crm',
      `node n1\nnode n2\nnode n3\n${fencing.replace('POWER', lab.power.socketPath)}`,
    );
    await lab.systole('n1', '--force', 'configure', 'load', 'replace', '--prune', rest);
    const stops = (): readonly string[] => [
      ...new Set(lab.log.flatMap(({ msg }) => /^stop of db on n. \w+/.exec(msg)?.[0] ?? [])),
    ];
    await lab.until('all instances have answered', () => stops().length === 3);
    expect(stops().toSorted()).toEqual(['n1', 'n2', 'n3'].map((node) => `stop of db on ${node} done`));
  }, 240_000);
});
