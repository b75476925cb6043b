/** Tries every history of the model up to a bound, breadth-first, so that a violation comes with its shortest history. */
import { hash } from 'node:crypto';
import { Cluster, type Mishap, type Rules, type State } from './cluster.ts';

export interface Bounds {
  readonly nodes: number;
  readonly depth: number;
  /** How many interrupted transfers and writes, device outages, lost records, forced quorums and restores a history may have. */
  readonly mishaps: number;
}

type Step = readonly [name: string, apply: (cluster: Cluster) => void];

const changesMax = 2;

export function search(rules: Rules, { nodes, depth, mishaps }: Bounds): { states: number; violation?: string } {
  const ids = Array.from({ length: nodes }, (_, index) => index + 1);
  const seen = new Set<string>();
  let frontier = [{ state: Cluster.formed(rules, ids), history: '' }];
  for (let level = 1; level <= depth; level += 1) {
    const reached: typeof frontier = [];
    for (const { state, history } of frontier) {
      const ordinary = [...ordinarySteps(state, ids)];
      const steps = state.mishaps < mishaps ? [...ordinary, ...mishapSteps(state, ids)] : ordinary;
      for (const [index, [name, apply]] of steps.entries()) {
        const cluster = new Cluster(rules, state);
        if (index >= ordinary.length) cluster.state.mishaps += 1;
        apply(cluster);
        if (cluster.violation !== undefined)
          return { states: seen.size, violation: `${history}${name}: ${cluster.violation}` };
        const key = hash('sha1', JSON.stringify(cluster.state), 'base64');
        if (!seen.has(key) && level < depth) reached.push({ state: cluster.state, history: `${history}${name}; ` });
        seen.add(key);
      }
    }
    frontier = reached;
  }
  return { states: seen.size };
}

function* ordinarySteps(state: State, ids: readonly number[]): Generator<Step> {
  for (const members of partitions(state, ids)) yield [`view ${members.join('')}`, (cluster) => cluster.form(members)];
  for (const view of wholeViews(state)) {
    const [first = 0] = view.members;
    if (state.changeCount < changesMax)
      yield [`change in ${view.members.join('')}`, (cluster) => cluster.change(view, view.members)];
    if (!view.acts) yield [`${first} fences`, (cluster) => cluster.fence(view, first, 3 - first)];
  }
  for (const id of ids) {
    yield [`${id} restarts`, (cluster) => cluster.restart(id)];
    yield [`${id} overhears`, (cluster) => cluster.overhear(id)];
    for (const sender of ids)
      if (areStrangers(state, [id, sender])) yield [`${id} hears ${sender}`, (cluster) => cluster.hear(id, sender)];
  }
}

function* mishapSteps(state: State, ids: readonly number[]): Generator<Step> {
  const hasDevice = state.nodes.some(({ memory }) => memory.base.deviceVotes > 0);
  for (const members of partitions(state, ids)) {
    const victims = [...members.map((id) => [id]), ...(members.length > 1 ? [members] : [])];
    const mishaps = victims.flatMap((some): Mishap[] => [
      { unreached: some },
      { unsavedCib: some },
      { unsavedMemory: some },
    ]);
    if (hasDevice) mishaps.push({ isDeviceDown: true });
    for (const mishap of mishaps)
      yield [`view ${members.join('')} ${JSON.stringify(mishap)}`, (cluster) => cluster.form(members, mishap)];
    if (state.forced.length > 0 || areStrangers(state, members)) continue;
    yield [`force ${members.join('')}`, (cluster) => cluster.force(members)];
    yield [`restore ${members.join('')}`, (cluster) => cluster.restore(members)];
  }
  for (const view of state.changeCount < changesMax ? wholeViews(state) : [])
    for (const storedOn of subsets(view.members).slice(0, -1))
      yield [`change stored on ${storedOn.join('')}`, (cluster) => cluster.change(view, storedOn)];
  for (const id of ids) {
    yield [`${id} loses its disk`, (cluster) => cluster.lose(id, ['savedCib', 'savedMemory'])];
    yield [`${id} loses its CIB`, (cluster) => cluster.lose(id, ['savedCib'])];
    yield [`${id} loses its membership record`, (cluster) => cluster.lose(id, ['savedMemory'])];
  }
}

/** Whether the nodes belong to different generations. */
const areStrangers = ({ nodes }: State, ids: readonly number[]): boolean =>
  new Set(ids.map((id) => nodes[id - 1]?.generation.number).filter((number) => number !== 0)).size > 1;

const wholeViews = ({ views }: State): State['views'] =>
  views.filter(({ members, present }) => present.length === members.length);

/** After `quorum force`, the manual allows the other nodes to start only where they reach the forced ones. */
const partitions = ({ forced }: State, ids: readonly number[]): readonly (readonly number[])[] =>
  subsets(ids).filter((members) => forced.length === 0 || members.some((id) => forced.includes(id)));

/** The non-empty subsets, ending with the whole set. */
const subsets = (ids: readonly number[]): readonly (readonly number[])[] =>
  Array.from({ length: 2 ** ids.length - 1 }, (_, mask) => ids.filter((_id, bit) => ((mask + 1) & (1 << bit)) !== 0));
