/**
 * Fuzzes the JSON messages between members, and those to the arbiter. They are authenticated but partly malformed, as
 * if from another release. All members receive them in the same order, so a message that crashes one member crashes
 * them all.
 */
import { invariant } from '@systole/kernel';
import type { FileEdit } from '@systole/node';
import { type ArbiterReport, ArbiterServer, decodeReport, decodeVerdict, initialVoterSet } from '@systole/quorum';
import type { FencerMessage } from '../../packages/stonith/src/contract/message.ts';
import type { ControllerMessage } from '../../packages/crm/src/contract/messages.ts';
import { action, Bus, transition } from '../../packages/crm/test/bus.ts';
import { changed } from '../../packages/daemon/src/configuration/node-file.ts';
import { preparedLinks } from '../../packages/daemon/src/host/messaging/links.ts';
import { FileChanges, type FileMessage, readFileMessage } from '../../packages/node/src/network/file-change.ts';
import { readAnnouncement } from '../../packages/node/src/network/settings-replica.ts';
import { settingsProblems } from '../../packages/status/src/settings-problems.ts';
import { ConnectionSharing, readConnectionsMessage } from '../../packages/node/src/addresses/connection-sharing.ts';
import { ClusterQueries } from '../../packages/node/src/routing/cluster-query.ts';
import { readEnvelope } from '../../packages/node/src/routing/submissions.ts';
import { device, level, VirtualFencers, works } from '../../packages/stonith/test/virtual-fencers.ts';
import { Script, some, type Target } from './script.ts';

const names = ['n1', 'n2', 'n3'];
const words = JSON.parse(
  `[null, true, false, 0, 1, -1, ${2 ** 53}, 0.5, "", "n1", "n2", "n4", "web", "start", "off", "__proto__", "10.0.0.1",
    [], {}, ["n1"], [null], { "id": "web" }, "${'x'.repeat(5000)}"]`,
) as readonly unknown[];

/** A JSON copy of `sample` with up to three values removed or replaced. */
function altered(script: Script, sample: unknown): unknown {
  const whole = JSON.parse(JSON.stringify({ sample })) as { sample: unknown };
  for (let changes = script.byte() % 4; changes > 0; changes--) {
    let part = whole as unknown as Record<string, unknown>;
    for (;;) {
      const keys = Object.keys(part);
      const key = keys[script.byte() % keys.length] ?? 'sample';
      const inner = part[key];
      if (typeof inner === 'object' && inner !== null && Object.keys(inner).length > 0 && script.byte() % 4 !== 0) {
        part = inner as Record<string, unknown>;
        continue;
      }
      const word = script.byte() % (words.length + 1);
      if (word === words.length) delete part[key];
      else part[key] = structuredClone(words[word]);
      break;
    }
  }
  return whole.sample ?? null;
}

const version = { adminEpoch: 0, epoch: 1, updates: 0 };
const record = { id: 'web_last_0', operation: 'start', intervalMs: 0, callId: 3, exitCode: 0, status: 0 };
const web = { class: 'ocf', provider: 'systole', type: 'dummy' };
const operationId = 'n1/1';

/** All message types except `change` and `state`, whose CIB is validated where it enters the cluster. */
const controllerMessages: readonly ControllerMessage[] = [
  { type: 'hello', incarnation: 2, lineage: 1, version, digest: 'abc', featureSet: 1 },
  {
    type: 'join',
    incarnation: 2,
    history: [{ id: 'web', agent: web, operations: [record] }],
    attributes: { rack: 'a' },
  },
  { type: 'perform', to: 'n2', operationId, transitionKey: '1:1:0:tr', action: action('n2', 'start') },
  {
    type: 'result',
    operationId,
    resource: 'web',
    agent: web,
    record,
    alsoChanged: [record],
    removed: ['web_x'],
    hasSucceeded: true,
    expectedExitCode: 0,
  },
  { type: 'cancelled', operationId, resource: 'web', removed: ['web_monitor_10000'] },
  { type: 'forgotten', operationId, resource: 'web', records: ['web_last_0'] },
  { type: 'refused', operationId, resource: 'web', reason: 'busy' },
  { type: 'attributes', node: 'n2', values: { 'fail-count-web': '3', rack: null }, failuresOf: 'web' },
  { type: 'cleaned', resource: 'web', node: 'n2', operation: 'start', intervalMs: 0, isWhole: true },
  { type: 'markFailed', resource: 'web', node: 'n2' },
  {
    type: 'fenced',
    requestId: 'f1',
    target: 'n3',
    action: 'off',
    devices: ['plug'],
    executor: 'n1',
    at: 1_700_000_000,
  },
  { type: 'unmanaged', resources: ['web'], nodes: ['n1'] },
  { type: 'settled', asOf: { view: 1, sequence: 3 }, transitionId: 'tr_1' },
] as const;

