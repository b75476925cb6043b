/** What a promotable agent reports about its replicas, as an operator sees it on real daemons. */
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster } from './cluster.ts';

const receiver = '10.77.0.250';

const configuration = `
primitive db ocf:systole:stateful params state=/run/db op monitor interval=1s role=Promoted op monitor interval=1100ms role=Unpromoted
clone dbs db meta promotable=true
alert chat systole:webhook meta digest=1s summary=2s to http://${receiver}:8000/hook
property fencing-enabled=false
`;

const options = { ...skipIf(notHere), timeout: 400_000 };

test('a broken replica is reported, alerted and waited for', options, async () => {
  let alerts = '';
  const beforeDaemons = async (lab: Lab): Promise<void> => {
    const program = [process.execPath, join(root, 'test/lab/message-receiver.ts'), receiver, '8000', '2525'];
    lab.client.start(program, (line) => (alerts = line));
    await lab.until('the receiver listens', () => alerts === '"ready"');
  };
  await using cluster = await openCluster(configuration, { settings: { timing: { profile: 'wan' } }, beforeDaemons });
  const { lab } = cluster;
  const replicate = (node: string, line: string): Promise<string> =>
    lab.machine(node).run('sh', '-c', `echo '${line}' >/run/db.replication`);
  const shows = (pattern: RegExp): Promise<string> =>
    lab.until(
      `the status matches ${pattern}`,
      async () => {
        const { stdout } = await lab.trySystole('n1', ['status']);
        return pattern.test(stdout) ? stdout : undefined;
      },
      60_000,
    );
  const alerted = (text: string): Promise<unknown> =>
    lab.until(`the alert "${text}"`, () => alerts.includes(text), 90_000);
  await shows(/Promoted/);
  await lab.systole('n1', '--wait', 'resource', 'move', 'dbs', 'n1');
  await shows(/Cluster is healthy[^]*in sync[^]*in sync/);

  await replicate('n3', 'broken 45s the disk of /data is full');
  await replicate('n2', 'catching-up 2097152B');
  expect(
    await shows(/Would not survive the loss of n1: db could not be promoted.*disk of \/data is full/),
  ).not.toContain('Cluster is healthy');
  expect((await lab.trySystole('n2', ['status', 'simple'])).code).toBe(1);
  await alerted('the replica of db on n3 is broken: the disk of /data is full');

  expect((await lab.trySystole('n1', ['--wait=3s', 'resource', 'move', 'dbs', 'n2'])).stderr).toMatch(
    /waiting up to 3 s[^]*error: .*Wait until it is in sync/,
  );

  // The wait ends at its timeout, and only a forced drain then leaves the service without a primary.
  const drain = ['--wait=3s', 'node', 'standby', 'n1'];
  expect((await lab.trySystole('n1', drain)).stderr).toMatch(
    /waiting up to 3 s[^]*error: .*promoted on n2.*Wait until it is in sync.*--force/,
  );
  const { stderr } = await lab.trySystole('n1', ['--force', ...drain]);
  expect(stderr).toMatch(/warning: .*n1 has the only current copy of db/);
  await shows(/dbs has no primary.*no replica is in sync/);
  await lab.systole('n1', '--wait', 'node', 'online', 'n1');
  await shows(/Promoted +n1/);

  const standby = lab.trySystole('n1', ['--wait', 'node', 'standby', 'n1']);
  await replicate('n2', 'in-sync');
  const drained = await standby;
  expect(drained.code, drained.stderr).toBe(0);
  await shows(/Promoted +n2/);

  await replicate('n3', 'in-sync');
  await alerted('the replica of db on n3 is in sync again');
  expect(alerts).not.toMatch(/on n2 is (?:broken|in sync again)/);
});
