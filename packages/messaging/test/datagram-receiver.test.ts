/** Which datagrams are accepted, and at what cost: keys, replays, earlier incarnations and protocol versions. */
import { epoch } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { cryptoSeal } from '../src/wire/aes-gcm-seal.ts';
import { aKey, aLink, type Cluster } from './harness/cluster.ts';
import { identitySeal } from './harness/identity-seal.ts';
import { PuppetTheatre } from './harness/puppets.ts';
import { changesSince, membersAt, settledCluster } from './harness/settled.ts';

const counters = (cluster: Cluster, id: number): Readonly<Record<string, number>> =>
  cluster.machine(id).engine?.status(cluster.now as never).counters ?? {};

const theatreCounters = (theatre: PuppetTheatre): Readonly<Record<string, number>> =>
  theatre.engine.status(theatre.now as never).counters;

describe('dropped datagrams', () => {
  test('each kind is counted under its reason and has no effect', () => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    theatre.run(300);
    const good = (): Uint8Array => theatre.datagram(2, [theatre.heartbeatOf(2)]);
    const changed = (at: number, value: number): Uint8Array => {
      const bytes = good();
      bytes[at] = value;
      return bytes;
    };
    const replayed = good();
    theatre.arrive(2, replayed);
    const before = theatreCounters(theatre);
    const peers = JSON.stringify(theatre.engine.status(theatre.now as never).peers);
    const cases: readonly (readonly [string, Uint8Array])[] = [
      ['datagramsShort', good().subarray(0, 63)],
      ['datagramsForeign', changed(0, 1)],
      ['datagramsVersion', changed(2, 9)],
      ['datagramsReserved', changed(13, 1)],
      ['datagramsOtherCluster', changed(4, 0)],
      ['datagramsUnknownNode', changed(11, 77)],
      ['datagramsUnknownLink', changed(12, 5)],
      ['datagramsUnknownKey', changed(9, 66)],
      ['datagramsOwn', changed(11, 1)],
      ['replayed', replayed],
      ['unauthenticated', changed(50, 255)],
    ];
    for (const [, bytes] of cases) theatre.arrive(2, bytes);
    const after = theatreCounters(theatre);
    for (const [name] of cases) expect((after[name] ?? 0) - (before[name] ?? 0), name).toBe(1);
    expect(JSON.stringify(theatre.engine.status(theatre.now as never).peers)).toBe(peers);
  });

  test('a flood of forged sessions costs at most twenty key derivations a second', () => {
    let derived = 0;
    const theatre = new PuppetTheatre([1, 2]);
    theatre.run(200);
    const cipher = identitySeal.cipher;
    const bytes = theatre.datagram(2, [theatre.heartbeatOf(2)]);
    try {
      (identitySeal as { cipher: typeof cipher }).cipher = (...parameters) => {
        derived += 1;
        return cipher(...parameters);
      };
      for (let index = 0; index < 500; index++) {
        bytes[16] = index % 256;
        bytes[17] = index >> 8;
        theatre.arrive(2, bytes);
      }
    } finally {
      (identitySeal as { cipher: typeof cipher }).cipher = cipher;
    }
    expect(derived).toBeLessThanOrEqual(20);
    expect(theatreCounters(theatre)['sessionFlood']).toBe(499 - derived); // the first derivation is for the real session
  });

  test('a flood that spoofs a node from another address does not block its new session', () => {
    const cluster = settledCluster({ nodes: 3 });
    const both = (primary: number) => [aKey(1, primary === 1), aKey(2, primary === 2)];
    for (const machine of cluster.machines.values())
      cluster.input(machine, { type: 'reconfigure', configuration: { ...machine.configuration, keys: both(1) } });
    cluster.run(1000);
    const since = cluster.now;
    let forged: Uint8Array | undefined;
    cluster.filter = (from, _to, _link, _via, bytes) => {
      if (from === 3) forged ??= bytes.slice();
      return true;
    };
    cluster.run(100);
    const flood = (count: number): void => {
      for (let index = 0; index < 5; index++) {
        const bytes = (forged as Uint8Array).slice();
        bytes.set([count % 256, count >> 8, index], 16);
        for (const to of [1, 2]) cluster.arrive(99, to, 0, 'multicast', bytes);
      }
      if (count < 5000) cluster.at(cluster.now + 1, () => flood(count + 1));
    };
    flood(0);
    cluster.run(1500);
    const three = cluster.machine(3);
    cluster.input(three, { type: 'reconfigure', configuration: { ...three.configuration, keys: both(2) } });
    cluster.run(3000);
    expect(changesSince(cluster, since)).toBe(0);
  });

  test('a wrong key is rejected and reported', () => {
    const cluster = settledCluster({ nodes: 3, seal: cryptoSeal });
    cluster.crash(3);
    cluster.run(800);
    cluster.machine(3).configuration = {
      ...cluster.machine(3).configuration,
      keys: [{ ...aKey(1), key: new Uint8Array(32).fill(99) }],
    };
    cluster.start(3);
    cluster.run(1000);
    expect(membersAt(cluster, 3)).toEqual([3]);
    expect(counters(cluster, 1)['unauthenticated']).toBeGreaterThan(0);
  });
});