/** Three controllers, whose CIBs must stay identical whatever messages they receive. */
function controllers(program: Uint8Array): void {
  const script = new Script(program);
  const bus = new Bus();
  for (const name of names) bus.add(name);
  let plans = 0;
  bus.plan = () => transition(plans++ % 4 === 0 ? [action('n2', 'start'), action('n3', 'monitor', 'db')] : []);
  bus.view(names);
  for (let steps = 0; !script.isOver && steps < 40; steps++) {
    const from = names[script.byte() % 3] ?? '';
    const kind = script.byte() % 16;
    if (kind === 0) bus.view(script.byte() % 2 === 0 ? names : names.filter((name) => name !== from));
    else if (kind === 1) bus.now += script.byte() * 100;
    else if (kind === 2) bus.setOption(from, `r${steps}`, 'batch-limit', String(script.byte()));
    else bus.say(from, altered(script, controllerMessages[script.byte() % controllerMessages.length]));
    if (script.byte() % 2 === 0) bus.run();
  }
  bus.view(names);
  invariant(bus.digests(names).size === 1, 'all replicas of the CIB are the same');
}

const event = {
  id: 'e1',
  target: 'n4',
  action: 'off',
  state: 'ok',
  outcome: 'ok',
  devices: ['plug'],
  executor: 'n2',
  originator: 'n2',
  client: 'crm',
  startedAt: 17e11,
  endedAt: 1700000001e3,
  reason: 'lost',
} as unknown as Extract<FencerMessage, { kind: 'announcement' }>['event'];
const offered = {
  id: 'plug',
  isVerified: true,
  isUnfencing: false,
  timeoutMs: { off: 5e3 },
  delayMs: 0,
  supports: ['off', 'on'] as const,
  isRebootOff: false,
};
const operation = 'n1/1';
const step = { operation, target: 'n4', action: 'off', timeoutMs: 5000 } as const;

const fencerMessages: readonly FencerMessage[] = [
  { kind: 'query', ...step, allowsSelf: false },
  { kind: 'queryAnswer', operation, devices: [offered] },
  { kind: 'perform', ...step, step: 1, device: 'plug', delayMs: 0, completes: true },
  { kind: 'performed', operation, step: 1, outcome: 'ok', reason: '' },
  { kind: 'announcement', event },
  { kind: 'history', wantsAnswer: true, events: [event] },
  { kind: 'historyCleaned', target: 'n4' },
  { kind: 'resetYourself', reason: 'asked' },
  {
    kind: 'records',
    boot: 'boot',
    powerOns: [
      {
        id: 'p',
        operation,
        target: 'n4',
        device: 'plug',
        isPartial: false,
        state: 'due',
        owner: 'n5',
        takeovers: 0,
        at: event.startedAt,
        reason: '',
      },
    ],
    devices: [
      {
        target: 'n2',
        device: 'plug',
        serial: 1,
        state: 'claimed',
        boot: 'boot 2',
        cutsPower: true,
        digest: '',
        outletDigest: '',
        at: event.startedAt,
      },
    ],
  },
];

