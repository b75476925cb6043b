/** No output of a real cluster contains a secret, except for the commands that save the configuration. */
import { describe, expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

/** Every secret contains this word. */
const canary = 'Zebra';
const service = [
  '--command',
  'sh /run/shop',
  '--stateless',
  '--env',
  `PAYMENTS=${canary} 'one'`,
  '--env',
  `DSN=https://${canary}2@errors.invalid/1`,
];
const check = `SESAME=${canary}3 sh /run/check -H 'Sesame: ${canary}4'`;

describe('secrets', skipIf(notHere), () => {
  test('appear in no output, and survive saving and loading', { timeout: 300_000 }, async () => {
    await using cluster = await openCluster('property fencing-enabled=false', { nodes: ['n1'] });
    const { lab } = cluster;
    const sh = (script: string): Promise<string> => lab.machine('n1').run('sh', '-c', script);
    const outputs: string[] = [];
    const run = async (code: number, ...words: readonly string[]): Promise<string> => {
      const { stdout, stderr, ...result } = await lab.trySystole('n1', words);
      expect(result.code, `${words.join(' ')}\n${stdout}${stderr}`).toBe(code);
      outputs.push(stdout, stderr);
      return stdout + stderr;
    };
    await sh(`echo 'echo "$PAYMENTS $DSN"; exec sleep 1000' >/run/shop
      echo '[ ! -e /run/broken ] || { echo "denied: $SESAME $2" >&2; exit 1; }' >/run/check`);

    await run(0, '--dry-run', 'service', 'add', 'shop', ...service, '--check', check);
    await run(0, '--json', '--dry-run', 'service', 'add', 'shop', ...service, '--check', check);
    const adding = run(0, 'service', 'add', 'shop', ...service, '--check', check);
    const progress = { isDone: false };
    void adding.finally(() => (progress.isDone = true)).catch(() => undefined);
    while (!progress.isDone)
      outputs.push(
        await sh('ps -eww -o args | grep "[s]ervice add"; true'),
        await lab.systole('n1', '--json', 'status'),
      );
    await adding;
    await run(0, '--force', 'service', 'set', 'shop', '--env', `PAYMENTS=${canary}5`);
    const database = ['configure', 'primitive', 'db', 'ocf:systole:dummy', 'meta', `passwd=k'9$ ${canary}6`];
    await run(0, '--force', '--dry-run', ...database);
    await run(0, '--force', ...database);
    await run(0, 'configure', 'alert', 'chat', 'systole:webhook', 'to', `http://127.0.0.1:1/${canary}7`);
    await run(0, 'node', 'attribute', 'n1', 'set', 'api-token', `${canary}8`);
    await run(0, 'node', 'status-attr', 'n1', 'set', 'api-token', `${canary}9`);
    await run(1, 'alert', 'test');
    await sh('touch /run/broken');
    await expect
      .poll(() => lab.systole('n1', 'status'), { timeout: 60_000, interval: 1000 })
      .toContain('denied: ****** Sesame: ******');
    await sh('rm /run/broken');

    for (const line of [
      'status full',
      '--json status',
      'service show shop',
      'resource logs shop',
      'explain shop',
      'history events',
      'history changes',
      'history diff 2',
      '--json history diff 2',
      'history show',
      '--json service show shop',
      `report ${lab.folder}/report.tar.gz`,
    ])
      await run(0, ...line.split(' '));
    outputs.push(
      await sh(`mkdir /run/report && tar -C /run/report -xzf ${lab.folder}/report.tar.gz && grep -r '' /run/report`),
    );
    expect(outputs.join('\n').match(new RegExp(`.{0,200}${canary}.{0,20}`, 'g')) ?? []).toEqual([]);

    const saved = await lab.systole('n1', 'configure', 'save', '-');
    expect(saved).toContain(`${canary}6`);
    expect(await run(0, 'configure', 'load', 'update', await lab.file('saved.crm', saved))).toContain(
      'nothing to change',
    );
    const masked = await lab.file('masked.crm', await sh('cat /run/report/*/configuration.crm'));
    const refused = await lab.trySystole('n1', ['--force', 'configure', 'load', 'update', masked]);
    expect(refused.stderr).toContain('cannot be stored in place of a secret');
    expect(await lab.systole('n1', 'configure', 'save', '-')).toBe(saved);
  });
});
