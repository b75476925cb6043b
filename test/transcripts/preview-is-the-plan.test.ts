/** Without faults, a command has the outcome that its preview shows, and leaves the resilience that was predicted. */
import { applyChange, type Cib, diff, policyInput, withQuorum } from '@systole/cib';
import { settled, strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { rowsIn } from '@systole/diagnostics/questions/broken-promotions';
import { planDraft } from '@systole/diagnostics/questions/plan-draft';
import { seededRandom } from '@systole/kernel';
import { readCib } from '@systole/status/status-report';
import { expect, test } from 'vitest';
import { configured } from '../../packages/diagnostics/test/support.ts';
import { VirtualNodes } from '../../packages/node/test/virtual-nodes.ts';

const names = ['n1', 'n2', 'n3'];

const script = `
property fencing-enabled=false
rsc_defaults resource-stickiness=100
primitive server ocf:systole:stateful
clone db server meta promotable=true clone-max=2
primitive address ocf:systole:dummy
colocation address-with-primary inf: address db:Promoted
order address-after-promotion Mandatory: db:promote address:start
primitive www ocf:systole:dummy
order www-after-address Optional: address www`;

const commands = names.flatMap((node) => [
  `resource move address ${node}`,
  `resource move www ${node}`,
  `node standby ${node}`,
  `node online ${node}`,
]);

/** Three nodes whose promotable agent sets its score while it starts, as `ocf:systole:stateful` does. */
class Cluster {
  readonly #nodes = new VirtualNodes(names);
  readonly #roles = new Map<string, number>();

  constructor() {
    const nodes = this.#nodes;
    nodes.agentMs = 100;
    nodes.runAgent = (node, action, instance) => {
      const resource = instance.replace(/:\d+$/u, '');
      const key = `${resource} ${node}`;
      if (action === 'monitor') return this.#roles.get(key) ?? 7;
      this.#roles.set(key, { stop: 7, promote: 8 }[action] ?? 0);
      const values = { 'master-server': action === 'stop' ? null : '5' };
      if (resource === 'server') nodes.send(node, { type: 'setAttributes', node, values });
      return 0;
    };
    nodes.run(3000);
    this.apply(diff(this.cib, { ...this.cib, configuration: configured(script, this.cib.configuration) }));
  }

  get cib(): Cib {
    return withQuorum(this.#nodes.node('n1').cib, true);
  }

  get present() {
    return { now: this.#nodes.wall(), timeZone: 'UTC' };
  }

  plan(line: string) {
    const { cib, present } = this;
    const status = { node: 'n1', ...readCib(cib, { isQuorate: true, dc: 'n1', at: present.now, timeZone: 'UTC' }) };
    return planDraft({ lines: [line] }, { cib, present, status, facts: {} });
  }

  apply(change: ReturnType<typeof diff>): void {
    expect(this.#nodes.ask('n1', { type: 'change', change, user: 'root', command: 'test' }).ok).toBe(true);
    this.#nodes.run(3000);
  }

  /** `RESOURCE NODE` for each instance, and `promoted NODE` for the primary. */
  get places(): readonly string[] {
    return rowsIn(this.cib, this.present)
      .flatMap(({ id, role, nodes }) =>
        nodes.flatMap((node) => [
          `${id.replace(/:\d+$/u, '')} ${node}`,
          ...(role === 'Promoted' ? [`promoted ${node}`] : []),
        ]),
      )
      .toSorted();
  }

  strandedIn(cib: Cib): readonly (readonly string[])[] {
    return names.map((node) => strandedServices(policyInput(cib, true), node, this.present).resources);
  }
}

/** Reads the steps as an operator would. */
function afterSteps(places: readonly string[], steps: ReturnType<Cluster['plan']>['plan']['steps']): readonly string[] {
  const result = new Set(places);
  for (const { text, resource, from, to } of steps) {
    if (from !== undefined) result.delete(`${resource} ${from}`);
    if (to !== undefined) result.add(`${resource} ${to}`);
    if (text.startsWith('demote') || text.includes(`${from} (Promoted)`)) result.delete(`promoted ${from}`);
    if (text.startsWith('promote') || text.includes(`to ${to} (Promoted)`)) result.add(`promoted ${to}`);
  }
  return [...result].toSorted();
}

test.for([1, 2, 3])('the outcome and the resilience are those of the preview, with seed %i', (seed) => {
  const [cluster, random] = [new Cluster(), seededRandom(seed)];
  for (let round = 0; round < 8; round += 1) {
    const line = commands[random.integer(commands.length)] as string;
    const { cib, places, present } = cluster;
    const { plan, change, refusal } = cluster.plan(line);
    // A preview with a caveat says that it cannot know.
    if (change === undefined || refusal !== undefined || plan.caveats !== undefined) continue;
    const changed = applyChange(cib, change);
    const predicted = cluster.strandedIn(settled(changed.ok ? changed.value : expect.unreachable(), present));
    cluster.apply(change);
    expect(cluster.places, line).toEqual(afterSteps(places, plan.steps));
    if (plan.isTemporary !== true) expect(cluster.strandedIn(cluster.cib), line).toEqual(predicted);
  }
});

test('the move of an address to the node without a replica shows the switchover', () => {
  const cluster = new Cluster();
  const spare = names.find((node) => !cluster.places.includes(`server ${node}`));
  const { plan, change = expect.unreachable() } = cluster.plan(`resource move address ${spare}`);
  expect(plan.steps.map(({ text }) => text)).toContainEqual(expect.stringMatching(`^promote server:. on ${spare}$`));
  expect(JSON.stringify(plan.findings)).not.toContain('cannot move');
  const expected = afterSteps(cluster.places, plan.steps);
  cluster.apply(change);
  expect(cluster.places).toEqual(expected);
});
