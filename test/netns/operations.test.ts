/** Operations that outlive their client and the DC, and changes that arrive at the same moment. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { routes } from '@systole/api';
import { type Cib, type Configuration, diff } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { sleep, until } from '../lab/command.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const nodes = ['n1', 'n2', 'n3'];
const names = ['restarted', 'moved', 'relocated'];

const configuration = `
primitive power stonith:fence_netns params socket=POWER op monitor interval=60s
${names.map((name) => `primitive ${name} ocf:trial:gated params folder=FOLDER op stop timeout=1h meta target-role=Stopped`).join('\n')}
rsc_defaults resource-stickiness=1000
`;

describe('the cluster', skipIf(notHere), () => {
  test('finishes a restart, a move and a relocation after their shells and the DC have died', async () => {
    await using cluster = await openCluster(configuration, { agents: [join(import.meta.dirname, 'agents')] });
    const { lab } = cluster;
    const { dc = '' } = await lab.settled(nodes);
    const [home = '', other = ''] = nodes.filter((name) => name !== dc);
    const script = async (...lines: readonly string[]) =>
      expect(await lab.trySystole(home, ['--wait=60', '-f', '-'], lines.join('\n'))).toMatchObject({ code: 0 });
    await script(
      ...names.map((name) => `configure location ${name}-home ${name} 10: ${home}`),
      `resource start ${names.join(' ')}`,
      'configure delete moved-home',
      `configure location relocated-away relocated 20: ${other}`,
    );
    const before = await lab.systole(home, 'configure', 'show');

    const logFile = join(lab.folder, 'log');
    const log = (): readonly string[] => (existsSync(logFile) ? readFileSync(logFile, 'utf8').split('\n') : []);
    rmSync(logFile);
    for (const [name, command, signal] of [
      ['restarted', 'restart restarted', 'SIGHUP'],
      ['moved', `move moved ${other}`, 'SIGKILL'],
      ['relocated', 'relocate run', 'SIGTERM'],
    ] as const) {
      writeFileSync(join(lab.folder, `${name}.stop`), '');
      const shell = lab.startSystole(dc, ['resource', ...command.split(' ')], () => undefined);
      await until(`${name} is stopping`, () => log().includes(`begin stop ${name} ${home}`), 30_000);
      shell.process.kill(signal);
      await shell.ended;
    }
    await lab.powerOff(dc);
    for (const name of names) rmSync(join(lab.folder, `${name}.stop`));

    await lab.settled([home, other]);
    expect(
      log()
        .filter((line) => line.startsWith('end start'))
        .toSorted(),
    ).toEqual([`end start moved ${other}`, `end start relocated ${other}`, `end start restarted ${home}`]);
    expect(await lab.systole(home, 'configure', 'show')).toBe(before);
  });

  test('refuses a bad parameter and one of two changes that are invalid together, but no unrelated changes', async () => {
    const lab = await Lab.open({ nodes, timing: { profile: 'wan' } });
    try {
      await Promise.all(nodes.map((node) => lab.startDaemon(node)));
      await lab.settled(nodes, 180_000);
      const statements = ['primitive a ocf:systole:dummy', 'primitive b ocf:systole:dummy'];
      await lab.trySystole('n1', ['configure'], statements.join('\n'));
      const { cib } = await lab.ask<{ readonly cib: Cib }>('n1', 'GET', routes.getCib.path);
      const change = (node: string, edit: Partial<Configuration>): Promise<unknown> =>
        lab.ask(node, 'POST', routes.changeConfiguration.path, {
          change: diff(cib, { ...cib, configuration: { ...cib.configuration, ...edit } }),
        });

      // Nothing is delivered while a member is paused, so both changes are checked against the same CIB.
      await lab.signalDaemon('n3', 'STOP');
      const both = Promise.allSettled([
        change('n1', { constraints: [{ kind: 'order', id: 'ab', first: 'a', then: 'b' }] }),
        change('n2', { constraints: [{ kind: 'order', id: 'ba', first: 'b', then: 'a' }] }),
      ]);
      await sleep(300);
      await lab.signalDaemon('n3', 'CONT');
      const refusals = (await both).flatMap((one) => (one.status === 'rejected' ? [String(one.reason)] : []));
      expect(refusals).toEqual([expect.stringMatching(/a → b|b → a/)]);

      for (const dryRun of [[], ['--dry-run']])
        expect(await lab.trySystole('n2', [...dryRun, 'resource', 'param', 'a', 'set', 'delay', '5sec'])).toMatchObject(
          {
            code: 1,
            stderr: expect.stringContaining('ocf:systole:dummy rejects this configuration') as string,
          },
        );

      const writers = [...nodes, ...nodes].map(async (node, writer) => {
        for (let count = 0; count < 20; count += 1)
          await change(node, { tags: [{ id: `t${writer}-${count}`, members: ['a'] }] });
      });
      await Promise.all(writers);
      await lab.settled(nodes);
      const after = await lab.ask<{ readonly cib: Cib }>('n3', 'GET', routes.getCib.path);
      expect(after.cib.configuration.tags).toHaveLength(120);
    } finally {
      await lab.close();
    }
  });
});
