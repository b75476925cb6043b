/** Follows the READMEs of the examples with Podman. A registry in the lab stands in for docker.io. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { AcknowledgedWrites } from '../lab/acknowledged-writes.ts';
import { run } from '../lab/command.ts';
import { debian13Root } from '../lab/debian-13.ts';
import { packImage } from '../lab/podman.ts';
import { attachSharedDisk, mirrorImage, packDebianImage } from '../lab/server-setup.ts';
import { describeExamples, ExampleCluster } from './example-cluster.ts';

describeExamples(() => {
  test('container keeps every acknowledged write through a crash, a move and a power cut', async () => {
    const install = { base: await debian13Root(), usesApt: true };
    await using cluster = await ExampleCluster.open('container', { nodes: ['n1', 'n2'], install });
    const { machines, lab } = cluster;
    const [image, diskFile] = [join(lab.folder, 'redis'), join(machines.shared, 'disk.img')];
    await packImage(image, { programs: ['/usr/bin/redis-server', '/usr/bin/redis-cli'] });
    const stopRegistry = await mirrorImage(machines, 'library/redis:7', `${image}.tar`);
    await run(['truncate', '-s', '256M', diskFile]);
    await using _disk = await attachSharedDisk(machines, diskFile, '/dev/disk/by-id/shared');
    await cluster.follow('Set up');
    stopRegistry();
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();

    const redis = 'REDISCLI_AUTH=secret timeout 2 redis-cli -e -h 10.77.0.100';
    const writes = new AcknowledgedWrites(lab.client, `${redis} sadd numbers $i`);
    await writes.continue();
    const first = await cluster.holderOf('container');
    const other = first === 'n1' ? 'n2' : 'n1';
    await cluster.sh(first, 'podman kill store');
    await writes.continue();
    await cluster.sh('n1', 'systole --wait resource cleanup store');
    expect(await cluster.holderOf('container')).toBe(first);

    await cluster.sh('n1', `systole --wait resource move store ${other}`);
    expect(await cluster.holderOf('container')).toBe(other);
    expect(await cluster.sh(first, 'podman ps --quiet')).toBe('');
    await writes.continue();
    expect(await cluster.fencedNodes()).toEqual([]);

    await cluster.powerOff(other);
    await writes.continue();
    expect(await cluster.holderOf('container')).toBe(first);
    expect(await writes.lost(() => cluster.sh('client', `${redis} smembers numbers`))).toEqual([]);
    await cluster.expectHealthy();
    expect(await cluster.sh(other, 'podman ps --quiet')).toBe('');

    await cluster.sh(other, 'podman rmi docker.io/library/redis:7');
    await cluster.eventually(async () =>
      expect((await cluster.trySh(first, 'systole resilience')).stdout).toContain(
        `Would not survive the loss of ${first}`,
      ),
    );
  });

  test('bundle restarts nginx in its container, and moves a replica when its host is disconnected', async () => {
    const nodes = ['n1', 'n2', 'n3'];
    await using cluster = await ExampleCluster.open('bundle', { nodes });
    const { machines, lab } = cluster;
    const archive = join(lab.folder, 'debian.tar');
    await packDebianImage(archive);
    const stopRegistry = await mirrorImage(machines, 'library/debian:12-slim', archive);
    await cluster.follow('Set up');
    stopRegistry();
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();

    const serves = (): Promise<void> =>
      cluster.eventually(async () =>
        expect(await cluster.sh('client', 'curl -sSf -m 2 http://10.77.0.100/')).toBe('hello'),
      );
    const containerOn = (node: string): Promise<string> =>
      cluster.sh(node, 'podman inspect --format "{{.State.StartedAt}}" web-podman-0');
    const host = await cluster.holderOf('web-podman-0');
    const otherHost = await cluster.holderOf('web-podman-1');
    const serverPid = (): Promise<string> => cluster.sh(host, 'podman exec web-podman-0 pgrep -o nginx');
    const [container, pid] = [await containerOn(host), await serverPid()];
    await cluster.sh(host, 'podman exec web-podman-0 nginx -s stop');
    await cluster.eventually(async () => expect(await serverPid()).not.toBe(pid));
    await serves();
    expect(await containerOn(host)).toBe(container);

    await cluster.fail(host, () => lab.network.cut(host));
    expect(await cluster.holderOf('web-podman-0', host)).toBe(
      nodes.find((node) => node !== host && node !== otherHost),
    );
    await serves();
    expect(await cluster.holderOf('web-podman-1')).toBe(otherHost);
  });
});