/** Three fencers with one device. Every request must complete, whatever messages they receive. */
function fencers(program: Uint8Array): void {
  const script = new Script(program);
  const world = new VirtualFencers(names, { fence_plug: works });
  world.devices(device('plug', 'fence_plug', { pcmk_host_list: 'n4' }));
  world.levels(level('n4', 1, 'plug'));
  const asked: string[] = [];
  for (let steps = 0; !script.isOver && steps < 40; steps++) {
    const from = names[script.byte() % 3] ?? '';
    const kind = script.byte() % 8;
    if (kind === 0) world.runFor(script.byte() * 20);
    else if (kind === 1) {
      asked.push(`r${steps}`);
      world.give(from, { type: 'fence', requestId: `r${steps}`, target: 'n4', action: 'off', timeoutMs: 5000 });
    } else {
      const message = altered(script, fencerMessages[script.byte() % fencerMessages.length]);
      for (const to of names) if (to !== from) world.give(to, { type: 'peerMessage', from, message });
    }
  }
  for (const requestId of asked) world.answer(requestId);
}

const file = `cluster: demo
node: n1
nodes: [n1, n2, n3]
links:
  - address: 10.0.0.1
    peers: [10.0.0.2, 10.0.0.3]
  - address: 10.1.0.1
    peers: [10.1.0.2, 10.1.0.3]
`;
const addresses = { n1: '10.2.0.1', n2: '10.2.0.2', n3: '10.2.0.3' };
const propose = { type: 'propose', id: 'n2/1' } as const;
const fileMessages: readonly FileMessage[] = [
  { ...propose, change: { type: 'setLink', link: 2, isNew: true, addresses, options: { port: 5406, mtu: 9000 } } },
  { ...propose, change: { type: 'setLink', link: 1, isNew: false, addresses: { n2: '10.1.0.9' }, options: {} } },
  { ...propose, change: { type: 'removeLink', link: 0 } },
  { ...propose, change: { type: 'setValue', name: 'timing.heartbeat', value: 100 } },
  { ...propose, change: { type: 'rename', name: 'other' } },
  { ...propose, change: { type: 'removeNode', name: 'n3' } },
  { type: 'checked', id: 'n2/1', problem: 'no such address' },
  { type: 'applied', id: 'n2/1' },
  { type: 'commit', id: 'n2/1' },
  { type: 'undo', id: 'n2/1' },
];
const announcement = {
  type: 'settings',
  revision: { view: 7, count: 1 },
  settings: {
    source: 'n2',
    cluster: 'other',
    nodes: names,
    links: [{ id: 2, options: { port: 5406 }, addresses }],
    timing: { profile: 'wan' },
    quorum: { votes: { n1: 2 }, device: { arbiter: ['10.0.0.9'] } },
  },
  timing: { heartbeatMs: 50, suspectMs: 350, suspectMaxMs: 2000 },
};
const questions = [
  { type: 'ask', id: 'n2/1', question: { what: 'events', since: 0 } },
  { type: 'ask', id: 'n2/1', question: { what: 'input', transition: 'tr_1' } },
  { type: 'told', id: 'n1/1', body: 'abc' },
];

/** Treats an exception from `changed` as a refusal, as `NetworkFile` does. */
function tried(text: string, change: FileEdit): ReturnType<typeof changed> | undefined {
  try {
    return changed(text, '/etc/systole/systole.yaml', change);
  } catch {
    return undefined;
  }
}

/**
 * Applies link changes from other members to the configuration file. The result must parse, and its sockets must be
 * valid.
 */
function files(program: Uint8Array): void {
  const script = new Script(program);
  readEnvelope(program);
  const clusterQueries = new ClusterQueries('n1');
  clusterQueries.ask('r', { what: 'likeness' }, names);
  const changes = new FileChanges('n1', names, () => undefined);
  changes.step({ type: 'view', members: names });
  let text = file;
  for (let steps = 0; !script.isOver && steps < 40; steps++) {
    const from = names[script.byte() % 3] ?? '';
    clusterQueries.delivered(from, altered(script, questions[script.byte() % questions.length]));
    const message = readFileMessage(altered(script, fileMessages[script.byte() % fileMessages.length]));
    if (message === undefined) continue;
    for (const effect of changes.step({ type: 'delivered', from, message })) {
      if (effect.type !== 'changeFile') continue;
      const result = tried(text, effect.change);
      if (result?.ok !== true) continue;
      preparedLinks(result.value.configuration);
      if (effect.step === 'apply') ({ text } = result.value);
      changes.step({ type: 'done', id: effect.id, step: effect.step });
    }
  }
  const announced = readAnnouncement(altered(new Script(program), announcement));
  if (announced === undefined) return;
  settingsProblems(new Map([['n2', announced]]));
  const adopted = tried(text, { type: 'adopt', settings: announced.settings });
  if (adopted?.ok === true) preparedLinks(adopted.value.configuration);
}

