/** Tests a switch on simulated machines, where each action in turn fails or loses its node. */
import type { PacemakerAct, TakeoverFacts } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { drive, type Port, switchOver } from '../src/drive.ts';
import { nextOfBack, nextOfSwitch, type World } from '../src/steps.ts';

const nodes = ['n1', 'n2', 'n3'];

interface Fault {
  /** The number of the action that fails, counted across all machines. */
  readonly at: number;
  readonly kind: 'fails' | 'node is lost';
}

type Facts = { -readonly [Key in keyof TakeoverFacts]: TakeoverFacts[Key] };

/** Units take one poll to start or stop. Throws if both managers could act on services. */
class VirtualCluster implements Port {
  readonly machines = new Map<string, Facts | undefined>(
    nodes.map((name) => [
      name,
      {
        isOpen: true,
        boot: 'pacemaker',
        units: { corosync: 'running', 'corosync-qdevice': 'stopped', pacemaker: 'running' },
      },
    ]),
  );
  isFrozen = false;
  isAdopted = false;
  isRestored = true;
  acts = 0;
  readonly done: string[] = [];
  #time = 0;
  readonly #fault: Fault | undefined;

  constructor(fault?: Fault) {
    this.#fault = fault;
  }

  get runsPacemaker(): boolean {
    return [...this.machines.values()].some((facts) => facts?.units.pacemaker === 'running');
  }

  /** Counts an action on `node`, and throws if it is the one that must fail. */
  #act(what: string, node: string): void {
    const number = this.acts;
    this.acts += 1;
    if (number === this.#fault?.at) {
      if (this.#fault.kind === 'fails') throw new Error(`${what} fails`);
      if (node !== 'n1') this.machines.set(node, undefined); // the shell runs on n1
    }
    this.done.push(what);
    // Invariant: Pacemaker manages services only while Systole has none. Systole is in maintenance mode throughout.
    if (this.runsPacemaker && !this.isFrozen && this.isAdopted) throw new Error(`two managers after ${what}`);
  }

  poll(orders: readonly { readonly node: string; readonly act: PacemakerAct }[]): Promise<World> {
    for (const facts of this.machines.values()) {
      if (facts === undefined) continue;
      delete facts.problem;
      for (const unit of ['corosync', 'pacemaker'] as const)
        if (facts.units[unit] === 'moving') facts.units = { ...facts.units, [unit]: this.#aims.get(facts)?.[unit] };
    }
    for (const { node, act } of orders) {
      const facts = this.machines.get(node);
      if (facts === undefined) continue;
      try {
        this.#act(`${node} ${act.type}`, node);
        this.#carryOut(facts, act);
      } catch (error) {
        facts.problem = (error as Error).message;
      }
    }
    const old = this.runsPacemaker ? { old: { isInMaintenance: this.isFrozen, isRestored: this.isRestored } } : {};
    return Promise.resolve({ machines: new Map(this.machines), isAdopted: this.isAdopted, ...old });
  }

  readonly #aims = new Map<Facts, Record<string, 'running' | 'stopped'>>();

  #carryOut(facts: Facts, act: PacemakerAct): void {
    if (act.type === 'save')
      facts.saved = { run: act.run, at: 0, wasInMaintenance: act.wasInMaintenance, enabled: [], file: '' };
    else if (act.type === 'boot') facts.boot = act.manager;
    else if (act.type === 'close') delete facts.saved;
    else if (act.type === 'unit') {
      if (act.unit === 'corosync' && act.to === 'stopped' && this.runsPacemaker) throw new Error('quorum is lost');
      if (act.unit === 'pacemaker' && act.to === 'stopped') this.isRestored = false;
      this.#aims.set(facts, { ...this.#aims.get(facts), [act.unit]: act.to });
      facts.units = { ...facts.units, [act.unit]: 'moving' };
    }
  }

  freeze(isOn: boolean): Promise<void> {
    return this.#action(`freeze ${isOn}`, () => (this.isFrozen = isOn));
  }
  adopt(): Promise<void> {
    return this.#action('adopt', () => (this.isAdopted = true));
  }
  release(): Promise<void> {
    return this.#action('release', () => (this.isAdopted = false));
  }
  restore(): Promise<void> {
    return this.#action('restore', () => {
      this.isRestored = true;
      this.isFrozen = false;
    });
  }
  async #action(what: string, carryOut: () => void): Promise<void> {
    this.#act(what, 'n1');
    carryOut();
    await Promise.resolve();
  }

  now(): number {
    return this.#time;
  }
  sleep(ms: number): Promise<void> {
    this.#time += ms;
    return Promise.resolve();
  }
  reportProgress(): void {
    // Progress is not checked.
  }
}

/** Some daemons do not respond for a few polls, as during a restart or a view change. */
class Interrupted extends VirtualCluster {
  silentLooks = 3;
  #looks = 0;
  readonly #at: number;
  readonly #hidden: readonly string[];

  constructor(at: number, hidden: readonly string[]) {
    super();
    this.#at = at;
    this.#hidden = hidden;
  }

