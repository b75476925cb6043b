/** The verdicts of members that probe one service, and see each other's reports immediately. */
import { failsClients, type ServiceSocket } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import type { ProbeEffect, ProbeInput, ProbeOutcome, ProbeTarget } from '../src/probes/contract.ts';
import { type ProbedService, probedServices, runningSince } from '../src/probes/probed-services.ts';
import { probesFact } from '../src/probes/reports.ts';
import { ServiceProbe } from '../src/probes/service-probe.ts';

const ip = '10.0.0.100';
const tcp = (address: string, port = 80): ServiceSocket => ({ protocol: 'tcp', address, port });
const udp = (address: string): ServiceSocket => ({ protocol: 'udp', address, port: 53 });

class Cluster {
  holder = 'n1';
  isOnInterface = true;
  callId = 1;
  sockets = (_node: string): readonly ServiceSocket[] | undefined => [tcp('0.0.0.0')];
  otherSockets: readonly ServiceSocket[] = [];
  connect = (_from: string, _target: ProbeTarget): ProbeOutcome => 'open';
  recovering: string | undefined;
  readonly attempts: ProbeTarget[] = [];
  readonly probes: Map<string, ServiceProbe>;
  readonly #service: ProbedService;
  #now = 0;
  #id = 0;

  constructor(nodes: number, service: Partial<ProbedService> = {}) {
    const names = ['n1', 'n2', 'n3'].slice(0, nodes);
    this.probes = new Map(names.map((name) => [name, new ServiceProbe(() => (this.#id += 1))]));
    const addresses = [{ id: 'ip', ip }];
    this.#service = { name: 'web', hasStandbys: true, isManaged: true, servers: [], addresses, ports: [], ...service };
  }

  get now(): number {
    return this.#now;
  }

  /** Its daemon loses all memory. */
  reboot(node: string): this {
    this.probes.set(node, new ServiceProbe(() => (this.#id += 1)));
    return this;
  }

  run(seconds: number): this {
    for (const end = this.#now + seconds * 1000; this.#now < end; this.#now += 1000)
      for (const self of this.probes.keys()) this.#step(self);
    return this;
  }

  verdict(node: string) {
    return this.probes.get(node)?.verdict;
  }

  #step(self: string, input?: ProbeInput): void {
    const others = [...this.probes].filter(([name]) => name !== self);
    const situation = {
      service: this.#service,
      self,
      callId: this.#service.hasStandbys || self === this.holder ? this.callId : undefined,
      addresses: self === this.holder ? [ip] : [],
      isObserver: true,
      isRecovering: self === this.recovering,
      others: new Map(
        others.map(([name, { report }]) => [name, probesFact.schema.decode(JSON.stringify(report)) ?? {}]),
      ),
    };
    for (const effect of this.probes.get(self)?.step(situation, this.#now, input) ?? [])
      this.#step(self, this.#execute(self, effect));
  }

  #execute(self: string, effect: ProbeEffect): ProbeInput {
    const { service, id } = effect;
    if (effect.type === 'probeService') {
      this.attempts.push(...effect.targets);
      return { type: 'serviceProbed', service, id, outcomes: effect.targets.map((one) => this.connect(self, one)) };
    }
    const sockets = this.sockets(self);
    const addresses = self === this.holder && this.isOnInterface ? [ip] : [];
    return {
      type: 'socketsRead',
      service,
      id,
      addresses,
      nodeAddress: `10.0.0.${self.slice(1)}`,
      otherSockets: this.otherSockets,
      ...(sockets && { sockets }),
    };
  }
}

const closedOn =
  (...nodes: readonly string[]) =>
  (from: string, { node }: ProbeTarget): ProbeOutcome =>
    from !== node && nodes.includes(node) ? 'timeout' : 'open';

/** The change comes after the first minute, in which a failure might be a rate limit. */
const after = (cluster: Cluster, change: Partial<Cluster>, seconds = 16): Cluster =>
  Object.assign(cluster.run(Math.max(5, 65 - cluster.now / 1000)), change).run(seconds);

test('a steady service is reachable, and a lost probe changes no report', () => {
  const cluster = new Cluster(3).run(65);
  const published = (): string => JSON.stringify([...cluster.probes.values()].map((one) => [one.report, one.verdict]));
  const before = published();
  let attempts = 0;
  cluster.connect = () => ((attempts += 1) === 7 ? 'timeout' : 'open');
  for (let second = 0; second < 60; second += 1) expect(cluster.run(1) && published()).toBe(before);
  expect(['n1', 'n2'].map((node) => cluster.verdict(node)?.state)).toEqual(['reachable', 'reachable']);
});

test.for([
  ['colocation c inf: files web', true],
  ['colocation c inf: web ip', true],
  ['colocation c -inf: files web', false],
  ['order o Mandatory: files web', false],
  [
    'primitive disk ocf:linbit:drbd\nclone disks disk meta promotable=true\ncolocation c inf: files disks:Promoted',
    false,
  ],
  ['primitive ping ocf:pacemaker:ping\nclone pings ping\ncolocation c inf: files pings', false],
] as const)('with "%s", the address may be meant for another service: %s', ([constraint, sharesAddresses]) => {
  const script = `primitive rsync systemd:rsync\nprimitive ip ocf:systole:vip params ip=${ip}\ngroup files rsync ip`;
  const services = probedServices(configured(`${script}\nprimitive web systemd:nginx\n${constraint}`));
  expect(services).toMatchObject([{ name: 'files', sharesAddresses }]);
});

test.for(['mariadb', 'redis', 'pgsql'])('the standbys of %s are probed', (agent) => {
  const script = `primitive server ocf:systole:${agent}\nclone db server meta promotable=true
primitive ip ocf:systole:vip params ip=${ip}\ncolocation c inf: ip db:Promoted`;
  expect(probedServices(configured(script))).toMatchObject([{ name: 'db', hasStandbys: true, database: 'server' }]);
});

test('a standby that is out of sync keeps its verdict, and is judged again afterwards', () => {
  const copying = { recovering: 'n2', connect: closedOn('n2') };
  const cluster = after(new Cluster(3), copying, 120);
  expect(cluster.verdict('n2')?.state).toBe('reachable');
  expect(after(cluster, { recovering: undefined, connect: closedOn() }, 1).verdict('n2')?.state).toBe('reachable');
  expect(after(cluster, { connect: closedOn('n2') }, 120).verdict('n2')).toMatchObject({ isAvoided: true });
  expect(after(cluster, copying, 120).verdict('n2')).toMatchObject({ isAvoided: true });
});

test('such an address is unreachable only if the service has listened on it, or does so on another node', () => {
  const elsewhere = { sockets: () => [tcp('10.0.0.1')], connect: () => 'timeout' as const };
  const shared = (hasStandbys = false): Cluster => new Cluster(2, { hasStandbys, sharesAddresses: true });
  expect(Object.assign(shared(), elsewhere).run(120).verdict('n1')).toMatchObject({ reason: 'shared-address' });
  expect(after(shared(), elsewhere, 120).verdict('n1')).toMatchObject({ reason: 'not-listening', isOutage: true });
  const sockets = (node: string) => [tcp(node === 'n1' ? '10.0.0.1' : '0.0.0.0')];
  expect(Object.assign(shared(true), elsewhere, { sockets }).run(120).verdict('n1')).toMatchObject({ isAvoided: true });
});

test.for([2, 3])('a holder that stops answering is avoided among %i nodes', (nodes) => {
  expect(after(new Cluster(nodes), { connect: closedOn('n1') }).verdict('n1')).toMatchObject({
    reason: 'no-answer',
    cause: `${ip}:80 from ${nodes === 2 ? 'n2' : 'n2, n3'}: connection timed out`,
    isOutage: true,
    isAvoided: true,
  });
});

test.for([2, 3])('without a standby that answers, it is an outage on %i nodes, but nothing moves', (nodes) => {
  const verdict = after(new Cluster(nodes), { connect: closedOn('n1', 'n2', 'n3') }).verdict('n1');
  expect(verdict).toHaveProperty('isOutage');
  expect(verdict).not.toHaveProperty('isAvoided');
});

test('a service that was never reached is only not verified', () => {
  const cluster = Object.assign(new Cluster(2), { connect: closedOn('n1', 'n2') }).run(30);
  for (const node of ['n1', 'n2']) expect(cluster.verdict(node)).toMatchObject({ reason: 'never-reached' });
});

test.for([
  [3, 'timeout', 'reachable'],
  [2, 'timeout', 'unverified'],
  [2, 'error', 'unverified'],
] as const)("among %i nodes, an observer's own %s leaves the holder %s", ([nodes, outcome, state]) => {
  const cluster = after(new Cluster(nodes), { connect: (from) => (from === 'n2' ? outcome : 'open') });
  expect(cluster.verdict('n1')?.state).toBe(state);
});

test('a single copy that fails over to a closed port is an outage, although its observer has never reached it', () => {
  const cluster = after(new Cluster(2, { hasStandbys: false }), { holder: 'n2', connect: closedOn('n2') });
  expect([cluster.verdict('n1'), cluster.verdict('n2')]).toMatchObject([undefined, { isOutage: true }]);
});

test('a failure at the floating address alone counts against the node for ten minutes, or until a restart', () => {
  const failed = (): Cluster => {
    const connect: Cluster['connect'] = (_from, { node, address }) => (node === 'n1' && address ? 'timeout' : 'open');
    return after(after(new Cluster(2), { connect }), { holder: 'n2' }, 500);
  };
  expect(failed().verdict('n1')).toMatchObject({ isAvoided: true });
  expect(failed().run(110).verdict('n1')?.state).toBe('reachable');
  expect(after(failed(), { callId: 2 }).verdict('n1')).toEqual({ state: 'reachable', callId: 2 });
});

test('a standby that listens only on its own address is avoided, although it answers there', () => {
  const cluster = after(new Cluster(2), { sockets: (node) => [tcp(node === 'n2' ? '10.0.0.2' : '*')] }, 35);
  expect(cluster.verdict('n2')).toMatchObject({
    cause: `it listens on 10.0.0.2:80, but not on ${ip}`,
    isAvoided: true,
  });
});

test('the sockets of a reachable holder are read as soon as its probes fail', () => {
  const sockets = (node: string) => [tcp(node === 'n1' ? '10.0.0.1' : '*')];
  const connect: Cluster['connect'] = (_from, { address }) => (address === undefined ? 'open' : 'refused');
  const cluster = after(new Cluster(2).run(5), { sockets, connect });
  expect(cluster.verdict('n1')).toMatchObject({ reason: 'not-listening', isOutage: true, isAvoided: true });
  after(after(cluster, { holder: 'n2' }), { sockets: () => [tcp('*')], connect: () => 'open' });
  expect(cluster.verdict('n1')?.state).toBe('reachable');
});

test('a standby may open its socket only when the address arrives', () => {
  const sockets = (node: string) => [udp('127.0.0.1'), udp('10.0.0.9'), ...(node === 'n1' ? [udp(ip)] : [])];
  const cluster = Object.assign(new Cluster(2), { sockets }).run(30);
  expect([cluster.verdict('n1'), cluster.verdict('n2')]).toMatchObject([
    { reason: 'udp-only' },
    { state: 'unverified' },
  ]);
  expect(cluster.attempts).toEqual([]);
});

test('a UDP service that moves to the loopback interface is an outage', () => {
  const cluster = Object.assign(new Cluster(1), { sockets: () => [udp('0.0.0.0')] });
  expect(after(cluster, { sockets: () => [udp('127.0.0.1')] }).verdict('n1')).toMatchObject({
    reason: 'not-listening',
    isOutage: true,
  });
});

test('a socket on another address is enough if NAT forwards clients to it', () => {
  const cluster = Object.assign(new Cluster(2), { sockets: () => [tcp('10.0.0.9')] }).run(30);
  expect(['n1', 'n2'].map((node) => cluster.verdict(node)?.state)).toEqual(['reachable', 'reachable']);
});

test.for([
  [9100, false],
  [80, true],
] as const)('the loss of port %i of two is an outage: %s', ([lost, isOutage]) => {
  const cluster = Object.assign(new Cluster(2, { ports: [{ port: 80 }] }), {
    sockets: () => [tcp('*'), tcp('*', 9100)],
  });
  const verdict = after(cluster, {
    connect: (_from, { port, node }) => (port === lost && node === 'n1' ? 'refused' : 'open'),
  }).verdict('n1');
  expect([verdict?.state, verdict !== undefined && 'isOutage' in verdict]).toEqual(['unreachable', isOutage]);
});

const checked = { ports: [{ port: 80, check: 'http://localhost/' }], hasStandbys: false };

test.for(['denied', 'rejected'] as const)('a check that is %s from the start is not repeated', (outcome) => {
  const connect: Cluster['connect'] = (_from, { check }) => (check ? outcome : 'open');
  const cluster = Object.assign(new Cluster(2, checked), { connect }).run(30);
  expect([cluster.verdict('n1')?.state, cluster.attempts.filter(({ check }) => check).length]).toEqual([
    'reachable',
    1,
  ]);
});

test('a check that has passed from another node must keep passing there', () => {
  const cluster = Object.assign(new Cluster(2, checked), { connect: () => 'passed' });
  expect(after(cluster, { connect: () => 'rejected' }).verdict('n1')).toMatchObject({
    reason: 'http-error',
    isOutage: true,
  });
});

test("an address that is not on its holder's interfaces is never contacted", () => {
  const cluster = Object.assign(new Cluster(2, checked), { isOnInterface: false }).run(30);
  expect([cluster.attempts, cluster.verdict('n1')]).toEqual([[], undefined]);
});

test.for(['{', '{"request":{}}', '{"observations":{"n1":null}}', '{"known":7}'])(
  'the report %s is ignored',
  (value) => {
    expect(probesFact.schema.decode(value ?? '') ?? {}).toEqual({});
  },
);

test.for([
  ['started', [['start', 0, 5, 0]], 5],
  ['stopped', [['stop', 0, 5, 0]], undefined],
  ['not found by its probe', [['monitor', 0, 5, 7]], undefined],
  [
    'crashed',
    [
      ['start', 0, 5, 0],
      ['monitor', 1000, 6, 7],
    ],
    undefined,
  ],
  [
    'restarted after a crash',
    [
      ['monitor', 1000, 6, 7],
      ['start', 0, 8, 0],
    ],
    8,
  ],
] as const)('an instance that has %s is running since %s', ([, rows, callId]) => {
  const records = rows.map(([operation, intervalMs, id, exitCode]) => ({
    id: `${operation}_${intervalMs}`,
    key: operation,
    operation,
    intervalMs,
    callId: id,
    exitCode,
    status: 0,
  }));
  expect(runningSince('web', records)).toBe(callId);
});

test.for([
  ['moves a second port to the loopback interface', [tcp('*'), tcp('*', 443)], [tcp('*'), tcp('127.0.0.1', 443)], true],
  ['drops the family of the address', [tcp('*'), tcp('*', 443)], [tcp('*'), tcp('[::]', 443)], true],
  ['no longer binds the floating address in advance', [tcp(ip)], [tcp('10.0.0.2')], true],
  ['opens no socket', [udp('*')], [], true],
  ['closes a port', [tcp('*'), tcp('*', 443)], [tcp('*')], false],
  ['keeps a private port', [tcp('*'), tcp('127.0.0.1', 9000)], [tcp('*'), tcp('127.0.0.1', 9000)], false],
] as const)('whether a standby is avoided if its new release %s', ([, before, now, isAvoided]) => {
  const cluster = Object.assign(new Cluster(2), { sockets: () => before });
  after(cluster, { callId: 2, sockets: (node) => (node === 'n2' ? now : before) }, 35);
  expect(failsClients(cluster.verdict('n2'))).toBe(isAvoided);
});

test('a reloaded instance keeps its verdict until it has been tested again', () => {
  const cluster = new Cluster(2).run(65);
  const probe = cluster.probes.get('n2') ?? expect.unreachable();
  cluster.connect = closedOn('n2');
  probe.retest();
  expect([cluster.run(1).verdict('n2')?.state, probe.isRetesting]).toEqual(['reachable', true]);
  expect([cluster.run(5).verdict('n2')?.state, probe.isRetesting]).toEqual(['unreachable', false]);
});

test('a standby that has never answered is avoided if another instance has', () => {
  const cluster = Object.assign(new Cluster(2), { connect: closedOn('n2') }).run(30);
  expect(cluster.verdict('n2')).toMatchObject({ reason: 'only-others-reached', isAvoided: true });
});

test('a holder that has never answered is avoided only if its own address fails too', () => {
  const closed = Object.assign(new Cluster(2), { connect: closedOn('n1') }).run(30);
  expect(closed.verdict('n1')).toMatchObject({ state: 'unverified', isAvoided: true });
  const connect: Cluster['connect'] = (_from, { address }) => (address === undefined ? 'open' : 'timeout');
  const restricted = Object.assign(new Cluster(2), { connect }).run(200);
  expect(restricted.verdict('n1')).toEqual({ state: 'unverified', reason: 'never-reached', callId: 1 });
});

test('a holder that is down is avoided, although it has never answered and its observer has rebooted', () => {
  const cluster = Object.assign(new Cluster(2), { connect: closedOn('n2') }).run(30);
  expect(Object.assign(cluster.reboot('n1'), { holder: 'n2' }).run(16).verdict('n2')).toMatchObject({
    isOutage: true,
    isAvoided: true,
  });
});

test('if the floating address fails on both nodes, only a cleanup ends the hold-down', () => {
  const connect: Cluster['connect'] = (_from, { address }) => (address === undefined ? 'open' : 'timeout');
  const cluster = after(after(new Cluster(2), { connect }), { holder: 'n2' }, 700);
  expect([cluster.verdict('n1'), cluster.verdict('n2')]).toMatchObject([{ isHeld: true }, { isOutage: true }]);
  cluster.probes.get('n1')?.cleanUp();
  expect(cluster.run(1).verdict('n1')?.state).toBe('reachable');
});

test('a hold-down ends as soon as a failure that the standby shows has ended', () => {
  const cluster = after(after(new Cluster(2), { connect: closedOn('n1') }), { holder: 'n2' }, 2);
  expect(cluster.verdict('n1')).toMatchObject({ isAvoided: true });
  expect(after(cluster, { connect: () => 'open' }).verdict('n1')?.state).toBe('reachable');
});

/** As the `recent` match of iptables: one list for all ports, in which a rejected connection counts twice. */
function limited(cluster: Cluster, hitCount: number, seconds: number) {
  const seen = new Map<string, readonly number[]>();
  const rejectedAt: number[] = [];
  cluster.connect = (from, { node }) => {
    const hits = [...(seen.get(from + node) ?? []), cluster.now].filter((at) => cluster.now - at <= seconds * 1000);
    const isRejected = from !== node && hits.length >= hitCount;
    seen.set(from + node, isRejected ? [...hits, cluster.now] : hits);
    if (isRejected) rejectedAt.push(cluster.now);
    return isRejected ? 'refused' : 'open';
  };
  return rejectedAt;
}

test('the probes of one port stay below the limit of ufw', () => {
  const cluster = new Cluster(2);
  const rejectedAt = limited(cluster, 6, 30);
  cluster.run(200);
  expect(rejectedAt).toEqual([]);
});

test.for([
  [6, 30, 2],
  [4, 60, 1],
  [7, 60, 1],
] as const)(
  'a limit of %i connections in %i s on %i ports causes no failure, and slows the probes',
  ([hits, seconds, ports]) => {
    const cluster = Object.assign(new Cluster(2), { sockets: () => [tcp('*'), tcp('*', 443)].slice(0, ports) });
    const rejectedAt = limited(cluster, hits, seconds);
    const verdicts = new Set<string>();
    while (cluster.run(1).now < 600_000) verdicts.add(JSON.stringify([cluster.verdict('n1'), cluster.verdict('n2')]));
    expect([...verdicts].join()).not.toMatch(/unreachable|isAvoided/u);
    expect(rejectedAt.at(-1)).toBeLessThan(480_000);
    expect(cluster.verdict('n1')?.state).toBe('reachable');
  },
);

test.for([
  [3, 2],
  [2, 3],
] as const)('a token bucket of %i connections a minute, with a burst of %i, causes no failure', ([rate, burst]) => {
  const cluster = new Cluster(2);
  const emptyAt = new Map<string, number>();
  cluster.connect = (from, { node }) => {
    if (from === node) return 'open';
    const next = Math.max(emptyAt.get(node) ?? -Infinity, cluster.now - (burst * 60_000) / rate) + 60_000 / rate;
    if (next > cluster.now) return 'timeout';
    emptyAt.set(node, next);
    return 'open';
  };
  const states = new Set<string>();
  while (cluster.run(1).now < 450_000)
    for (const node of ['n1', 'n2']) states.add(cluster.verdict(node)?.state ?? 'unverified');
  expect([...states].toSorted()).toEqual(['reachable', 'unverified']);
});

test('an outage in the first minute is not verified during a pause, and then confirmed', () => {
  const cluster = Object.assign(new Cluster(2).run(15), { connect: closedOn('n1') });
  expect(cluster.run(10).verdict('n1')).toMatchObject({ state: 'unverified', reason: 'paused' });
  expect(cluster.run(75).verdict('n1')).toMatchObject({ isOutage: true, isAvoided: true });
});

test('a standby that is rebound to the floating address is no longer probed, and never unreachable', () => {
  const cluster = new Cluster(2).run(65);
  cluster.sockets = () => [tcp('127.0.0.1'), tcp(ip)];
  cluster.connect = (_from, { address }) => (address === undefined ? 'refused' : 'open');
  while (cluster.run(1).now < 110_000) expect(cluster.verdict('n2')?.state).not.toBe('unreachable');
  cluster.attempts.length = 0;
  expect(cluster.run(20).verdict('n2')).toMatchObject({ reason: 'floating-only' });
  expect(cluster.attempts.filter(({ node }) => node === 'n2')).toEqual([]);
});

test.for([
  ['answers on all ports', 0, true],
  ['has lost the other port', 9103, false],
] as const)('whether a holder that has lost one port is avoided if the standby %s', ([, closed, isAvoided]) => {
  const cluster = Object.assign(new Cluster(2, { ports: [{ port: 9103 }] }), {
    sockets: () => [tcp('*', 9003), tcp('*', 9103)],
  });
  after(cluster, {
    connect: (_from, { node, port }) => (port === (node === 'n1' ? 9003 : closed) ? 'timeout' : 'open'),
  });
  expect([cluster.verdict('n1')?.state, failsClients(cluster.verdict('n1'))]).toEqual(['unreachable', isAvoided]);
});

test('the verdict names the ports that have answered, and those that have not or cannot be tested', () => {
  const cluster = Object.assign(new Cluster(2, { ports: [{ port: 80 }] }), {
    sockets: () => [tcp('127.0.0.1'), tcp('*', 53), udp('*')],
    connect: (_from: string, { port }: ProbeTarget) => (port === 80 ? 'refused' : 'open'),
  });
  expect(cluster.run(30).verdict('n1')).toMatchObject({
    verifiedPorts: ['53/tcp'],
    unverifiedPorts: ['80/tcp', '53/udp'],
  });
});

test.for([
  ['opens one', true, [{ reason: 'no-port' }, { reason: 'udp-only' }]],
  ['opens none', false, [{ reason: 'udp-only' }, { reason: 'not-listening', isAvoided: true }]],
] as const)(
  'a standby without a socket for the address is not verified until it %s on arrival',
  ([, binds, verdicts]) => {
    const cluster = new Cluster(2);
    const bound = (): string => (binds ? cluster.holder : 'n1');
    cluster.sockets = (node) => [udp('10.0.0.9'), ...(node === bound() ? [udp(ip)] : [])];
    expect(cluster.run(30).verdict('n2')).toMatchObject({ reason: 'no-socket' });
    after(cluster, { holder: 'n2' });
    expect([cluster.verdict('n1'), cluster.verdict('n2')]).toMatchObject(verdicts);
    expect(failsClients(after(cluster, { holder: 'n1' }).verdict('n2'))).toBe(!binds);
  },
);

test('a holder that begins to deny the check is not verified, keeps the address, and is rarely checked again', () => {
  const cluster = Object.assign(new Cluster(2, { ports: checked.ports }), { connect: () => 'passed' }).run(65);
  cluster.attempts.length = 0;
  after(cluster, { connect: (_from, { check, address }) => (check && address ? 'denied' : 'open') }, 400);
  expect(cluster.verdict('n1')).toEqual({ state: 'unverified', reason: 'denied', callId: 1 });
  expect(cluster.attempts.filter(({ check, address }) => check && address)).toHaveLength(2);
  after(cluster, { connect: (_from, { check }) => (check ? 'passed' : 'open') }, 600);
  expect(cluster.verdict('n1')?.state).toBe('reachable');
});

test('a node on which a single copy was unreachable is not verified until a cleanup, or until it answers there', () => {
  const movedAway = (): Cluster =>
    after(after(new Cluster(2, { hasStandbys: false }), { connect: closedOn('n1') }), { holder: 'n2' });
  const cluster = movedAway();
  expect(cluster.verdict('n1')).toEqual({ state: 'unverified', reason: 'failed-before', callId: 1 });
  cluster.probes.get('n1')?.cleanUp();
  expect(cluster.run(1).verdict('n1')).toBeUndefined();
  const repaired = after(movedAway(), { holder: 'n1', connect: () => 'open' });
  expect(after(repaired, { holder: 'n2' }).verdict('n1')).toBeUndefined();
});

test('a denied request is not repeated after restarts, reloads or moves, but only after a cleanup', () => {
  const connect: Cluster['connect'] = (_from, { check }) => (check ? 'denied' : 'open');
  const cluster = Object.assign(new Cluster(2, { ports: checked.ports }), { connect }).run(30);
  const requests = (): number => cluster.attempts.filter(({ check }) => check).length;
  after(cluster, { holder: 'n2' });
  const first = requests();
  for (const callId of [2, 3, 4])
    after(cluster, { callId, holder: `n${1 + (callId % 2)}` })
      .probes.get('n1')
      ?.retest();
  expect(cluster.run(900) && requests()).toBe(first);
  cluster.probes.get('n2')?.cleanUp();
  expect(cluster.run(20) && requests()).toBe(first + 1);
});

test('nothing waits for a path that has never been open', () => {
  const cluster = Object.assign(new Cluster(2), { connect: closedOn('n1', 'n2') }).run(30);
  for (const callId of [2, 3, 4]) {
    Object.assign(cluster, { callId }).run(3);
    for (const node of ['n1', 'n2']) expect(cluster.verdict(node)).toMatchObject({ reason: 'never-reached', callId });
  }
});

test.for([
  [[tcp('*')], { state: 'unverified', reason: 'shared-address' }],
  [[tcp('127.0.0.1')], { state: 'unreachable', reason: 'not-listening' }],
] as const)(
  'a service on localhost is unreachable only if nothing else listens on its address: %#',
  ([otherSockets, verdict]) => {
    const behind = { sockets: () => [tcp('127.0.0.1', 8000)], otherSockets, connect: () => 'refused' as const };
    expect(Object.assign(new Cluster(2), behind).run(30).verdict('n1')).toMatchObject(verdict);
  },
);

test('a server behind a firewall is not said to have no socket when only the helpers of its agent are identified', () => {
  const database = new Cluster(2, { hasStandbys: false, ports: [{ port: 5432 }] });
  Object.assign(database, { sockets: () => undefined, otherSockets: [tcp('0.0.0.0', 5432)] });
  after(database, { sockets: () => [], connect: closedOn('n1') }, 60);
  expect(database.verdict('n1')).toMatchObject({ reason: 'no-answer', isOutage: true });
});

test('another program on the address does not hide that a service has stopped listening there', () => {
  const cluster = Object.assign(new Cluster(2, { hasStandbys: false }), { otherSockets: [tcp('*', 9100)] });
  after(cluster, { callId: 2, sockets: () => [tcp('127.0.0.1')], connect: () => 'refused' });
  expect(cluster.verdict('n1')).toMatchObject({ reason: 'not-listening', isOutage: true });
});

test.for([
  [true, 'not-listening'],
  [false, 'never-reached'],
] as const)(
  'a container that has only ever published its checked port on localhost fails its first test: %s',
  ([isUnderTest, reason]) => {
    const published = { sockets: () => undefined, otherSockets: [tcp('127.0.0.1')], connect: () => 'refused' as const };
    const cluster = Object.assign(new Cluster(2, { ...checked, isUnderTest }), published);
    expect(cluster.run(30).verdict('n1')).toMatchObject({ reason });
  },
);