describe('replays', () => {
  test("a dead node's traffic, replayed to a restarted one, never makes it reachable", () => {
    const cluster = settledCluster({ nodes: 3 });
    const record: Uint8Array[] = [];
    cluster.filter = (from, to, _link, _via, bytes) => {
      if (from === 3 && to === 1) record.push(bytes);
      return true;
    };
    cluster.run(3000);
    cluster.filter = undefined;
    cluster.crash(3);
    cluster.run(1000);
    cluster.crash(1);
    cluster.run(20);
    cluster.start(1);
    const start = cluster.now;
    record.forEach((bytes, index) =>
      cluster.at(start + 20 + index * 15, () => cluster.arrive(3, 1, 0, 'multicast', bytes)),
    );
    for (let sample = 0; sample < 20; sample++) {
      cluster.run(30);
      expect(cluster.machine(1).engine?.status(cluster.now as never).peers[1]?.heard).toBe(false);
    }
    cluster.run(2400);
    for (const { view } of cluster.machine(1).views.filter(({ at }) => at > start)) {
      expect(view.members.map(({ node }) => node)).not.toContain(3);
    }
    expect(cluster.machine(1).engine?.status(cluster.now as never).peers[1]?.heard).toBe(false);
    expect(membersAt(cluster, 1)).toEqual([1, 2]);
  });

  test("a dead node's traffic, replayed to its former peers, does not delay its detection", () => {
    const cluster = settledCluster({ nodes: 3 });
    const record: Uint8Array[] = [];
    cluster.filter = (from, _to, _link, _via, bytes) => {
      if (from === 3) record.push(bytes);
      return true;
    };
    cluster.run(1000);
    cluster.crash(3);
    for (let round = 0; round < 40; round++) {
      for (const bytes of record)
        cluster.at(cluster.now + round * 25, () => cluster.arrive(3, 1 + (round % 2), 0, 'multicast', bytes));
    }
    cluster.run(450);
    expect(membersAt(cluster, 1)).toEqual([1, 2]);
  });
});