  override async poll(orders: Parameters<VirtualCluster['poll']>[0]): Promise<World> {
    const isHidden = this.#looks >= this.#at && this.#looks < this.#at + this.silentLooks;
    this.#looks += 1;
    // Commands sent in the meantime are lost.
    const world = await super.poll(isHidden ? orders.filter(({ node }) => !this.#hidden.includes(node)) : orders);
    if (!isHidden) return world;
    return {
      ...world,
      hasStrayController: this.runsPacemaker,
      machines: new Map(
        [...world.machines].map(([name, facts]) => [name, this.#hidden.includes(name) ? undefined : facts]),
      ),
    };
  }
}

const attempt = { run: 'first', wasInMaintenance: false };

const unitsOf = (cluster: VirtualCluster): readonly string[] => [
  ...new Set([...cluster.machines.values()].flatMap((facts) => (facts === undefined ? [] : [facts.units.pacemaker]))),
];

describe('a briefly unresponsive daemon', () => {
  const moments = Array.from({ length: 14 }, (_, at) => at);
  test.for([['n2'], nodes])('%s: no step is skipped on its node', async (hidden) => {
    for (const at of moments) {
      const cluster = new Interrupted(at, hidden);
      expect([at, await switchOver(cluster, attempt)]).toEqual([at, { type: 'done' }]);
      expect(cluster.machines.get('n2')).toMatchObject({ boot: 'systole', units: { corosync: 'stopped' } });
      const returning = new Interrupted(at, hidden);
      await switchOver(returning, attempt);
      expect([at, await drive(nextOfBack, returning)]).toEqual([at, { type: 'done' }]);
      expect(unitsOf(returning)).toEqual(['running']);
    }
  });
});

test('Corosync is not stopped while Pacemaker runs on a machine whose daemon is dead', async () => {
  const cluster = Object.assign(new Interrupted(3, ['n2']), { silentLooks: Infinity });
  expect(await switchOver(cluster, attempt)).toMatchObject({
    end: 'back',
    reason: 'timed out after 180 s: Pacemaker is still running where systoled is not responding: n2',
  });
  expect(unitsOf(cluster)).toEqual(['running']);
});

describe('a switch of cluster managers', () => {
  test('freezes, saves the CIB, stops Pacemaker before Corosync, adopts, and changes the boot settings last', async () => {
    const cluster = new VirtualCluster();
    expect(await switchOver(cluster, attempt)).toEqual({ type: 'done' });
    const order = ['freeze true', 'n1 save', 'n2 save', 'n3 save', 'n1 unit', 'n2 unit', 'n3 unit'];
    expect(cluster.done).toEqual([...order, ...order.slice(4), 'adopt', 'n1 boot', 'n2 boot', 'n3 boot']);
    expect(unitsOf(cluster)).toEqual(['stopped']);

    const acts = cluster.acts;
    expect(await switchOver(cluster, attempt)).toEqual({ type: 'done' });
    expect(cluster.acts).toBe(acts); // a second run does nothing
  });

  test("rolls back: empties Systole's configuration, then starts Pacemaker and restores its attributes", async () => {
    const cluster = new VirtualCluster();
    await switchOver(cluster, attempt);
    cluster.done.length = 0;
    expect(await drive(nextOfBack, cluster)).toEqual({ type: 'done' });
    expect([cluster.done[0], ...cluster.done.slice(-4)]).toEqual([
      'release',
      'restore',
      ...nodes.map((node) => `${node} close`),
    ]);
    expect(cluster).toMatchObject({ isFrozen: false, isAdopted: false, isRestored: true });
    expect(unitsOf(cluster)).toEqual(['running']);
  });

  const whole = new VirtualCluster();
  const counted = switchOver(whole, attempt).then(() => whole.acts);

  test.for(['fails', 'node is lost'] as const)(
    'ends with the old manager, the new one, or in maintenance, at whichever action something %s',
    async (kind) => {
      const ends = new Set<string>();
      for (let at = 0; at < (await counted); at += 1) {
        const cluster = new VirtualCluster({ at, kind });
        const outcome = await switchOver(cluster, attempt);
        const end = outcome.type === 'done' ? 'new' : outcome.end;
        ends.add(end);
        const { isFrozen, isAdopted, isRestored } = cluster;
        const found = { at, end, isFrozen, isAdopted, units: unitsOf(cluster) };
        if (end === 'new') expect(found).toMatchObject({ isAdopted: true, units: ['stopped'] });
        else if (end === 'maintenance') expect(found).toMatchObject({ isFrozen: true });
        else
          expect({ ...found, isRestored }).toMatchObject({
            isFrozen: false,
            isAdopted: false,
            isRestored: true,
            units: ['running'],
          });
      }
      expect([...ends].toSorted()).toEqual(
        kind === 'fails' ? ['back', 'maintenance', 'unchanged'] : ['new', 'unchanged'],
      );
    },
  );

  test('changes nothing if Pacemaker is not running on all nodes, or stays busy for too long', async () => {
    const half = new VirtualCluster();
    const facts = half.machines.get('n2');
    if (facts !== undefined) facts.units = { ...facts.units, pacemaker: 'stopped' };
    expect(await switchOver(half, attempt)).toMatchObject({
      end: 'unchanged',
      reason: expect.stringContaining('n2') as string,
    });

    const world = await new VirtualCluster().poll([]);
    const busy = { ...world, old: { isInMaintenance: true, waitsFor: 'start of db on n2' } };
    expect(nextOfSwitch(busy, attempt)).toEqual({ type: 'wait', phase: 'freeze', reason: 'start of db on n2' });
    const port = Object.assign(new VirtualCluster(), { poll: () => Promise.resolve(busy) });
    expect(await switchOver(port, attempt)).toMatchObject({
      end: 'unchanged',
      reason: 'timed out after 60 s: start of db on n2',
    });
  });
});
