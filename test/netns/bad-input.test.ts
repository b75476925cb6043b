import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { until } from '../lab/command.ts';
import { labProgram } from '../lab/programs.ts';
import { skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const nodes = ['n1', 'n2', 'n3'];

interface Messaging {
  readonly view: { readonly tag: { readonly number: number }; readonly members: readonly unknown[] };
  readonly counters: Readonly<Record<string, number>>;
}

const messaging = (lab: Lab, node: string): Promise<Messaging> => lab.ask<Messaging>(node, 'GET', '/v1/messaging');

/** The duration of the flood. Real-time threads read it, which leaves little CPU time for anything else. */
const floodMs = 15_000;
/** On a busy host, the flood continues until this many bursts have been sent. */
const burstsMin = 200;

/**
 * Joins the multicast group, replays every datagram twice from its own address, and floods the group with garbage in
 * between.
 */
const intruder = `
const { createSocket } = require('node:dgram');
const own = createSocket('udp4');
own.bind(5999, '10.77.0.250', () => own.setMulticastInterface('10.77.0.250'));
const group = createSocket({ type: 'udp4', reuseAddr: true });
group.bind(5405, '239.255.77.1', () => group.addMembership('239.255.77.1', '10.77.0.250'));
const heard = [];
group.on('message', (bytes) => {
  heard.push(bytes);
  if (heard.length > 500) heard.shift();
  for (const host of ['239.255.77.1', '10.77.0.1', '10.77.0.2', '10.77.0.3']) own.send(bytes, 5405, host);
});
const random = (length) => Buffer.from(Array.from({ length }, () => Math.floor(Math.random() * 256)));
let bursts = 0;
setInterval(() => {
  if (++bursts > ${burstsMin} && performance.now() > ${floodMs}) process.exit(0);
  for (let each = 0; each < 20; each++) {
    const old = heard[Math.floor(Math.random() * heard.length)];
    const garbage = old === undefined || each % 3 === 0 ? random(40 + each * 40) : Buffer.from(old);
    if (each % 3 === 1) garbage.fill(each, 16, 24); // a session that nobody has
    if (each % 3 === 2) garbage[40 % garbage.length] ^= 1; // a bit of what is sealed
    own.send(garbage, 5405, '239.255.77.1');
    own.send(garbage, 5405, '10.77.0.' + (1 + (each % 3)));
  }
}, 5);
`;

describe('a cluster on a hostile network', skipIf(notHere), () => {
  test('tolerates replays, floods and another cluster on its group, and keeps a duplicate node waiting', async () => {
    const lab = await Lab.open({ nodes });
    try {
      await Promise.all(nodes.map((node) => lab.startDaemon(node)));
      await lab.settled(nodes);
      const before = (await messaging(lab, 'n1')).view.tag.number;

      // Another cluster with its own key, on the same group and port.
      const folder = join(lab.folder, 'stranger');
      await mkdir(folder);
      const links = [{ address: '10.77.0.250', multicast: '239.255.77.1', port: 5405 }];
      await writeFile(join(folder, 'key'), `0:${'5a'.repeat(32)}\n`, { mode: 0o600 });
      const stranger = {
        cluster: 'stranger',
        node: 'n1',
        nodes: ['n1'],
        links,
        key: join(folder, 'key'),
        state: folder,
      };
      await writeFile(join(folder, 'systole.yaml'), JSON.stringify(stranger));
      const said: string[] = [];
      lab.client.start([labProgram('systoled'), '--config', join(folder, 'systole.yaml')], (line) => said.push(line));
      await until('the stranger is a cluster of its own', () => said.some((line) => line.includes('daemon.ready')));
      await lab.client.start([process.execPath, '-e', intruder], () => undefined).ended;

      const { view, counters } = await messaging(lab, 'n1');
      expect(view.tag.number).toBe(before);
      for (const counter of ['replayed', 'datagramsForeign', 'unauthenticated', 'datagramsOtherCluster'])
        expect(counters[counter], counter).toBeGreaterThan(20);
      expect((counters['unauthenticated'] ?? 0) + (counters['sessionFlood'] ?? 0)).toBeGreaterThan(100);

      // A second n2 with the correct key must wait, and report why.
      await lab.client.run('ip', 'address', 'add', '10.77.0.251/24', 'dev', 'eth0');
      const twin = {
        ...stranger,
        cluster: 'lab',
        node: 'n2',
        nodes,
        links: [{ ...links[0], address: '10.77.0.251' }],
        key: join(lab.folder, 'key'),
        state: join(folder, 'twin'),
      };
      await writeFile(join(folder, 'twin.yaml'), JSON.stringify({ ...twin, run: join(folder, 'run') }));
      const words: string[] = [];
      lab.client.start([labProgram('systoled'), '--config', join(folder, 'twin.yaml')], (line) => words.push(line));
      await until('it says why it waits', () => words.some((line) => line.includes('this machine stays idle')), 30_000);
      expect((await messaging(lab, 'n1')).view.tag.number).toBe(before);
      expect(lab.log.filter(({ event }) => event === 'fencing.requested')).toEqual([]);
    } finally {
      await lab.close();
    }
  });
});