describe('earlier incarnations', () => {
  test('a datagram of an earlier incarnation is rejected and answered with the incarnation to exceed', () => {
    const theatre = new PuppetTheatre([1, 2]);
    theatre.run(300);
    const puppet = theatre.puppet(2);
    const old = { ...puppet };
    puppet.incarnation += 10;
    puppet.session = [2, 2];
    theatre.run(300);
    theatre.take();
    theatre.puppets.set(2, { ...old, session: [2, 3], counter: 0 });
    theatre.send(2, theatre.heartbeatOf(2));
    expect(theatre.takeOf('staleIncarnation')).toMatchObject([{ mustExceed: puppet.incarnation }]);
    expect(theatreCounters(theatre)['staleIncarnation']).toBe(1);
  });

  test('a replay from another address does not bring back an incarnation, however many restarts ago it ended', () => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    theatre.run(300);
    const puppet = theatre.puppet(2);
    const recorded = theatre.datagram(2, [theatre.heartbeatOf(2)]);
    theatre.arrive(2, recorded);
    // Node 3 sends no further heartbeat, so its last one still lists the first incarnation as heard.
    for (let restart = 1; restart <= 6; restart++) {
      Object.assign(puppet, { incarnation: puppet.incarnation + 1, session: [2, 10 + restart], counter: 0, beats: 0 });
      theatre.send(2, theatre.heartbeatOf(2));
    }
    const peers = (): unknown => theatre.engine.status(theatre.now as never).peers;
    const before = peers();
    theatre.arrive(3, recorded);
    expect(peers()).toEqual(before);
  });

  test("old datagrams, replayed from the node's own address, do not make its current incarnation restart", () => {
    const recorded: Uint8Array[] = [];
    const cluster = settledCluster({ nodes: 3 });
    cluster.filter = (from, to, _link, _via, bytes) => {
      if (from === 3 && to === 1) recorded.push(bytes.slice());
      return true;
    };
    cluster.run(3000);
    cluster.filter = undefined;
    cluster.crash(3);
    cluster.run(600);
    cluster.start(3);
    expect(cluster.runUntil(() => cluster.isSettled(), 3000)).toBeDefined();
    cluster.run(1000);
    const { generation, views } = cluster.machine(3);
    const seen = views.length;
    for (const bytes of recorded) {
      cluster.arrive(3, 1, 0, 'multicast', bytes);
      cluster.run(200);
    }
    expect([cluster.machine(3).generation, cluster.machine(3).views.length]).toEqual([generation, seen]);
    expect(cluster.isSettled()).toBe(true);
  });

  test('delayed datagrams of the old incarnation do not lock out the current one, even while peers still receive them', () => {
    const heldBack: Uint8Array[] = [];
    const cluster = settledCluster({ nodes: 3 });
    cluster.filter = (from, to, _link, _via, bytes) => {
      if (from === 3 && to === 1) heldBack.push(bytes.slice());
      return from !== 3 || to !== 1;
    };
    cluster.crash(1);
    cluster.start(1); // node 1 knows no session of node 3's first incarnation
    cluster.run(100);
    cluster.filter = undefined;
    cluster.crash(3);
    cluster.cut(3, 2);
    cluster.start(3);
    cluster.run(60);
    for (const bytes of heldBack) cluster.arrive(3, 1, 0, 'multicast', bytes);
    cluster.run(500);
    cluster.heal();
    expect(cluster.runUntil(() => cluster.isSettled(), 6000)).toBeDefined();
    cluster.finish();
  });

  test('a node whose clock and disk were rolled back restarts with an incarnation above what its peers remember', () => {
    const cluster = settledCluster({ nodes: 3 });
    cluster.crash(3);
    cluster.machine(3).saved = undefined;
    const now = cluster.now;
    cluster.run(1000);
    cluster.now = now - 200_000; // the clock is read at startup
    cluster.start(3);
    cluster.now = now + 1000;
    cluster.run(9000);
    expect(membersAt(cluster, 1)).toEqual([1, 2, 3]);
    cluster.finish();
  });

  test('the previous session stays valid for five seconds, but older ones do not', () => {
    const theatre = new PuppetTheatre([1, 2]);
    theatre.run(300);
    const puppet = theatre.puppet(2);
    const first = { ...puppet };
    puppet.session = [2, 2];
    puppet.sessionNumber = 2;
    puppet.counter = 0;
    theatre.run(300);
    const before = theatreCounters(theatre)['staleSession'] ?? 0;
    theatre.puppets.set(2, { ...first, counter: 5000, beats: puppet.beats });
    theatre.send(2, theatre.heartbeatOf(2));
    expect(theatreCounters(theatre)['staleSession']).toBe(before);
    theatre.puppets.set(2, puppet);
    theatre.run(5100);
    theatre.puppets.set(2, { ...first, counter: 6000, beats: puppet.beats });
    theatre.send(2, theatre.heartbeatOf(2));
    expect(theatreCounters(theatre)['staleSession']).toBe(before + 1);
  });
});

