/**
 * A bounded model checker for the quorum policy. Views form from any set of nodes while others remain in older views;
 * voter set changes are proposed, received by some members and delivered; nodes restart; and a device votes for any one
 * view at a time. Two invariants are checked after each step: no two views hold quorum at once, and each quorate view
 * shares a member with its predecessor.
 *
 * The search is breadth-first over canonical states, so a violation comes with its shortest history. The policy is a
 * parameter, so that tests can verify that the checker catches broken ones.
 */
import type { QuorumDecision, QuorumMemory, QuorumPolicy, QuorumReport } from '@systole/kernel';

interface ViewState {
  readonly number: number;
  readonly members: readonly number[];
  readonly reports: readonly QuorumReport[];
  readonly decision: QuorumDecision;
  readonly change?: Uint8Array;
  readonly received: readonly number[];
  readonly delivered: readonly number[];
  /** Whether this view holds the device's vote. */
  readonly isGranted: boolean;
}

interface NodeState {
  readonly memory: QuorumMemory;
  /** With `slowDisks`: the last memory that is certain to be on disk. Absent before its first quorate view. */
  readonly saved?: QuorumMemory;
  readonly highest: number;
  /** Undefined after a restart, until the node joins a view. */
  readonly view: ViewState | undefined;
}

interface ModelState {
  readonly nodes: readonly NodeState[];
  readonly lastQuorate: { readonly number: number; readonly members: readonly number[] } | undefined;
}

export interface ModelResult {
  readonly states: number;
  /** The shortest history that violates an invariant, or undefined if none was found. */
  readonly violation: readonly string[] | undefined;
}

export interface ModelOptions {
  readonly nodes: number;
  readonly depth: number;
  readonly restarts?: boolean;
  /** Stops after this many states. Bounds the search for variants that are expected to fail. */
  readonly statesMax?: number;
  /** Named actions to apply before the search starts, so that it reaches deeper states. */
  readonly after?: readonly string[];
  /**
   * Whether to check that consecutive quorate views share a member. This does not hold with two_node, or with a device
   * that grants any view.
   */
  readonly chain?: boolean;
  /** Adds a device that may grant any view, which covers every real algorithm. */
  readonly device?: boolean;
  /**
   * A change is delivered as soon as a quorum has received and saved it, and a restart loses every voter set and pending
   * change that the node learned in another way. `'any'` is a broken rule under which one disk is enough.
   */
  readonly slowDisks?: 'quorum' | 'any';
}

interface Visited {
  readonly state: ModelState;
  readonly history: History | undefined;
}

interface History {
  readonly action: string;
  readonly before: History | undefined;
}

export function explore(policy: QuorumPolicy, options: ModelOptions): ModelResult {
  const { nodes, depth, statesMax = Infinity, after: prefix = [] } = options;
  const next = (from: ModelState): Generator<ModelTransition> => steps(policy, from, options);
  const fresh: NodeState = { memory: policy.start(undefined), highest: 0, view: undefined };
  let start: ModelState = { nodes: Array.from({ length: nodes }, () => fresh), lastQuorate: undefined };
  for (const wanted of prefix) {
    const step = [...next(start)].find(({ action }) => action === wanted);
    if (step === undefined) throw new Error(`"${wanted}" is not possible here`);
    if (step.broken !== undefined) return { states: 0, violation: [...prefix, step.broken] };
    start = step.state;
  }
  const seen = new Set<string>([keyOf(start)]);
  let frontier: Visited[] = [{ state: start, history: undefined }];
  for (let level = 0; level < depth; level += 1) {
    const reached: Visited[] = [];
    for (const { state, history } of frontier) {
      for (const { action, state: after, broken } of next(state)) {
        const path: History = { action, before: history };
        if (broken !== undefined) return { states: seen.size, violation: [...actionsOf(path), broken] };
        const key = keyOf(after);
        if (seen.has(key)) continue;
        seen.add(key);
        if (seen.size >= statesMax) return { states: seen.size, violation: undefined };
        reached.push({ state: after, history: path });
      }
    }
    frontier = reached;
  }
  return { states: seen.size, violation: undefined };
}

interface ModelTransition {
  readonly action: string;
  readonly state: ModelState;
  readonly broken?: string;
}

/** Whether enough disks have the view's change, as judged by a member with `memory`. */
function isDurable(policy: QuorumPolicy, view: ViewState, memory: QuorumMemory, { slowDisks }: ModelOptions): boolean {
  if (view.change === undefined || view.received.length === 0) return false;
  if (view.received.length === view.members.length || slowDisks === 'any') return true;
  const withChange = policy.changeReceived(view.change, memory, asView(view));
  return slowDisks === 'quorum' && policy.enough(view.received, withChange, false, view.decision);
}

