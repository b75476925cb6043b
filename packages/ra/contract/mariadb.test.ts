/** `ocf:systole:mariadb` with real servers: no failover or switchover loses an acknowledged write. */
import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { run, tryRun } from '../../../test/lab/command.ts';
import { skipIf } from '../../../test/support/needs.ts';
import { accounts, passwordFor } from '../agents/mariadb/accounts.ts';
import { a, b, c, hasMariadb, Servers } from './mariadb-servers.ts';

const stopping = (node: string) => ({ notify_stop_uname: node });

describe('MariaDB servers', { ...skipIf(hasMariadb.unmet), timeout: 300_000 }, () => {
  test('promote the only voter that has the last commits, although they are still in its relay log', async () => {
    const servers = await Servers.replicating([a, b, c]);
    await servers.sql(b, 'STOP SLAVE IO_THREAD');
    await servers.sql(c, 'STOP SLAVE SQL_THREAD');
    await servers.insert(a, 100);
    await servers.crash(a);
    expect([await servers.rows(c), (await servers.act(b, 'promote')).code]).toEqual([0, 1]);
    await servers.must(c, 'promote');
    expect(await servers.rows(c)).toBe(100);
    await servers.untilInSync(c, b);
    await servers.insert(c);
    await servers.must(c, 'demote');
    await expect(servers.insert(c)).rejects.toThrow('read-only');
    await servers.must(b, 'promote');
    expect(await servers.rows(b)).toBe(101);
    await servers.untilInSync(b, c);
  });

  test('continue alone only once that is recorded, and keep those commits through a crash', async () => {
    const servers = await Servers.replicating([a, b]);
    await servers.crash(b);
    const { outcome } = await servers.waitingInsert(a);
    await servers.untilInSync(a);
    expect(await outcome).toBe('acknowledged');
    await servers.insert(a, 20);
    await servers.crash(a);
    for (const node of [b, a]) await servers.must(node, 'start');
    expect((await servers.act(b, 'promote')).code).toBe(1);
    await servers.must(a, 'promote');
    expect(await servers.rows(a)).toBe(21);
    await servers.untilInSync(a, b);

    await servers.sql(a, 'SET GLOBAL rpl_semi_sync_master_enabled = OFF');
    await servers.act(a, 'monitor');
    await servers.sql(b, 'STOP SLAVE IO_THREAD');
    const waiting = await servers.waitingInsert(a);
    await servers.act(a, 'demote');
    expect(await waiting.outcome).toBe('failed');
    const privileged = await servers.waitingInsert(a, 'insistent');
    await servers.must(a, 'stop');
    expect(await privileged.outcome).toBe('failed');
  });

  test('do not trust a standby whose relay log an operator has discarded', async () => {
    const servers = await Servers.replicating([a, b]);
    await servers.sql(b, 'STOP SLAVE SQL_THREAD');
    await servers.insert(a, 10);
    await servers.crash(a);
    for (const statement of ['STOP SLAVE', 'START SLAVE']) await servers.sql(b, statement);
    expect((await servers.act(b, 'promote')).reason).toContain(`waiting for ${a}`);
  });

  test('apply the relay log of a restarted standby when its promotion is forced', async () => {
    const servers = await Servers.replicating([a, b]);
    await servers.insert(a, 5);
    await servers.sql(b, 'STOP SLAVE SQL_THREAD');
    await servers.insert(a, 10);
    for (const node of [a, b]) await servers.crash(node);
    await servers.must(b, 'start');
    expect((await servers.act(b, 'promote')).code).toBe(1);
    servers.force(b);
    await servers.must(b, 'promote');
    expect(await servers.rows(b)).toBe(15);
    await servers.must(a, 'start');
    await servers.untilInSync(b, a);
    expect([await servers.rows(a), servers.kept(a)]).toEqual([15, []]);
  });

  test('replace a frozen primary, which rejoins without a copy and keeps the commit that it alone had', async () => {
    const servers = await Servers.replicating([a, b]);
    await servers.insert(a, 3);
    await servers.sql(b, 'STOP SLAVE IO_THREAD');
    const { outcome } = await servers.waitingInsert(a);
    await servers.withServer(a, ({ instance }) => Promise.resolve(instance.signal('SIGSTOP')));
    servers.parameters['response_timeout'] = '1';
    expect(await servers.act(a, 'monitor')).toEqual({ code: 9, reason: 'MariaDB does not respond within 1 s' });
    servers.parameters['response_timeout'] = '20';
    await servers.must(a, 'demote', stopping(a));
    expect(await outcome).toBe('failed');
    await servers.must(b, 'promote');
    await servers.insert(b, 2);
    await servers.must(a, 'start');
    const started = servers.processOf(a);
    await servers.untilInSync(b, a);
    expect([await servers.rows(a), servers.processOf(a)]).toEqual([5, started]);
    const kept = readFileSync(`${servers.kept(a).join()}/transactions.sql`, 'utf8');
    expect(kept.match(/### INSERT INTO `shop`.`orders`\n.*\n.*/gu)).toEqual([expect.stringContaining('@1=4')]);
  });

  test('refuse writes without a standby in strict mode, until a blank node has its copy', async () => {
    const servers = await Servers.replicating([a, b]);
    Object.assign(servers.parameters, { strict: 'true', max_lag: '3' });
    await servers.crash(b);
    const { outcome } = await servers.waitingInsert(a);
    await servers.monitorUntil([a], 'it is read-only', async () => (await servers.act(a, 'monitor')).code === 191);
    expect(await outcome).toBe('failed');
    await expect(servers.insert(a)).rejects.toThrow('read-only');
    await run(['rm', '-r', `${servers.work}/${b}`]);
    await servers.must(b, 'start');
    await servers.untilInSync(a, b);
    expect(await servers.act(a, 'monitor')).toEqual({ code: 8 });
    await servers.insert(a);
  });

  test('fail over from a full disk, but keep the last server running', async () => {
    const servers = await Servers.open([a, b]);
    for (const node of [a, b]) {
      await run(['mount', '--mkdir', '-t', 'tmpfs', '-o', 'size=320M', 'tmpfs', `${servers.work}/${node}`]);
      onTestFinished(async () => void (await run(['umount', '-l', `${servers.work}/${node}`])));
      await servers.must(node, 'start');
    }
    await servers.createShop(a);
    await servers.must(a, 'promote');
    await servers.untilInSync(a, b);
    await servers.insert(a, 3);
    const fill = (node: string) => tryRun(['dd', 'if=/dev/zero', `of=${servers.work}/${node}/filler`, 'bs=1M']);
    const full = (node: string) => `the disk of ${servers.work}/${node} is full`;
    await fill(a);
    expect(await servers.act(a, 'monitor')).toEqual({ code: 9, reason: full(a) });
    await servers.must(a, 'demote', stopping(a));
    expect(await servers.act(a, 'start')).toEqual({ code: 1, reason: full(a) });
    await servers.must(a, 'stop');
    await servers.must(b, 'promote');
    await fill(b);
    expect(await servers.act(b, 'monitor')).toEqual({ code: 191, reason: `unavailable: ${full(b)}` });
    expect(await servers.rows(b)).toBe(3);
  });

  test('reveal no password in their arguments, the attributes, the log, or a file that other users can read', async () => {
    const servers = await Servers.replicating([a, b]);
    const passwords = (Object.keys(accounts) as (keyof typeof accounts)[]).map((one) => passwordFor(one, 'secret'));
    const readable = await run([
      'find',
      servers.work,
      '-type',
      'd',
      '!',
      '-perm',
      '-o=x',
      '-prune',
      '-o',
      '-type',
      'f',
      '-perm',
      '-o=r',
      '-print',
    ]);
    const paths = [
      ...readable.split('\n').filter((path) => path !== ''),
      ...[a, b].map((node) => `/proc/${Number.parseInt(servers.processOf(node), 10)}/cmdline`),
    ];
    expect(paths.length).toBeGreaterThan(2);
    const reveals = (text: string): boolean => passwords.some((one) => text.includes(one));
    expect(paths.filter((path) => reveals(readFileSync(path, 'latin1')))).toEqual([]);
    expect(servers.log.filter(reveals)).toEqual([]);
  });
});
