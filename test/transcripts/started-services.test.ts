/** Random configuration changes and agent failures while resources are running. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { StartedServices } from '../support/started-services.ts';

const nodes = ['n1', 'n2', 'n3'] as const;

type Kind = 'none' | 'primitive' | 'alike' | 'unique';

interface Configured {
  readonly kind: Kind;
  readonly p: string;
  readonly agent: string;
  readonly isManaged: boolean;
  readonly prefers: string;
}

type Move =
  | { readonly type: 'configure'; readonly slot: number; readonly as: Configured }
  | { readonly type: 'rename'; readonly slot: number }
  | { readonly type: 'refresh' }
  | { readonly type: 'restart'; readonly node: string }
  | { readonly type: 'begin'; readonly actions: number }
  | { readonly type: 'settle' }
  | { readonly type: 'conduct'; readonly operation: string; readonly code: number }
  | { readonly type: 'missing'; readonly agent: string }
  | { readonly type: 'tick'; readonly node: string };

const node = fc.constantFrom(...nodes);
const configured: fc.Arbitrary<Configured> = fc
  .record({
    kind: fc.constantFrom<Kind>('none', 'primitive', 'primitive', 'alike', 'unique'),
    p: fc.constantFrom('1', '2', 'lrm://'),
    agent: fc.constantFrom('Process', 'Other', 'Address'),
    isManaged: fc.constantFrom(true, true, true, false),
    prefers: node,
  })
  // An agent that does not identify instances by name cannot run two on one node.
  .map((one) => (one.kind === 'unique' && one.agent === 'Address' ? { ...one, agent: 'Process' } : one));
const move: fc.Arbitrary<Move> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ type: fc.constant('configure' as const), slot: fc.nat(1), as: configured }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('rename' as const), slot: fc.nat(1) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('refresh' as const) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('restart' as const), node }) },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('begin' as const), actions: fc.nat(12) }) },
  { weight: 4, arbitrary: fc.record({ type: fc.constant('settle' as const) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('tick' as const), node }) },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('conduct' as const),
      operation: fc.constantFrom('start', 'stop', 'monitor', ''),
      code: fc.constantFrom(1, 5),
    }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('missing' as const), agent: fc.constantFrom('Process', '') }) },
);

class Run {
  readonly cluster = new StartedServices();
  readonly slots: Configured[] = [0, 1].map(() => ({
    kind: 'none',
    p: '1',
    agent: 'Process',
    isManaged: true,
    prefers: 'n1',
  }));
  readonly names = ['a', 'b'];
  /** Includes former names. */
  readonly #slotOf = new Map(this.names.map((name, index) => [name, index]));
  #renamed = 0;

  readonly doubles: string[] = [];

  constructor() {
    this.cluster.secretOf = (resource) => `${this.#slotOf.get(resource)}s`;
    this.cluster.started = (what, value) => {
      const slot = this.slots[Number(value[0])];
      const others = this.cluster.runningServices.filter((one) => one !== what && one.endsWith(`p=${value}`));
      if (slot?.kind === 'primitive' && others.length > 0) this.doubles.push(`${what} beside ${others.join(', ')}`);
    };
  }

  load(): void {
    const resources = this.slots.map((slot, index) => this.#xml(this.names[index] as string, index, slot));
    const places = this.slots.flatMap(({ kind, prefers }, index) => {
      const id = this.names[index] as string;
      return kind === 'primitive' ? [`<rsc_location id="l-${id}" rsc="${id}" node="${prefers}" score="100"/>`] : [];
    });
    this.cluster.configure(resources.join(''), places.join(''));
  }

  #xml(id: string, index: number, { kind, p, agent, isManaged }: Configured): string {
    if (kind === 'none') return '';
    // Values are unique per resource, so that any duplicate is the cluster's fault.
    const value = p === 'lrm://' ? p : `${index}${p}`;
    const primitive = `<primitive id="${id}" class="ocf" provider="test" type="${agent}">
<instance_attributes id="${id}-p"><nvpair id="${id}-p-p" name="p" value="${value}"/></instance_attributes>
<operations><op id="${id}-o" name="monitor" interval="5s"/></operations></primitive>`;
    const pairs = {
      'is-managed': isManaged,
      'globally-unique': kind === 'unique',
      'clone-max': 3,
      'clone-node-max': kind === 'unique' ? 2 : 1,
    };
    const meta = Object.entries(pairs).map(
      ([name, value]) => `<nvpair id="${id}-m-${name}" name="${name}" value="${value}"/>`,
    );
    const sets = `<meta_attributes id="${id}-m">${meta.join('')}</meta_attributes>`;
    if (kind === 'primitive')
      return primitive.replace(
        '<instance',
        `${sets.replace(/<nvpair id="[^"]*" name="(?:glob|clone)[^>]*>/g, '')}<instance`,
      );
    return `<clone id="${id}s">${sets}${primitive}</clone>`;
  }

  move(one: Move): void {
    const { cluster } = this;
    switch (one.type) {
      case 'configure':
        this.slots[one.slot] = one.as;
        this.load();
        break;
      case 'rename':
        this.#renamed += 1;
        this.names[one.slot] = `r${this.#renamed}`;
        this.#slotOf.set(`r${this.#renamed}`, one.slot);
        this.load();
        break;
      case 'refresh':
        cluster.refresh();
        break;
      case 'restart':
        cluster.machine(one.node).restart();
        break;
      case 'begin':
        cluster.begin(one.actions);
        break;
      case 'settle':
        this.rest();
        break;
      case 'conduct':
        cluster.conduct = new Map(this.names.map((name) => [`${name} ${one.operation}`, one.code]));
        break;
      case 'missing':
        cluster.missing.clear();
        if (one.agent !== '') cluster.missing.add(one.agent);
        break;
      case 'tick':
        cluster.machine(one.node).tick();
        break;
    }
  }

  rest(): void {
    for (let count = 0; count < 6; count += 1) this.cluster.begin(1000);
  }

  /** Ends all faults, manages all resources, and cleans up failures. */
  heal(): void {
    this.cluster.conduct = new Map();
    this.cluster.missing.clear();
    this.slots.forEach((slot, index) => (this.slots[index] = { ...slot, isManaged: true }));
    this.load();
    this.cluster.refresh();
    this.cluster.settle(30);
    this.cluster.refresh();
    this.cluster.settle(30);
  }

  get expected(): readonly string[] {
    return this.slots
      .flatMap(({ kind, p, agent }, index) => {
        const value = `p=${index}${p === 'lrm://' ? 's' : p}`;
        const name = this.names[index] as string;
        const one = (instance: string): string => (agent === 'Address' ? value : `test:${agent} ${instance} ${value}`);
        switch (kind) {
          case 'none':
            return [];
          case 'primitive':
            return [one(name)];
          case 'alike':
            return nodes.map(() => one(name));
          case 'unique':
            return [0, 1, 2].map((number) => one(`${name}:${number}`));
        }
      })
      .toSorted();
  }
}

test('never runs a resource twice, and converges to the configuration', async () => {
  await fc.assert(
    fc.property(fc.array(move, { minLength: 2, maxLength: 25 }), (moves) => {
      const run = new Run();
      for (const one of moves) run.move(one);
      run.heal();
      const calls = run.cluster.calls.slice(-60).join('\n');
      expect(run.doubles, calls).toEqual([]);
      const running = run.cluster.runningServices.map((line) => line.replace(/^\S+ /, ''));
      expect(running.toSorted(), calls).toEqual(run.expected);
    }),
    { numRuns: Number(process.env['RUNS'] ?? 150) },
  );
});