/** The memory after a restart. View numbers survive because they are reserved. */
function afterRestart({ memory, saved }: NodeState): QuorumMemory {
  if (saved === undefined) return memory;
  const { pending: _unsaved, ...rest } = memory;
  return { ...rest, base: saved.base, ...(saved.pending === undefined ? {} : { pending: saved.pending }) };
}

function* steps(policy: QuorumPolicy, state: ModelState, options: ModelOptions): Generator<ModelTransition> {
  const { restarts = true, chain = true, device: hasDevice = false, slowDisks } = options;
  const all = state.nodes.map((_, index) => index + 1);
  for (let mask = 1; mask < 2 ** all.length; mask += 1) {
    const members = all.filter((node) => (mask & (1 << (node - 1))) !== 0);
    yield checked(policy, `view of ${members.join(' ')}`, form(policy, state, members, slowDisks !== undefined), chain);
  }
  if (hasDevice) {
    for (const view of new Set(state.nodes.map((node) => node.view))) {
      if (view === undefined || view.isGranted) continue;
      yield checked(policy, `the device grants view ${view.number}`, grant(policy, state, view), chain);
    }
  }
  for (const node of all) {
    const { view, memory } = at(state, node);
    if (view === undefined) continue;
    if (view.members[0] === node && view.change === undefined && holds(policy, state, view)) {
      const body = policy.proposeChange(
        { view: asView(view), self: node, memory, reports: view.reports, activeSince: 0, left: [] },
        Number.MAX_SAFE_INTEGER,
      );
      if (body !== undefined) {
        const proposed = { ...view, change: body };
        yield { action: `node ${node} proposes`, state: replaceView(state, view, proposed) };
      }
    }
    if (view.change !== undefined && !view.received.includes(node)) {
      const after = replaceView(state, view, { ...view, received: [...view.received, node].toSorted((a, b) => a - b) });
      const remembered = policy.changeReceived(view.change, memory, asView(view));
      const saved = slowDisks === undefined ? {} : { saved: remembered };
      yield checked(policy, `node ${node} receives`, setNode(after, node, { memory: remembered, ...saved }), chain);
    }
    if (view.change !== undefined && !view.delivered.includes(node) && isDurable(policy, view, memory, options)) {
      const delivered = [...view.delivered, node].toSorted((a, b) => a - b);
      const moved = policy.changeDelivered(view.change, memory, asView(view));
      yield checked(
        policy,
        `node ${node} delivers`,
        setNode(replaceView(state, view, { ...view, delivered }), node, { memory: moved }),
        chain,
      );
    }
    if (restarts) {
      yield {
        action: `node ${node} restarts`,
        state: setNode(state, node, { memory: policy.start(afterRestart(at(state, node))), view: undefined }),
      };
    }
  }
}

function form(policy: QuorumPolicy, state: ModelState, members: readonly number[], isSlow: boolean): ModelState {
  const number = Math.max(...members.map((node) => at(state, node).highest)) + 1;
  const reports = members.map((node) => ({ node, memory: at(state, node).memory }));
  const bare = { tag: { number }, members: members.map((node) => ({ node })) };
  let decision: QuorumDecision | undefined;
  const memories = members.map((self) => {
    const own = policy.decide({ view: bare, self, reports, memory: at(state, self).memory, deviceGranted: false });
    decision ??= own;
    return own.memory;
  });
  if (decision === undefined) return state;
  const view: ViewState = { number, members, reports, decision, received: [], delivered: [], isGranted: false };
  const nodes = state.nodes.map((node, index): NodeState => {
    const memory = memories[members.indexOf(index + 1)];
    if (memory === undefined) return node;
    const saved = node.saved ?? (isSlow && memory.lineage > 0 ? memory : undefined);
    return { memory, ...(saved === undefined ? {} : { saved }), highest: number, view };
  });
  return { ...state, nodes };
}

/** Moves the vote to this view, after the previous holder's lease has expired. Both views decide again. */
function grant(policy: QuorumPolicy, state: ModelState, to: ViewState): ModelState {
  let after = state;
  for (const view of new Set(state.nodes.map((node) => node.view))) {
    if (view !== undefined && (view === to || view.isGranted)) after = decideAgain(policy, after, view, view === to);
  }
  return after;
}

function decideAgain(policy: QuorumPolicy, state: ModelState, view: ViewState, isGranted: boolean): ModelState {
  const { reports } = view;
  const decisions = new Map(
    present(state, view).map((self) => {
      const { memory } = at(state, self);
      return [self, policy.decide({ view: asView(view), self, reports, memory, deviceGranted: isGranted })];
    }),
  );
  const [decision = view.decision] = decisions.values();
  const decided: ViewState = { ...view, decision, isGranted };
  const nodes = state.nodes.map((node, index) => {
    const own = decisions.get(index + 1);
    if (own === undefined) return node;
    const { hasForgotten: _not, ...memory } = own.memory; // in the model, a new node receives the cluster's state immediately
    return { ...node, memory, view: decided };
  });
  return { ...state, nodes };
}

