/** Runs `examples/bgp` with BIRD on the nodes and on the client, which plays the router. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { DatagramProbe, startEcho } from '../lab/datagram-probe.ts';
import type { Machine } from '../lab/namespaces.ts';
import { skipIf } from '../support/needs.ts';
import { read, root } from '../support/repository.ts';
import { tooSlow } from '../support/tier.ts';
import { notHere } from './cluster.ts';

const missing = existsSync('/usr/sbin/bird') ? undefined : 'bird2 is not installed';
const [address, nodes] = ['192.0.2.100', ['n1', 'n2']];
const exampleFile = (name: string): string => join(root, 'examples', 'bgp', name);

const startBird = (machine: Machine, file: string): Promise<string> =>
  machine.run('sh', '-c', 'mkdir -p /run/bird && bird -c "$0" </dev/null >/dev/null 2>&1', exampleFile(file));

describe('an address that BIRD announces', skipIf(tooSlow, notHere, missing), () => {
  test('follows the cluster with one holder, and the healthy nodes with anycast', { timeout: 120_000 }, async () => {
    const lab = await Lab.open({ nodes, quorum: { two_node: true } });
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(() => lab.close());
    const routedTo = (...expected: readonly string[]): Promise<unknown> =>
      lab.until(`the router sends the traffic to ${expected.join(' and ')}`, async () => {
        const route = await lab.client.run('ip', 'route', 'show', address);
        return nodes.filter((node) => route.includes(`via ${lab.address(node)} `)).join() === expected.join();
      });
    const serve = (node: string): unknown =>
      lab
        .machine(node)
        .start([process.execPath, join(root, 'examples/web/server.mjs'), '8080', '/run/web.pid'], () => undefined);
    await startBird(lab.client, 'router.conf');
    for (const node of nodes) {
      await startBird(lab.machine(node), 'bird.conf');
      await startEcho(lab.machine(node));
      await lab.startDaemon(node);
      serve(node);
    }
    await lab.settled(nodes);

    await lab.systole('n1', 'node', 'standby', 'n2');
    // These machines have no systemd.
    const oneHolder = read('examples/bgp/one-holder.crm').replace('systemd:shop', 'ocf:systole:dummy');
    await lab.systole('n1', 'configure', 'load', 'update', await lab.file('one-holder.crm', oneHolder));
    await routedTo('n1');
    using probe = new DatagramProbe(lab.client, address);
    await probe.answeredBy('n1');
    await lab.systole('n1', 'node', 'online', 'n2');
    await lab.machine('n1').run('birdc', 'disable', 'uplink');
    await probe.answeredBy('n2');
    // With `allow-duplicates`, the new holder may respond before the old one has removed the address.
    await lab.settled(nodes);
    expect(await lab.machine('n1').run('ip', 'address', 'show', 'to', address)).toBe('');
    await lab.machine('n1').run('birdc', 'enable', 'uplink');

    await lab.systole('n1', '--force', 'configure', 'load', 'replace', exampleFile('anycast.crm'));
    await routedTo('n1', 'n2');
    await lab.machine('n1').run('pkill', '-F', '/run/web.pid');
    await routedTo('n2');
    serve('n1');
    await routedTo('n1', 'n2');
    // Only BFD can tell the router of this.
    await lab.network.block('n2', 'client');
    await routedTo('n1');
    await probe.answeredBy('n1');
  });
});
