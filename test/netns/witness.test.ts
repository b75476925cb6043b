import { existsSync } from 'node:fs';
import { chmod, mkdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { run } from '../lab/command.ts';
import { labProgram } from '../lab/programs.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster, type TestCluster } from './cluster.ts';

const service = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off op monitor interval=60s
primitive address ocf:systole:vip params ip=10.77.0.100 cidr_netmask=24 nic=eth0 op monitor interval=2s timeout=10s
rsc_defaults resource-stickiness=100
property fencing-enabled=true
`;

describe('two nodes with a disk witness', skipIf(notHere), () => {
  test('keep running when one is lost, because the disk votes for the other', async () => {
    const systoled = labProgram('systoled');
    await using cluster = await openCluster(service, {
      nodes: ['n1', 'n2'],
      quorum: { device: { disk: '../witness' } },
      beforeDaemons: async (lab) => {
        await truncate(await lab.file('witness', ''), 4 * 1024 * 1024);
        await lab.file('make.yaml', '');
        const links = [{ address: '127.0.0.1', multicast: '239.255.77.1' }];
        const quorum = { device: { disk: 'witness' } };
        const path = join(lab.folder, 'make.yaml');
        await writeFile(path, JSON.stringify({ cluster: 'lab', node: 'n1', nodes: ['n1', 'n2'], links, quorum }));
        await run([systoled, '--config', path, '--make-witness']);
      },
    });
    const first = await cluster.runsOn('address');
    const survivor = first === 'n1' ? 'n2' : 'n1';
    // A drain does not rely on the last periodic check of the witness.
    const disk = join(cluster.lab.folder, 'witness');
    await rename(disk, `${disk}.away`);
    const drain = await cluster.lab.trySystole(survivor, [
      'cluster',
      'replace',
      first,
      '--drain',
      '--trust-fence-devices',
    ]);
    expect(drain).toMatchObject({ code: 1, stderr: expect.stringContaining('witness') as string });
    await rename(`${disk}.away`, disk);
    await cluster.lab.powerOff(first);
    expect(await cluster.runsOn('address', survivor, first)).toBe(survivor);
    expect(cluster.watch.overlaps()).toEqual([]);
    expect((await cluster.status(survivor)).quorate).toBe(true);
  });
});

const server = '10.77.0.250';
const pair = { nodes: ['n1', 'n2'], quorum: { two_node: 'auto' } };
const add = ['quorum', 'device', 'add'];

/** Returns the URL, and a file whose existence makes the server ignore conditions. */
async function startWitnessServer(lab: Lab): Promise<{ readonly url: string; readonly flag: string }> {
  const flag = join(lab.folder, 'ignore-conditions');
  const lines: string[] = [];
  const program = join(root, 'test/lab/witness-server.ts');
  lab.client.start([process.execPath, program, server, '8080', flag], (line) => lines.push(line));
  await lab.until('the witness listens', () => lines.includes('listening'), 30_000);
  return { url: `http://${server}:8080/lab`, flag };
}

/** Restarts each node as soon as the other is back. */
async function expectRollingRestart(cluster: TestCluster): Promise<void> {
  const { lab } = cluster;
  for (const [node, other] of [
    ['n2', 'n1'],
    ['n1', 'n2'],
  ] as const) {
    const logged = lab.log.length;
    await lab.signalDaemon(node, 'TERM');
    await lab.daemon(node).ended;
    expect(await cluster.runsOn('address', other, node)).toBe(other);
    expect(lab.log.slice(logged).filter((line) => line.node === other && line.event === 'quorum.lost')).toEqual([]);
    lab.restartDaemon(node);
    await lab.settled(pair.nodes);
  }
}

async function expectFailover(cluster: TestCluster): Promise<void> {
  const first = await cluster.runsOn('address');
  const survivor = first === 'n1' ? 'n2' : 'n1';
  await cluster.lab.powerOff(first);
  expect(await cluster.runsOn('address', survivor, first)).toBe(survivor);
  expect(await cluster.lab.systole(survivor, 'quorum', 'status')).toContain('votes for this partition');
  expect(cluster.watch.overlaps()).toEqual([]);
}