function checked(policy: QuorumPolicy, action: string, state: ModelState, chain: boolean): ModelTransition {
  const holding = new Set<ViewState>();
  for (const { view } of state.nodes) if (view !== undefined && holds(policy, state, view)) holding.add(view);
  if (holding.size > 1) {
    const views = [...holding].map((view) => `{${present(state, view).join(' ')}} of view ${view.number}`);
    return { action, state, broken: `both hold quorum: ${views.join(' and ')}` };
  }
  const [view] = holding;
  const before = state.lastQuorate;
  if (view === undefined || view.number === before?.number) return { action, state };
  const moved = { ...state, lastQuorate: { number: view.number, members: view.members } };
  if (before === undefined || !chain || view.members === before.members) return { action, state: moved };
  if (!view.members.some((node) => before.members.includes(node))) {
    return {
      action,
      state,
      broken: `view {${view.members.join(' ')}} shares no member with {${before.members.join(' ')}}`,
    };
  }
  if (view.number < before.number)
    return { action, state, broken: `view ${view.number} is quorate after ${before.number}` };
  return { action, state: moved };
}

/** Whether some member that is still in this view considers the remaining members a quorum. */
function holds(policy: QuorumPolicy, state: ModelState, view: ViewState): boolean {
  if (!view.decision.ok) return false;
  const here = present(state, view);
  return here.some((node) => policy.enough(here, at(state, node).memory, view.isGranted, view.decision));
}

const present = (state: ModelState, view: ViewState): readonly number[] =>
  view.members.filter((node) => at(state, node).view === view);

function at(state: ModelState, node: number): NodeState {
  const found = state.nodes[node - 1];
  if (found === undefined) throw new Error(`no node ${node}`);
  return found;
}

const asView = ({ number, members }: ViewState) => ({ tag: { number }, members: members.map((node) => ({ node })) });

const replaceView = (state: ModelState, view: ViewState, by: ViewState): ModelState => ({
  ...state,
  nodes: state.nodes.map((node) => (node.view === view ? { ...node, view: by } : node)),
});

const setNode = (state: ModelState, node: number, change: Partial<NodeState>): ModelState => ({
  ...state,
  nodes: state.nodes.map((old, index) => (index === node - 1 ? { ...old, ...change } : old)),
});

function actionsOf(history: History | undefined): readonly string[] {
  return history === undefined ? [] : [...actionsOf(history.before), history.action];
}

/** A canonical key: states are equal if their view numbers have the same order, whatever their values. */
function keyOf(state: ModelState): string {
  const numbers = new Set<number>([0]);
  const views: ViewState[] = [];
  for (const { memory, saved, highest, view } of state.nodes) {
    numbers
      .add(saved?.lineage ?? 0)
      .add(saved?.pending?.viewNumber ?? 0)
      .add(memory.lineage)
      .add(highest)
      .add(memory.pending?.viewNumber ?? 0);
    if (view === undefined || views.includes(view)) continue;
    views.push(view);
    numbers.add(view.number);
    for (const report of view.reports) numbers.add(report.memory.lineage).add(report.memory.pending?.viewNumber ?? 0);
  }
  numbers.add(state.lastQuorate?.number ?? 0);
  const order = [...numbers].toSorted((a, b) => a - b);
  const rank = (number: number): number => order.indexOf(number);
  const memoryKey = ({ base, pending, lineage, lastQuorateMembers, waiting }: QuorumMemory): string =>
    `${baseKey(base)}${pending === undefined ? '' : `p${baseKey(pending.base)}@${rank(pending.viewNumber)}`}l${rank(lineage)}[${lastQuorateMembers.join('')}]${waiting ? 'w' : ''}`;
  const nodes = state.nodes.map(
    ({ memory, saved, highest, view }) =>
      `${memoryKey(memory)}${saved === undefined ? '' : `s${memoryKey(saved)}`}h${rank(highest)}v${view === undefined ? '' : views.indexOf(view)}`,
  );
  const viewKeys = views.map(
    (view) =>
      `${rank(view.number)}{${view.members.join('')}}${view.decision.ok ? 'q' : ''}${view.isGranted ? 'g' : ''}${view.change?.join('.') ?? ''}r${view.received.join('')}d${view.delivered.join('')}` +
      view.reports
        .map((report) =>
          report.memory.pending === undefined
            ? ''
            : `${baseKey(report.memory.pending.base)}@${rank(report.memory.pending.viewNumber)}`,
        )
        .join(','),
  );
  const last = state.lastQuorate;
  return `${nodes.join('|')}#${viewKeys.join('|')}#${last === undefined ? '' : `${rank(last.number)}{${last.members.join('')}}`}`;
}

const baseKey = ({ generation, revision, voters, deviceVotes }: QuorumMemory['base']): string =>
  `${generation}.${revision}d${deviceVotes}(${voters.map(({ node, votes }) => (votes === 1 ? node : `${node}x${votes}`)).join('')})`;
