/** Every fault of a pair, and every combination of two. */
import { expect, test } from 'vitest';
import { type Machine, Pair } from './pair-model.ts';

type Inject = (machine: Machine, pair: Pair) => unknown;

const filter =
  (layer: 'heartbeats' | 'ip' | 'frames', ...directions: readonly ('in' | 'out')[]): Inject =>
  (machine) =>
    directions.forEach((direction) => machine.filter(direction, layer));

const nodeFaults: Readonly<Record<string, Inject>> = {
  'heartbeats in': filter('heartbeats', 'in'),
  'heartbeats out': filter('heartbeats', 'out'),
  'IP in': filter('ip', 'in'),
  'IP out': filter('ip', 'out'),
  'IP in and out': filter('ip', 'in', 'out'),
  'own firewall out': (machine) => Object.assign(machine, { rejectsOutgoing: true }).filter('out', 'ip'),
  'frames in': filter('frames', 'in'),
  'frames out': filter('frames', 'out'),
  'frames in and out': filter('frames', 'in', 'out'),
  hang: (machine) => (machine.isHung = true),
  'link reset': (machine, { now }) => (machine.linkDownUntil = now + 2000),
  reboot: (machine, { now }) => machine.powerOff(now + 5000),
  'power cut': (machine) => machine.powerOff(Infinity),
  'broken service': (machine) => (machine.service = 'broken'),
};

const networkFaults: Readonly<Record<string, (pair: Pair) => unknown>> = {
  split: ({ machines }) => machines.forEach((machine) => machine.filter('in', 'heartbeats')),
  'all checks fail': ({ machines }) =>
    machines.filter(({ service }) => service === 'working').forEach((one) => (one.service = 'failing')),
  'probes are not forwarded': (pair) => (pair.requests = pair.requests === 'nothing' ? 'nothing' : 'answers'),
  'probes are dropped': (pair) => (pair.requests = 'nothing'),
  'gateway is down': (pair) => pair.gateway !== 'none' && (pair.gateway = 'down'),
  'gateway ignores pings': (pair) => pair.gateway === 'answers' && (pair.gateway = 'ignoresPings'),
};

interface Fault {
  readonly name: string;
  /** The node's role before the first fault. */
  readonly of?: 'holder' | 'standby';
  readonly inject: (pair: Pair, holder: 0 | 1) => unknown;
}

const faults: readonly Fault[] = [
  ...Object.entries(networkFaults).map(([name, inject]) => ({ name, inject })),
  ...Object.entries(nodeFaults).flatMap(([name, inject]) =>
    (['holder', 'standby'] as const).map((of): Fault => ({
      name,
      of,
      inject: (pair, holder) => inject(pair.machines[(of === 'holder') === (holder === 0) ? 0 : 1], pair),
    })),
  ),
];

const SETTLED_MS = 26_000;

function outcome(sequence: readonly Fault[], holder: 0 | 1, gateway: Pair['gateway'], gapMs = SETTLED_MS) {
  const pair = new Pair(holder, gateway);
  pair.run(11_000);
  let outageMs = 0;
  for (const [index, { inject }] of sequence.entries()) {
    inject(pair, holder);
    outageMs = pair.run(index === sequence.length - 1 ? SETTLED_MS : gapMs);
  }
  pair.announcers.clear();
  const changes = pair.clientChanges;
  const isDown = pair.run(8000) > 0 && pair.machines.some((machine) => pair.canServe(machine));
  return { outageMs, isDown, isFighting: pair.announcers.size > 1 || pair.clientChanges > changes };
}

const titleOf = (sequence: readonly Fault[]): string =>
  sequence.map(({ name, of }) => (of === undefined ? name : `${name} (${of})`)).join(', then ');

/** Only a gateway that answers pings shows which of the two nodes is behind such a filter. */
const needsGateway = ({ name, of }: Fault): boolean =>
  name === 'IP out' || (name === 'IP in and out' && of === 'holder');

test.for([0, 1] as const)('one fault costs the clients at most 3 s, from holder %i', (holder) => {
  const outages = (gateway: Pair['gateway'], limitMs: number): readonly string[] =>
    faults.flatMap((fault) => {
      const { outageMs, isDown, isFighting } = outcome([fault], holder, gateway);
      return outageMs > limitMs || isDown || isFighting ? [titleOf([fault])] : [];
    });
  expect(outages('answers', 3000)).toEqual([]);
  expect(outages('none', 3000)).toEqual(faults.filter(needsGateway).map((fault) => titleOf([fault])));
  expect(outages('answers', 1000).filter((title) => !title.includes('holder'))).toEqual(['IP out (standby)']);
});

/** The combinations in which no node can observe which of them would serve. The manual lists them. */
function isUndecidable(sequence: readonly Fault[], gateway: Pair['gateway'], gapMs: number): boolean {
  const has = (...names: readonly string[]): boolean => sequence.some(({ name }) => names.includes(name));
  const lacksGateway = gateway === 'none' || has('gateway is down', 'gateway ignores pings');
  if (lacksGateway && has('IP out', 'IP in and out')) return true;
  // Otherwise a node that receives no IP packets is recognized by the heartbeats that it still sends.
  if (lacksGateway && has('IP in') && has('split', 'heartbeats in', 'heartbeats out')) return true;
  // For 25 s, a gateway that has stopped answering pings looks like a filter.
  if (gapMs < SETTLED_MS && has('gateway ignores pings') && has('hang', 'frames in')) return true;
  return has('all checks fail') && has('broken service');
}

function failures(holder: 0 | 1, gateway: Pair['gateway'], gapMs: number): readonly string[] {
  const pairs = faults.flatMap((first) => faults.flatMap((second) => (first === second ? [] : [[first, second]])));
  return pairs.flatMap((sequence) => {
    const { isDown, isFighting } = outcome(sequence, holder, gateway, gapMs);
    if (isFighting) return [`fight after ${titleOf(sequence)}`];
    return isDown && !isUndecidable(sequence, gateway, gapMs) ? [`outage after ${titleOf(sequence)}`] : [];
  });
}

test('after any two faults, the clients stay with one node that can serve them', { timeout: 300_000 }, () => {
  expect(failures(0, 'answers', SETTLED_MS)).toEqual([]);
});

const variants = ([0, 1] as const).flatMap((holder) =>
  (['answers', 'none'] as const).flatMap((gateway) =>
    [0, 1500, SETTLED_MS].map((gapMs) => [holder, gateway, gapMs] as const),
  ),
);

test.for(variants)(
  'also from holder %i, with gateway "%s" and %i ms between them',
  { timeout: 300_000 },
  ([holder, gateway, gapMs]) => {
    expect(failures(holder, gateway, gapMs)).toEqual([]);
  },
);
