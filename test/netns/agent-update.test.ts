/** An agent is replaced while its resource runs, as by a package update. */
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const configuration = `
primitive power stonith:fence_netns params socket=POWER op monitor interval=60s
primitive web ocf:local:gated params folder=FOLDER level=1 op monitor interval=1s
location home web resource-discovery=exclusive inf: n1
`;

describe('an updated agent', skipIf(notHere), () => {
  test('restarts nothing, has its new metadata used, and recovers in place from a failed reload', async () => {
    const agents = await mkdtemp(join(tmpdir(), 'systole-agents-'));
    onTestFinished(() => rm(agents, { recursive: true }));
    const directory = join(agents, 'resource.d', 'local');
    await mkdir(directory, { recursive: true });
    const source = await readFile(join(import.meta.dirname, 'agents/resource.d/trial/gated'), 'utf8');
    const install = async (text: string): Promise<void> => {
      await writeFile(join(directory, '.new'), text, { mode: 0o755 });
      await rename(join(directory, '.new'), join(directory, 'gated'));
    };
    await install(source.replace('<action name="reload-agent" timeout="20s"/>', ''));
    await using cluster = await openCluster(configuration, { agents: [agents] });
    const { lab } = cluster;
    const operations = async (): Promise<readonly string[]> =>
      (await readFile(join(lab.folder, 'log'), 'utf8')).match(/(?<=^begin )\S+/gm) ?? [];
    const run = (...words: readonly string[]): Promise<string> => lab.systole('n1', '--wait=60', 'resource', ...words);
    expect(await cluster.runsOn('web')).toBe('n1');

    await install(source);
    await run('refresh', 'web');
    await run('param', 'web', 'set', 'level', '2');
    expect(await operations()).toEqual(['start', 'reload-agent']);

    await install(source.replace('reload-agent) [ -f "$state" ] || exit 7', 'reload-agent) exit 1'));
    await lab.systole('n1', 'resource', 'param', 'web', 'set', 'level', '3');
    await lab.until('web has restarted', async () => (await operations()).length >= 5, 60_000, 50);
    expect(await cluster.runsOn('web')).toBe('n1');
    expect(await operations()).toEqual(['start', 'reload-agent', 'reload-agent', 'stop', 'start']);
    expect(lab.log.map(({ msg }) => msg)).toContainEqual(expect.stringContaining('reload of web on n1 failed'));
  });
});
