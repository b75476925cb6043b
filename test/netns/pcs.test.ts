/** The distribution's `pcs` manages a Systole cluster through the helper programs. */
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Finished } from '../lab/command.ts';
import { pacemakerNames } from '../lab/pacemaker-names.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const pcs = '/usr/sbin/pcs';
/** pcs validates `crm_mon`'s output against this schema. */
const schema = '/usr/share/pacemaker/api/api-result.rng';
/** The directory in which pcs looks for Pacemaker's daemons. */
const daemons = '/usr/lib/pacemaker';
const lacking = [pcs, schema, daemons, '/etc/corosync'].find((path) => !existsSync(path));
const reason = notHere ?? (lacking === undefined ? undefined : `no ${lacking}: apt install pcs pacemaker`);

const configuration = `
primitive dummy ocf:systole:dummy op monitor interval=10s
property stonith-enabled=false
rsc_defaults resource-stickiness=10
`;

test('pcs creates, moves, changes and removes resources', { ...skipIf(reason), timeout: 600_000 }, async () => {
  using names = pacemakerNames();
  await using cluster = await openCluster(configuration, { prepare: names.prepare, nodes: ['n1', 'n2'] });
  const { lab } = cluster;
  await lab.settled(['n1', 'n2']);
  const call = (line: string): Promise<Finished> =>
    lab.machine('n1').tryRun([pcs, ...line.split(' ')], { timeoutMs: 90_000 });
  const done = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await call(line);
    if (code !== 0) throw new Error(`pcs ${line} exited with ${code}: ${stdout}${stderr}\n${await lab.describe()}`);
    return stdout + stderr;
  };

  const created = await done('resource create web ocf:heartbeat:Dummy op monitor interval=11s --wait=60');
  expect(created).toMatch(/'web' is running on node/u);
  await done('resource create late ocf:heartbeat:Dummy --group pair');
  await done('resource create st ocf:pacemaker:Stateful promotable notify=true');
  await done('constraint colocation add web with late');
  await done('resource meta web migration-threshold=3');
  expect(await done('resource disable web --wait=60')).toMatch(/'web' is not running/u);
  expect(await done('resource enable web --wait=60')).toMatch(/'web' is running/u);
  await done('node standby n2 --wait=60');
  expect(await done('status nodes')).toMatch(/Standby: n2/u);
  await done('node unstandby n2');

  // These read the cluster name and the node list from corosync.conf.
  await done('constraint location web prefers n1=5');
  expect(await done('status')).toContain('Cluster name: lab');
  expect(JSON.parse(await done('cluster config --output-format=json'))).toMatchObject({
    cluster_name: 'lab',
    nodes: [{ name: 'n1' }, { name: 'n2' }],
  });

  // These simulate the change on a copy of the CIB first.
  expect(await done('resource move pair n2')).toMatch(/'pair' is running on node 'n2'/u);
  expect(await lab.systole('n1', 'configure', 'show')).not.toContain('cli-prefer');
  const unsafe = await call('resource disable pair --safe');
  expect(unsafe).toMatchObject({ code: 1, stderr: expect.stringContaining('web') as string });

  // Playbooks start with options and fence devices, which pcs accepts only if the metadata lists them.
  await done('property set maintenance-mode=true');
  expect(await done('property config')).toMatch(/maintenance-mode: true/u);
  await done('property set maintenance-mode=');
  expect(await call('property set no-such-option=1')).toMatchObject({ code: 1 });
  await done(`stonith create power fence_netns socket=${lab.power.socketPath} pcmk_host_list=n1,n2`);
  expect(await done('stonith config')).toMatch(/pcmk_host_list=n1,n2/u);
  await done('stonith history');

  // The commands that Puppet runs with its crmsh provider.
  const shell = (script: string): Promise<string> =>
    lab.machine('n1').run('sh', '-ec', `export XDG_STATE_HOME=/run PATH=/usr/sbin:$PATH; ${script}`);
  await shell('crm_shadow --batch --create next; CIB_shadow=next crm configure primitive extra Dummy');
  await shell('CIB_shadow=next crm_attribute --name batch-limit --update 77');
  expect(await shell('CIB_shadow=next cibadmin --query')).toMatch(/value="77"[^]*id="extra"/u);
  expect(await shell('cibadmin --query')).not.toMatch(/value="77"|id="extra"/u);
  expect(await shell('crm_shadow --force --commit next; crm configure show xml')).toMatch(/<cib [^]*id="extra"/u);

  // A restart on one node leaves the promoted instance on the other node alone.
  const promoted =
    /on: (\w+) Promoted/u.exec(await shell('crm_resource --wait; crm_resource --locate -r st-clone'))?.[1] ?? '';
  const other = promoted === 'n1' ? 'n2' : 'n1';
  const history = (node: string): Promise<string> => shell(`crm_resource --list-all-operations -r st -N ${node}`);
  const [untouched, restarted] = [await history(promoted), await history(other)];
  await done(`resource restart st-clone ${other}`);
  expect(await history(promoted)).toBe(untouched);
  expect(await history(other)).not.toBe(restarted);

  expect((await call('resource debug-monitor st')).stdout).toMatch(/Operation force-check for st .* returned [08] /u);
  await shell('crm_resource --fail -r late -N n2; crm_resource --wait');
  expect(await shell('crm_failcount --query --quiet -r late -N n2')).toMatch(/^1$/mu);
  await done('resource cleanup pair');
  expect(await shell('crm_failcount --query --quiet -r late -N n2')).toMatch(/^0$/mu);

  await done('resource delete late');
  const status = await done('status');
  expect(status).toMatch(/Clone Set: st-clone \[st\] \(promotable\)/u);
  expect(status).not.toMatch(/late\t/u);
  expect((await call('resource delete late')).code).toBe(1);
});