describe('two machines with the same node id', () => {
  /** Harness node 4 is a second machine that is configured as node 3. */
  const copyOf3 = (cluster: ReturnType<typeof settledCluster>) => {
    const copy = cluster.addMachine(4, { ...cluster.machine(3).configuration });
    copy.saved = cluster.machine(3).saved;
    return copy;
  };
  const told = ({ reports }: { readonly reports: readonly { readonly event: string }[] }, event: string): number =>
    reports.filter((report) => report.event === event).length;

  test('the newcomer waits and reports why, while the original stays and only logs it', () => {
    for (const mode of ['multicast', 'unicast'] as const) {
      const peers = [1, 2, 3].map((node) => ({ node, address: { host: `node${node}`, port: 5400 } }));
      const links = mode === 'unicast' ? { links: [aLink(0, { mode, peers })] } : {};
      const cluster = settledCluster({ nodes: 3, ...links });
      cluster.run(5000);
      const since = cluster.now;
      const copy = copyOf3(cluster);
      cluster.start(4);
      cluster.run(30_000);
      expect(changesSince(cluster, since)).toBe(0);
      expect(cluster.machine(3).generation).toBe(1);
      expect([told(copy, 'nameTaken'), told(cluster.machine(1), 'nameClaimed')]).toEqual([1, 1]);
      expect(copy.view).toBeUndefined();
      expect(copy.engine?.status(cluster.now as never)).toMatchObject({ isNameTaken: true });
      const [, peer] = cluster.machine(1).engine?.status(cluster.now as never).peers ?? [];
      expect(peer).toMatchObject({ node: 3, claimedFrom: 'node4' });
    }
  });

  test('a node whose saved state was written at another address first checks whether its name is in use', () => {
    const cluster = settledCluster({ nodes: 1, links: [aLink(0, { host: 'node1' })] });
    const moved = cluster.addMachine(2, { ...cluster.machine(1).configuration, links: [aLink(0, { host: 'node2' })] });
    moved.saved = cluster.machine(1).saved;
    cluster.crash(1);
    cluster.start(2);
    cluster.run(3000);
    expect([moved.view, told(moved, 'nameAsked')]).toEqual([undefined, 1]);
    expect(moved.engine?.status(cluster.now as never)).toMatchObject({ isNameTaken: true, isNameUntold: true });
    cluster.run(10_000);
    expect([moved.view?.members.length, told(moved, 'nameFree')]).toEqual([1, 1]);

    // The next time, its address is unchanged.
    cluster.crash(2);
    cluster.start(2);
    cluster.run(3000);
    expect([moved.view?.members.length, told(moved, 'nameAsked')]).toEqual([1, 1]);
  });

  test('its query is not mistaken for a restart of the node that has left', () => {
    const cluster = settledCluster({ nodes: 3 });
    const { configuration, saved } = cluster.machine(3);
    const moved = cluster.addMachine(4, { ...configuration, links: [aLink(0, { host: 'node4' })] });
    moved.saved = saved && { ...saved, hosts: [{ node: 3, link: 0, host: 'node3' }] };
    cluster.crash(3);
    cluster.run(25_000);
    for (const id of [1, 2]) cluster.input(cluster.machine(id), { type: 'nodeDown', node: 3 });
    const since = cluster.now;
    cluster.start(4);
    cluster.run(6000);
    expect([moved.view, changesSince(cluster, since)]).toEqual([undefined, 0]);
    cluster.run(6000);
    expect(moved.view?.members).toHaveLength(3);
  });

  test('a fully cloned cluster does not start a second time while the clone is running', () => {
    const cluster = settledCluster({ nodes: 2 });
    const copies = [3, 4].map((id) => {
      const copy = cluster.addMachine(id, { ...cluster.machine(id - 2).configuration });
      copy.saved = cluster.machine(id - 2).saved;
      return copy;
    });
    for (const id of [1, 2]) cluster.crash(id);
    for (const id of [3, 4]) cluster.start(id);
    // They remember each other at other addresses, and wait for those first.
    expect(cluster.runUntil(() => copies.every(({ view }) => view?.members.length === 2), 60_000)).toBeDefined();
    for (const id of [1, 2]) cluster.start(id);
    cluster.run(20_000);
    expect([1, 2].map((id) => [cluster.machine(id).view, told(cluster.machine(id), 'nameTaken')])).toEqual([
      [undefined, 1],
      [undefined, 1],
    ]);
    for (const id of [3, 4]) cluster.crash(id);
    expect(cluster.runUntil(() => cluster.machine(1).view?.members.length === 2, 60_000)).toBeDefined();
  });

  test('clones of all members that boot next to the running cluster do not form their own', () => {
    const cluster = settledCluster({ nodes: 2 });
    const copies = [3, 4].map((id) => {
      const copy = cluster.addMachine(id, { ...cluster.machine(id - 2).configuration });
      copy.saved = cluster.machine(id - 2).saved;
      return copy;
    });
    const wall = epoch(1_700_000_000_000 + cluster.now);
    for (const id of [1, 2]) cluster.input(cluster.machine(id), { type: 'wallClock', wall });
    const since = cluster.now;
    for (const id of [3, 4]) cluster.start(id);
    cluster.run(20_000);
    expect(copies.map((copy) => [copy.view, told(copy, 'nameTaken')])).toEqual([
      [undefined, 1],
      [undefined, 1],
    ]);
    expect(changesSince(cluster, since)).toBe(0);
  });

  test('a pause, crash or graceful restart of the original does not admit the clone', () => {
    const cluster = settledCluster({ nodes: 3 });
    const copy = copyOf3(cluster);
    cluster.start(4);
    cluster.run(2000);
    cluster.pause(3, 4000);
    cluster.run(10_000);
    expect(membersAt(cluster, 1)).toEqual([1, 2, 3]);
    cluster.crash(3);
    cluster.run(9000);
    expect(membersAt(cluster, 1)).toEqual([1, 2]);
    cluster.start(3);
    cluster.run(3000);
    expect(membersAt(cluster, 1)).toEqual([1, 2, 3]);
    cluster.input(cluster.machine(3), { type: 'leave', reason: 'test' });
    cluster.run(9000);
    expect(membersAt(cluster, 1)).toEqual([1, 2]);
    cluster.start(3);
    cluster.run(20_000);
    expect(membersAt(cluster, 1)).toEqual([1, 2, 3]);
    expect(cluster.machine(3).view?.members).toHaveLength(3);
    expect(copy.view).toBeUndefined();
  });

  test('a clone replaces an original that is known to be down, or that an operator has given up', () => {
    const cluster = settledCluster({ nodes: 3 });
    const overrides = (type: 'nodeDown' | 'readmit'): void => {
      for (const id of [1, 2]) cluster.input(cluster.machine(id), { type, node: 3 });
    };
    cluster.crash(3);
    cluster.run(1000);
    const other = copyOf3(cluster);
    cluster.start(4);
    cluster.run(9000);
    expect(other.view).toBeUndefined();
    overrides('nodeDown');
    cluster.run(20_000);
    expect(other.view?.members).toHaveLength(3);

    // Now the original is the clone. Both are active at once, so a short downtime is no longer enough.
    cluster.start(3);
    cluster.run(5000);
    expect(cluster.machine(3).view).toBeUndefined();
    cluster.crash(4);
    cluster.run(1000);
    overrides('nodeDown');
    cluster.run(20_000);
    expect(cluster.machine(3).view).toBeUndefined();
    overrides('readmit');
    cluster.run(20_000);
    expect(cluster.machine(3).view?.members).toHaveLength(3);
  });

  test('a node that has just started waits a few seconds for its known peers before admitting a clone', () => {
    const cluster = settledCluster({ nodes: 3 });
    const copy = copyOf3(cluster);
    for (const id of [1, 2]) cluster.crash(id);
    for (const id of [1, 2, 4]) {
      cluster.cutBoth(id, 3);
      cluster.start(id);
    }
    cluster.run(10_000);
    expect(membersAt(cluster, 1)).toEqual([1, 2]);
    expect(copy.view).toBeUndefined();
    cluster.heal();
    cluster.run(2000);
    expect(membersAt(cluster, 1)).toEqual([1, 2, 3]);
    expect(cluster.machine(3).view?.members).toHaveLength(3);
  });

  test('if both start together with the cluster, one joins and the other waits', () => {
    for (let seed = 1; seed <= 12; seed++) {
      const cluster = settledCluster({ nodes: 3, seed });
      for (const id of [1, 2, 3]) cluster.crash(id);
      const copy = copyOf3(cluster);
      cluster.run(5000);
      for (const id of [1, 2, 3, 4]) cluster.at(cluster.now + ((seed * id * 7) % 23), () => cluster.start(id));
      cluster.run(40_000);
      expect(membersAt(cluster, 1)).toEqual([1, 2, 3]);
      const inside = [cluster.machine(3), copy].filter(({ view }) => view?.members.length === 3);
      expect(inside).toHaveLength(1);
    }
  });

  test('a quick restart is not mistaken for a second machine', () => {
    const cluster = settledCluster({ nodes: 3, delayMs: [0, 20], duplicate: 0.3 });
    cluster.filter = (from, to, _link, _via, bytes) => {
      if (from === 3) cluster.at(cluster.now + 15, () => cluster.arrive(3, 3, 0, 'multicast', bytes)); // delayed multicast loopback
      return from !== to;
    };
    cluster.crash(3);
    cluster.start(3);
    cluster.run(4000);
    expect(cluster.isSettled()).toBe(true);
    expect(told(cluster.machine(3), 'nameTaken')).toBe(0);
  });
});

