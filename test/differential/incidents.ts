/** Takes a generated cluster through failures and operator changes, and collects the situations on the way. */
import { type Dice, diceFrom } from '../../packages/pe/test/support/random-cib.ts';
import { Scenario } from '../../packages/pe/test/support/scenario.ts';
import type { Engine } from '../support/released-engine.ts';
import type { Situation } from './compare.ts';
import { generateConfiguration, type Generated } from './configurations.ts';

const INCIDENTS = 3;

export function incidentSituations(seed: number, engine: Engine): readonly Situation[] {
  const dice = diceFrom(seed);
  const generated = generateConfiguration(dice);
  const { members, services, script } = generated;
  const cluster = new Scenario(engine, members, script);
  cluster.inject({ ticketsGranted: ['site'], utilization: members.map((name) => `${name}:cpu=${4 + dice.below(8)}`) });
  const situations: Situation[] = [];
  const capture = (): void => void situations.push({ cib: cluster.cib, now: cluster.now });
  capture();
  cluster.settle();
  for (const { id } of services.filter(({ kind }) => kind === 'promotable' || kind === 'bundle')) {
    for (const { name = '' } of cluster.cib.status.nodes)
      cluster.setAttribute(name, `master-${id}a`, dice.pick(['5', '10', '1000']));
  }
  cluster.settle();
  for (let count = 1; count <= INCIDENTS; count += 1) {
    dice.pick(eventsFor(cluster, generated, dice))();
    capture();
    const actions = cluster.nextActions();
    const completed = dice.below(actions.length);
    const next = actions[completed];
    if (next === undefined) continue;
    for (const action of actions.slice(0, completed)) cluster.complete(action);
    const isOperation = next.kind === 'rsc' && next.intervalMs === undefined && next.operation !== 'delete';
    // An operation in flight never completes here, so it can only come last.
    if (isOperation && count === INCIDENTS) cluster.begin(next);
    else cluster.complete(next, isOperation && dice.chance(0.4) ? dice.pick([1, 1, 1, 5, 6]) : undefined);
    capture();
    if (count < INCIDENTS && dice.chance(0.8)) cluster.settle();
  }
  return situations;
}

function eventsFor(
  cluster: Scenario,
  { members, services, script }: Generated,
  dice: Dice,
): readonly (() => unknown)[] {
  const { nodes } = cluster.decide().clusterState;
  const member = dice.pick(members);
  const { id } = dice.pick(services);
  const withMeta = (setting: string) => () => cluster.replace(script.replace(`label=${id}`, `$& ${setting}`));
  const withConstraint = (score: string) => () =>
    cluster.replace(`${script}\nlocation moved ${id} ${score}: ${member}`);
  const failMonitor = (): void => {
    const copies = nodes
      .filter(({ isOnline }) => isOnline)
      .flatMap((node) => node.running.map((instance) => ({ node, instance })));
    if (copies.length === 0) return;
    const { node, instance } = dice.pick(copies);
    const intervalMs = instance.role === 'Promoted' ? 9000 : (instance.operations[0]?.intervalMs ?? 0);
    cluster.inject({
      results: [
        `${instance.isUnique ? instance.id : instance.configId}_monitor_${intervalMs}@${node.name}=${dice.pick([1, 7])}`,
      ],
    });
  };
  const failNode = () => cluster.inject({ nodesFailed: [member] });
  return [
    failMonitor,
    failMonitor,
    failMonitor,
    failMonitor,
    failNode,
    failNode,
    () => failNode().inject({ hasQuorum: false }),
    () =>
      cluster
        .inject({ nodesDown: [member] })
        .settle()
        .inject({ nodesUp: [member], hasQuorum: true }),
    () => cluster.setAttribute(dice.pick(nodes).name, 'standby', 'on'),
    () => cluster.setAttribute(member, 'standby', 'on'),
    () => cluster.setAttribute(member, 'shutdown', String(cluster.now / 1000)),
    () => cluster.setAttribute(member, 'maintenance', 'true'),
    () => cluster.setAttribute(member, '#health-disk', 'red').setAttribute(member, `#link-problem-${id}`, 'down eth0'),
    () => cluster.setAttribute(member, `master-${id}a`, '5000').inject({ ticketsRevoked: ['site'] }),
    () => cluster.erase(dice.pick(nodes).name),
    () => {
      failMonitor();
      cluster.settle().now += 3_600_000;
    },
    withMeta('target-role=Stopped'),
    withMeta(dice.pick(['is-managed=false', 'maintenance=true', 'target-role=Unpromoted'])),
    withConstraint('inf'),
    withConstraint('-inf'),
    () => cluster.replace(script.replaceAll('value=1', (value) => (dice.chance(0.3) ? 'value=2' : value))),
    () =>
      cluster.replace(
        script.replaceAll('interval=10s', (value) => dice.pick([value, 'interval=20s', `${value} timeout=7s`])),
      ),
    () => cluster.replace(script.replaceAll(new RegExp(`^.*${id}.*$`, 'gmu'), '')),
    () => cluster.replace(script.replaceAll(` ${id}`, ` new-${id}`)),
  ];
}
