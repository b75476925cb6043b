/** What a promotable agent reports about its replicas, as an operator sees it on real daemons. */
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { tooSlow } from '../support/tier.ts';
import { notHere, openCluster } from './cluster.ts';

const configuration = `
primitive db ocf:systole:stateful params state=/run/db op monitor interval=1s role=Promoted op monitor interval=1100ms role=Unpromoted
clone dbs db meta promotable=true
location home dbs role=Promoted 1: n1
alert log FOLDER/alert
property fencing-enabled=false
`;

test(
  'a broken replica is reported, alerted and waited for',
  { ...skipIf(tooSlow, notHere), timeout: 300_000 },
  async () => {
    await using cluster = await openCluster(configuration, {
      settings: { timing: { profile: 'wan' } },
      beforeDaemons: async ({ folder }) => {
        const script = `#!/bin/sh\necho "$CRM_alert_node $CRM_alert_attribute_name $CRM_alert_attribute_value" >>${folder}/alerts\n`;
        writeFileSync(join(folder, 'alert'), script, { mode: 0o755 });
        writeFileSync(join(folder, 'alerts'), '', { mode: 0o666 });
        chmodSync(join(folder, 'alerts'), 0o666);
      },
    });
    const { lab } = cluster;
    const replicate = (node: string, line: string) =>
      lab.machine(node).run('sh', '-c', `echo '${line}' >/run/db.replication`);
    const shows = (pattern: RegExp): Promise<string> =>
      lab.until(`the status matches ${pattern}`, async () => {
        const { stdout } = await lab.trySystole('n1', ['status']);
        return pattern.test(stdout) ? stdout : undefined;
      });
    const alerted = (line: string) =>
      lab.until(`the alert "${line}"`, () => readFileSync(join(lab.folder, 'alerts'), 'utf8').includes(line), 90_000);
    await lab.systole('n1', '--wait', 'resource', 'move', 'dbs', 'n1');
    await lab.systole('n1', '--wait', 'resource', 'clear', 'dbs');
    await shows(/Cluster is healthy[^]*Promoted +n1[^]*in sync/);

    // The attribute is lost with the daemon's membership, and the agent has to restore it.
    await replicate('n3', 'broken 45s the disk of /data is full');
    await replicate('n2', 'catching-up 2097152B');
    const degraded = await shows(/Would not survive the loss of n1: db could not be promoted.*disk of \/data is full/);
    console.log(degraded);
    expect(degraded).not.toContain('healthy');
    expect((await lab.trySystole('n2', ['status', 'simple'])).code).toBe(1);
    await alerted('n3 #replication-db broken: the disk of /data is full');

    const forced = await lab.trySystole('n1', ['--dry-run', 'node', 'standby', 'n1']);
    expect(forced.stderr).toContain('n1 has the only current copy of db');
    const lines: string[] = [];
    console.log(forced, await lab.trySystole('n1', ['explain', 'dbs']));
    const standby = lab.trySystole('n1', ['--wait', 'node', 'standby', 'n1']);
    await new Promise((resolve) => setTimeout(resolve, 8000));
    await replicate('n2', 'in-sync');
    console.log(await standby, lines);
    await shows(/Promoted +n2/);
    await lab.systole('n1', '--wait', 'node', 'standby', 'n2').catch(console.log);
    console.log(await shows(/no primary/));
    await lab.systole('n1', '--wait', 'node', 'online', 'n2');

    await replicate('n3', 'in-sync');
    await alerted('n3 #replication-db in-sync');
    console.log(await lab.trySystole('n1', ['history', 'events', '1h']));
  },
);