describe('keys', () => {
  test('rotate in three phases without a pause, with messages in flight', () => {
    const cluster = settledCluster({ nodes: 3, seal: cryptoSeal });
    const since = cluster.now;
    const give = (id: number, keys: ReturnType<typeof aKey>[]): void => {
      const machine = cluster.machine(id);
      machine.configuration = { ...machine.configuration, keys };
      cluster.input(machine, { type: 'reconfigure', configuration: machine.configuration });
    };
    const phases = [[aKey(1), aKey(2, false)], [aKey(1, false), aKey(2)], [aKey(2)]];
    let sent = 0;
    for (const keys of phases) {
      for (const id of [1, 2, 3]) {
        give(id, keys);
        for (let turn = 0; turn < 10; turn++, sent++) {
          cluster.submit(1 + (turn % 3), 'safe');
          cluster.run(5);
        }
      }
    }
    cluster.run(1000);
    expect(changesSince(cluster, since)).toBe(0);
    for (const id of [1, 2, 3]) expect(cluster.machine(id).deliveries).toHaveLength(sent);
    expect(counters(cluster, 1)['datagramsUnknownKey']).toBe(0);
    cluster.finish();
  });

  test('no nonce repeats across links, nodes and sessions', () => {
    const seen = new Set<string>();
    const cluster = settledCluster({ nodes: 3, seal: cryptoSeal });
    cluster.filter = (from, _to, _link, _via, bytes) => {
      if (!(from === 1)) return true;
      seen.add(Buffer.from(bytes.subarray(8, 32)).toString('hex') + Buffer.from(bytes.subarray(-16)).toString('hex'));
      return true;
    };
    for (let turn = 0; turn < 200; turn++) {
      cluster.submit(1);
      cluster.run(2);
    }
    const nonces = new Set([...seen].map((entry) => entry.slice(0, 4) + entry.slice(16, 48)));
    expect(nonces.size).toBe(seen.size);
  });
});

