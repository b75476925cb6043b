import { emptyCib } from '@systole/cib';
import { type FileSettings, type NetworkChange, sharedSettingsOf } from '@systole/api';
import { instant } from '@systole/kernel';
import { type EngineStatus, timingProfiles } from '@systole/messaging';
import { describe, expect, test } from 'vitest';
import type { SettingsRevision } from '../../src/context/contract.ts';
import { readIntroduction, writeIntroductions } from '../../src/network/introductions.ts';
import { Network, type NetworkEffect, type NetworkInput } from '../../src/network/network.ts';
import { editSettings } from '../../src/network/settings-edits.ts';
import { readAnnouncement } from '../../src/network/settings-replica.ts';

const nodes = ['n1', 'n2', 'n3'];
const suspect = (value: number): NetworkChange => ({ type: 'setValue', name: 'timing.suspect', value });
const status = { view: { members: [] }, peers: [] } as unknown as EngineStatus;

interface Machine {
  file: FileSettings;
  previous?: FileSettings;
  revision?: SettingsRevision | undefined;
  isDiskFull?: boolean;
  network?: Network;
}

/** Three nodes with totally ordered delivery and files in memory. */
class Cluster {
  readonly machines: Record<string, Machine> = {};
  readonly effects: (NetworkEffect & { readonly on: string })[] = [];
  #members: readonly string[] = [];
  #view = 0;
  #order: NetworkInput[] = [];

  constructor() {
    for (const node of nodes) {
      this.machines[node] = { file: { cluster: 'web', nodes, links: [{ address: node, multicast: 'group' }] } };
      this.restart(node);
    }
    this.form(nodes);
  }

  machine(node: string): Machine {
    return this.machines[node] as Machine;
  }

  restart(node: string): void {
    const machine = this.machine(node);
    machine.network = new Network({
      self: node,
      nodes,
      settings: { links: [], linkMode: 'passive', timing: timingProfiles.lan },
      quorum: {},
      shared: sharedSettingsOf(machine.file, node),
      revision: machine.revision,
      contestedTerm: () => undefined,
      cib: () => emptyCib,
      fencing: () => [],
      nameOf: String,
      status: () => status,
    });
  }