describe('a witness that is added to two running nodes', skipIf(notHere), () => {
  test('is refused unless its server can vote, and then carries a rolling restart', async () => {
    await using cluster = await openCluster(service, pair);
    const { lab } = cluster;
    const { url, flag } = await startWitnessServer(lab);
    await writeFile(flag, '');
    expect((await lab.trySystole('n1', [...add, 'http', url])).stderr).toContain('the server ignores If-Match');
    if (existsSync('/usr/sbin/nginx')) {
      const dav = join(lab.folder, 'dav');
      await mkdir(dav);
      const http = `access_log off; client_body_temp_path ${dav}; server { listen ${server}:8081; root ${dav}; dav_methods PUT; }`;
      const file = await lab.file('nginx.conf', `user root; pid ${dav}/pid; events {} http { ${http} }`);
      await lab.client.run('sh', '-c', 'nginx -e "$1/log" -c "$2" >/dev/null 2>&1', 'sh', dav, file);
      const refused = await lab.trySystole('n1', [...add, 'http', `http://${server}:8081/lab`]);
      expect(refused.stderr).toContain('the server does not support conditional writes');
    }
    expect((await cluster.status()).quorate).toBe(true);
    expect(await lab.systole('n2', 'quorum', 'status')).not.toContain('witness');

    await rm(flag);
    await lab.systole('n1', ...add, 'http', url);
    await expectRollingRestart(cluster);
  });

  test('on a disk is initialized, and carries a rolling restart and a failover', async () => {
    await using cluster = await openCluster(service, pair);
    const disk = await cluster.lab.file('witness', '');
    await truncate(disk, 4 * 1024 * 1024);
    await cluster.lab.systole('n2', ...add, 'disk', disk);
    await expectRollingRestart(cluster);
    await expectFailover(cluster);
  });

  test('is reported everywhere if it later ignores conditions', async () => {
    await using cluster = await openCluster(service, pair);
    const { lab } = cluster;
    const { url, flag } = await startWitnessServer(lab);
    // Alert agents run unprivileged.
    await chmod(lab.folder, 0o755);
    const alerts = await lab.file('alerts', '');
    await chmod(alerts, 0o666);
    const agent = join(lab.folder, 'alert');
    await writeFile(agent, `#!/bin/sh\nenv >>${alerts}\n`, { mode: 0o755 });
    await lab.systole('n1', 'configure', 'alert', 'log', agent, 'to', alerts);
    await lab.systole('n1', ...add, 'http', url);
    await writeFile(flag, '');
    const isReported = async (...command: readonly string[]): Promise<boolean> =>
      (await lab.trySystole('n2', command)).stdout.includes('the server ignores If-');
    for (const command of [['status'], ['quorum', 'status'], ['resilience']])
      await lab.until(`${command.join(' ')} reports it`, () => isReported(...command), 60_000, 1000);
    await lab.until('an alert is sent', async () => (await readFile(alerts, 'utf8')).includes('ignores If-'), 60_000);
    await rm(flag);
    await lab.until('it has recovered', async () => !(await isReported('status')), 60_000, 1000);
    await expectFailover(cluster);
  });

  test(
    'in S3 needs valid credentials, never shows them, and carries a failover',
    skipIf(needs('weed').unmet),
    async () => {
      await using cluster = await openCluster(service, pair);
      const { lab } = cluster;
      const [accessKey, secretKey] = ['LABACCESSKEY', 'lab/secret+key'];
      const identities = [{ name: 'lab', credentials: [{ accessKey, secretKey }], actions: ['Read', 'Write', 'List'] }];
      const config = await lab.file('s3.json', JSON.stringify({ identities }));
      await mkdir(join(lab.folder, 'weed'));
      const output: string[] = [];
      const options = [
        '-master.telemetry=false',
        '-master.volumeSizeLimitMB=8',
        '-volume.max=100',
        '-volume.minFreeSpace=0',
        '-s3',
        `-s3.config=${config}`,
      ];
      lab.client.start(['weed', 'server', `-ip=${server}`, `-dir=${join(lab.folder, 'weed')}`, ...options], (line) =>
        output.push(line),
      );
      const createBucket = `echo 's3.bucket.create -name quorum' | weed shell -master=${server}:9333 -filer=${server}:8888`;
      await lab.until(
        'the bucket exists',
        () =>
          lab.client.run('sh', '-c', createBucket).then(
            (out) => out.includes('created'),
            () => false,
          ),
        90_000,
        1000,
      );

      const url = `http://${server}:8333/quorum/lab (1)`;
      const credentials = await lab.file('s3', `aws_access_key_id = ${accessKey}\naws_secret_access_key = wrong`);
      const refusal = async (...more: readonly string[]): Promise<string> =>
        (await lab.trySystole('n1', [...add, 'http', url, ...more])).stderr;
      await lab.until('S3 responds', async () => (await refusal()).includes('status 403 (AccessDenied)'), 60_000, 1000);
      expect(await refusal('--s3-credentials', credentials)).toContain('status 403 (SignatureDoesNotMatch)');
      await writeFile(credentials, `aws_access_key_id = ${accessKey}\naws_secret_access_key = ${secretKey}`);
      // SeaweedFS answers requests before it has a volume to write to.
      const isWritable = async (): Promise<boolean> =>
        (await lab.trySystole('n1', ['--dry-run', ...add, 'http', url, '--s3-credentials', credentials])).code === 0;
      await lab.until('S3 stores objects', isWritable, 60_000, 1000).catch((error: unknown) => {
        throw new Error(`SeaweedFS logged:\n${output.slice(-30).join('\n')}`, { cause: error });
      });
      await lab.systole('n1', ...add, 'http', url, '--s3-credentials', credentials);

      await expectRollingRestart(cluster);
      const shown = JSON.stringify([await cluster.status(), await lab.systole('n1', 'quorum', 'status')]);
      await expectFailover(cluster);
      for (const secret of [accessKey, secretKey]) expect(`${shown}${JSON.stringify(lab.log)}`).not.toContain(secret);
    },
  );
});