describe('versions', () => {
  test('a view uses the highest common protocol, which rises when the last member is upgraded', () => {
    const cluster = settledCluster({ nodes: 3, configuration: { protocol: { min: 1, max: 2 } } });
    expect(cluster.machine(1).view?.protocol).toBe(2);
    const restart = (max: number): void => {
      cluster.crash(3);
      cluster.run(900);
      cluster.machine(3).configuration = { ...cluster.machine(3).configuration, protocol: { min: 1, max } };
      cluster.start(3);
      expect(cluster.runUntil(() => cluster.isSettled(), 3000)).toBeDefined();
    };
    restart(1);
    expect(cluster.machine(1).view?.protocol).toBe(1);
    restart(2);
    expect(cluster.machine(1).view?.protocol).toBe(2);
  });

  test('a node without a common protocol stays alone', () => {
    const cluster = settledCluster({ nodes: 3, configuration: { protocol: { min: 2, max: 3 } } });
    cluster.crash(3);
    cluster.run(900);
    cluster.machine(3).configuration = { ...cluster.machine(3).configuration, protocol: { min: 1, max: 1 } };
    cluster.start(3);
    cluster.run(3000);
    expect(membersAt(cluster, 3)).toEqual([3]);
    expect(membersAt(cluster, 1)).toEqual([1, 2]);
  });
});
