/** A node's new address also reaches the replicated volumes that used the old one. */
import type { NetworkChange } from '@systole/api';
import { applyChange, type Change, type Cib, volumesOf } from '@systole/cib';
import { invariant, SystoleError } from '@systole/kernel';
import { expect, test } from 'vitest';
import { cluster, factsOf, fence, present, volume } from '../../status/test/resilience-support.ts';
import { changeAddress } from '../src/address.ts';
import type { Observation, Steps } from '../src/host.ts';
import { changeMember } from '../src/members.ts';
import { Run } from '../src/run.ts';

const base = cluster([fence, 'primitive wiki systemd:wiki', ...volume]);
const newRun = (): Run => new Run({ runId: 'run', user: 'root', isForced: false });
const toNewAddress = (link = 0): Steps =>
  changeAddress(newRun(), { node: 'n2', address: '10.0.0.12', link, port: 5406 });

/** Three nodes with two links, which execute every call immediately. */
class Cluster {
  cib: Cib = base;
  offline = '';
  readonly addresses: Record<string, Record<string, string>> = Object.fromEntries(
    [1, 2, 3].map((number) => [`n${number}`, { 0: `10.0.0.${number}`, 1: `10.1.0.${number}` }]),
  );

  get replicationAddresses(): readonly string[] {
    return volumesOf(this.cib.configuration).flatMap(({ copies }) => copies.map(({ address }) => address));
  }

  /** @param outcome What happens when the settings are changed. `killed` ends the command right afterwards. */
  execute(steps: Steps<unknown>, outcome?: 'killed' | 'rolledBack'): void {
    for (let next = steps.next(); next.done !== true;) {
      const { name, args } = next.value;
      const isSettingsChange = name === 'changeSettings' && args[1] === false;
      if (isSettingsChange && outcome === 'rolledBack') {
        next = steps.throw(new SystoleError('failed', 'no response', { details: { reason: outcome } }));
        continue;
      }
      if (isSettingsChange) this.#changeSettings(args[0] as NetworkChange);
      if (isSettingsChange && outcome === 'killed') return;
      if (name === 'change') this.#change(args[0] as Change);
      next = steps.next(name === 'observe' ? this.#observe() : '');
    }
  }

  #changeSettings(change: NetworkChange): void {
    if (change.type !== 'setLink') return;
    for (const [node, address] of Object.entries(change.addresses))
      this.addresses[node] = { ...this.addresses[node], [change.link]: address };
  }

  #change(change: Change): void {
    const changed = applyChange(this.cib, change);
    invariant(changed.ok, 'the change applies');
    this.cib = changed.value;
  }

  #observe(): Observation {
    const { report } = factsOf(this.cib);
    const nodes = report.nodes.map((one) => (one.name === this.offline ? { ...one, state: 'offline' } : one));
    const members = Object.entries(this.addresses).map(([name, addresses]) => ({
      name,
      addresses,
      votes: 1,
      isOnline: name !== this.offline,
    }));
    return {
      cib: this.cib,
      status: { ...report, nodes, node: 'n1', quorate: true, quorum: { state: 'held' } },
      settings: { members, links: [{ id: 0 }, { id: 1 }], quorum: {} },
      now: 0,
      wall: present.now,
    } as unknown as Observation;
  }
}

test.for([
  [0, '10.0.0.12'],
  [1, '10.0.0.2'],
] as const)('after a change on link %i, the copy replicates over %s', ([link, address]) => {
  const nodes = new Cluster();
  nodes.execute(toNewAddress(link));
  expect(nodes.replicationAddresses).toEqual(['10.0.0.1', address]);
});

test('a repeated command updates the volume, although the link already has the new address', () => {
  const nodes = new Cluster();
  nodes.execute(toNewAddress(), 'killed');
  expect(nodes.replicationAddresses).toContain('10.0.0.2');
  nodes.execute(toNewAddress());
  expect(nodes.replicationAddresses).toContain('10.0.0.12');
});

test('the volume keeps its address if the new one does not work', () => {
  const nodes = new Cluster();
  expect(() => nodes.execute(toNewAddress(), 'rolledBack')).toThrow('keeps its old address');
  expect(nodes.replicationAddresses).toContain('10.0.0.2');
});

test('the change is refused if the previous address of a node with a copy is unknown', () => {
  const nodes = new Cluster();
  nodes.addresses['n2'] = {};
  expect(() => nodes.execute(toNewAddress())).toThrow('run the command on another node');
});

test('a stopped node that is added again with a new address takes its copy along', () => {
  const nodes = new Cluster();
  nodes.offline = 'n2';
  const stopped = { inCluster: 'false', expected: 'down', history: [] };
  const states = base.status.nodes.map((one) => (one.name === 'n2' ? { ...one, ...stopped } : one));
  nodes.cib = { ...base, status: { ...base.status, nodes: states } };
  nodes.execute(
    changeMember(newRun(), { kind: 'add', node: 'n2', addresses: ['10.0.0.12', '10.1.0.2'], mayDrain: false }),
  );
  expect(nodes.replicationAddresses).toEqual(['10.0.0.1', '10.0.0.12']);
});