const base = initialVoterSet(
  [1, 2, 3, 4].map((node) => ({ node, votes: 1 })),
  1,
);
const report: ArbiterReport = {
  node: 1,
  number: 1,
  view: {
    number: 5,
    hash: 7,
  },
  members: [1, 2],
  active: true,
  base,
  lineage: 3,
  heuristics: 'none',
  algorithm: 'ffsplit',
  tieBreaker: 'lowest',
  keepsLineage: true,
};
const verdict = {
  number: 1,
  view: {
    number: 5,
    hash: 7,
  },
  vote: 'grant',
  leaseMs: 1e3,
  exclusiveAfterMs: 0,
  grantNumber: 1,
  reason: 'this partition has the vote',
};

/** An arbiter that receives arbitrary reports. It must never grant its vote to two views at the same time. */
function arbiter(program: Uint8Array): void {
  const script = new Script(program);
  const server = new ArbiterServer(undefined, 0);
  const bytesOf = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value) ?? '');
  const leases = new Map<string, number>();
  let now = 0;
  for (let steps = 0; !script.isOver && steps < 40; steps++) {
    now += script.byte() * 20;
    const node = 1 + (script.byte() % 4);
    const members = node < 3 ? [1, 2] : [3, 4];
    const told = { ...report, node, number: steps, members, view: { number: 5, hash: members[0] } };
    decodeVerdict(bytesOf(altered(script, verdict)));
    const read = decodeReport(bytesOf(altered(script, told)));
    if (read === undefined) continue;
    for (const effect of server.step({ type: 'report', report: read }, now)) {
      if (effect.type !== 'verdict' || effect.verdict.vote !== 'grant') continue;
      const { leaseMs, exclusiveAfterMs, view } = effect.verdict;
      const others = [...leases].filter(
        ([key, until]) => key !== JSON.stringify(view) && until > now + exclusiveAfterMs,
      );
      invariant(others.length === 0, 'the vote is given to one view at a time');
      leases.set(JSON.stringify(view), now + leaseMs);
    }
  }
}

function connections(program: Uint8Array): void {
  const script = new Script(program);
  const sharing = new ConnectionSharing();
  sharing.update(new Map([['web-ip', 'sole']]), 1, 0);
  sharing.observe('web-ip', []);
  const sample = [{ resource: 'web-ip', opened: ['c00002640050c6336407c000'], closed: ['c00002640050c6336407c001'] }];
  for (let now = 0; !script.isOver && now < 40_000; now += 1000) {
    // As on the wire, a removed element of an array arrives as null.
    const message = readConnectionsMessage(JSON.parse(JSON.stringify(altered(script, sample))));
    if (message !== undefined) sharing.delivered(message, false, now);
    sharing.takeTickles(now);
    sharing.takeMessage(now);
  }
}

const seeds = (): readonly Uint8Array[] => [1, 2, 3].map((salt) => some(100, salt));

export const memberTargets: Readonly<Record<string, Target>> = {
  controllers: { covers: /packages\/crm\/src\//, run: controllers, seeds },
  fencers: { covers: /packages\/stonith\/src\/(?!disk)/, run: fencers, seeds },
  files: {
    covers:
      /src\/.*(?:file-change|cluster-query|node-file|links|settings-edits|shared-settings|settings-problems)\.ts$/,
    run: files,
    seeds,
  },
  connections: { covers: /node\/src\/addresses\/connection-/, run: connections, seeds },
  arbiter: { covers: /quorum\/src\/arbiter\//, run: arbiter, seeds },
};