  /** Undelivered messages are lost with the old view. */
  form(members: readonly string[]): void {
    const hasNewMembers = members.some((node) => !this.#members.includes(node));
    this.#order = [];
    for (const node of this.#members) this.give(node, { type: 'viewEnded' });
    this.#members = members;
    this.#view += 1;
    for (const node of members) this.give(node, { type: 'view', number: this.#view, members, hasNewMembers });
    this.settle();
  }

  /** Returns the answer. */
  change(node: string, change: NetworkChange): unknown {
    this.give(node, { type: 'request', requestId: 'r', change, isQuorate: true });
    this.settle();
    return this.effects.findLast((effect) => effect.type === 'answer')?.answer;
  }

  /** Delivers the commit of a change only to its proposer. */
  interrupt(node: string, change: NetworkChange): void {
    this.give(node, { type: 'request', requestId: 'r', change, isQuorate: true });
    for (let next = this.#order.shift(); next !== undefined; next = this.#order.shift()) {
      if (next.type === 'delivered' && next.message.type === 'commit') return this.give(node, next);
      for (const member of this.#members) this.give(member, next);
    }
  }

  settle(): void {
    for (let next = this.#order.shift(); next !== undefined; next = this.#order.shift())
      for (const member of this.#members) this.give(member, next);
  }

  get timeouts(): readonly unknown[] {
    return nodes.map((node) => this.machine(node).file.timing?.['suspect']);
  }

  give(node: string, input: NetworkInput): void {
    for (const effect of this.machine(node).network?.step(input, instant(0)) ?? []) {
      this.effects.push({ ...effect, on: node });
      if (effect.type === 'changeFile') this.#changeFile(node, effect);
      if (effect.type !== 'send') continue;
      const { message } = effect;
      this.#order.push(
        message.type === 'settings'
          ? { type: 'announced', from: node, announcement: message }
          : { type: 'delivered', from: node, message },
      );
    }
  }

  #changeFile(node: string, { id, step, change, revision }: Extract<NetworkEffect, { type: 'changeFile' }>): void {
    const machine = this.machine(node);
    const result = { type: 'fileChanged', id, step } as const;
    const edited = editSettings(machine.file, node, change);
    if (!edited.ok) return this.give(node, { ...result, problem: edited.error });
    if (step === 'check') return this.give(node, result);
    if (machine.isDiskFull === true) return this.give(node, { ...result, problem: 'no space left on device' });
    const file = step === 'undo' ? (machine.previous ?? machine.file) : edited.value;
    Object.assign(machine, { file, previous: machine.file, revision });
    this.give(node, { ...result, shared: sharedSettingsOf(file, node) });
  }
}

describe('a change of the settings', () => {
  test('reaches a node that was offline, even through restarts of all nodes', () => {
    const cluster = new Cluster();
    cluster.form(['n1', 'n2']);
    expect(cluster.change('n1', suspect(500))).toMatchObject({ ok: true });
    cluster.form([]);
    for (const node of nodes) cluster.restart(node);
    cluster.form(['n2', 'n3']);
    expect(cluster.timeouts).toEqual([500, 500, 500]);
    expect(cluster.machine('n3').file.links).toEqual([{ address: 'n3', multicast: 'group' }]);
  });

  test('that only one node has applied is completed when that node returns', () => {
    const cluster = new Cluster();
    cluster.interrupt('n1', suspect(500));
    expect(cluster.timeouts).toEqual([500, undefined, undefined]);
    cluster.form(['n2', 'n3']);
    cluster.form(nodes);
    expect(cluster.timeouts).toEqual([500, 500, 500]);
  });

  test('that was never acknowledged does not overwrite a later one', () => {
    const cluster = new Cluster();
    cluster.interrupt('n1', suspect(500));
    cluster.form(['n2', 'n3']);
    cluster.change('n2', suspect(700));
    cluster.form(nodes);
    expect(cluster.timeouts).toEqual([700, 700, 700]);
  });

  test('that is rolled back stays rolled back, and keeps the change before it', () => {
    const cluster = new Cluster();
    cluster.change('n1', suspect(500));
    cluster.machine('n2').isDiskFull = true;
    expect(cluster.change('n1', suspect(700))).toMatchObject({ message: 'n2: no space left on device' });
    cluster.machine('n2').isDiskFull = false;
    cluster.give('n2', { type: 'retry' });
    cluster.settle();
    expect(cluster.timeouts).toEqual([500, 500, 500]);
    expect(cluster.change('n2', suspect(900))).toMatchObject({ ok: true });
  });

  test('is refused while a member cannot save an earlier one, which it reports once', () => {
    const cluster = new Cluster();
    cluster.form(['n1', 'n2']);
    cluster.change('n1', suspect(500));
    cluster.machine('n3').isDiskFull = true;
    cluster.form(nodes);
    cluster.give('n3', { type: 'retry' });
    expect(cluster.effects.filter(({ type }) => type === 'report')).toMatchObject([
      { on: 'n3', event: 'settings.outdated' },
    ]);
    expect(cluster.machine('n1').network?.announcements.get('n3')?.problem).toBe('no space left on device');
    expect(cluster.change('n1', { type: 'rename', name: 'shop' })).toMatchObject({
      message: 'n3: an earlier change of the cluster settings could not be saved: no space left on device',
    });

    cluster.machine('n3').isDiskFull = false;
    cluster.give('n3', { type: 'retry' });
    cluster.settle();
    expect(cluster.timeouts).toEqual([500, 500, 500]);
    expect(cluster.machine('n1').network?.announcements.get('n3')?.problem).toBeUndefined();
  });

  test('that removes a node takes effect on a returning node even if its disk is full', () => {
    const cluster = new Cluster();
    cluster.form(['n1']);
    cluster.change('n1', { type: 'removeNode', name: 'n3' });
    cluster.machine('n2').isDiskFull = true;
    cluster.form(['n1', 'n2']);
    expect(cluster.effects).toContainEqual({ on: 'n2', type: 'expectNodes', nodes: ['n1', 'n2'] });
  });
});

test('an edit by hand stays on its node', () => {
  const cluster = new Cluster();
  cluster.change('n1', suspect(500));
  cluster.form(['n2', 'n3']);
  cluster.machine('n1').file = { ...cluster.machine('n1').file, timing: { suspect: 900 } };
  cluster.restart('n1');
  cluster.form(nodes);
  expect(cluster.timeouts).toEqual([900, 500, 500]);
});

test('the loss of a member causes no messages', () => {
  const cluster = new Cluster();
  cluster.change('n1', suspect(500));
  cluster.effects.length = 0;
  cluster.form(['n2', 'n3']);
  expect(cluster.effects).toEqual([]);
});

describe('the node list', () => {
  test('is sent to a reachable non-member, which accepts it only if it is newer than its own', () => {
    const cluster = new Cluster();
    cluster.form(['n1', 'n2']);
    cluster.change('n1', { type: 'addNode', name: 'n4', addresses: {} });
    cluster.give('n1', { type: 'heard', nodes: ['n2', 'n3'] });
    const sent = cluster.effects.filter((effect) => effect.type === 'sendUnordered');
    expect(sent.map(({ to }) => to)).toEqual(['n3']);
    const introduction = readIntroduction(sent[0]?.body ?? new Uint8Array());
    for (const node of ['n2', 'n3']) if (introduction) cluster.give(node, { type: 'introduced', introduction });
    expect(cluster.effects.filter(({ type }) => type === 'acceptNodes')).toEqual([
      { on: 'n3', type: 'acceptNodes', nodes: [...nodes, 'n4'] },
    ]);
  });

  test('of the largest cluster is split into messages that fit a datagram', () => {
    const names = Array.from({ length: 32 }, (_, index) => String(index).padStart(64, 'n'));
    const revision = { term: Number.MAX_SAFE_INTEGER, view: Number.MAX_SAFE_INTEGER, count: Number.MAX_SAFE_INTEGER };
    const bodies = writeIntroductions({ revision, nodes: names, areUnlisted: true });
    expect(Math.max(...bodies.map(({ length }) => length))).toBeLessThanOrEqual(1100);
    expect(bodies.flatMap((body) => readIntroduction(body)?.nodes)).toEqual(names);
  });
});

test.for([null, 7, {}, { type: 'settings' }, { type: 'settings', revision: { view: 1, count: 1 }, settings: {} }])(
  '%j is neither an announcement nor an introduction',
  (message) => {
    expect(readAnnouncement(message)).toBeUndefined();
    expect(readIntroduction(new TextEncoder().encode(JSON.stringify(message)))).toBeUndefined();
  },
);
