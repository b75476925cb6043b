/** Compares the decisions of two policy engines, by their transitions only. */
import type { Cib } from '@systole/cib';
import type { Decision, Transition, TransitionAction } from '@systole/pe';
import { checkPlan } from '../../packages/simulator/src/plan-check/check-plan.ts';
import type { Engine } from '../support/released-engine.ts';

export interface Situation {
  readonly cib: Cib;
  readonly now: number;
}

export interface Engines {
  readonly released: Engine;
  readonly current: Engine;
}

export const aspects = ['crash', 'unsafe', 'actions', 'inputs', 'order', 'pending', 'idle'] as const;

export type Aspect = (typeof aspects)[number];

export interface Difference {
  readonly aspect: Aspect;
  /** A label without resource or node names, by which similar differences are grouped. */
  readonly kind: string;
  /** Lines that begin with `-` apply to the release only, and those with `+` to the current engine only. */
  readonly details: readonly string[];
  /** Where the difference shows. For `idle`, this can be the result of executing plans. */
  readonly situation: Situation;
}

/** Statements about a transition, each with its kind. */
type Facts = ReadonlyMap<string, string>;

const isReal = ({ kind }: TransitionAction): boolean => kind !== 'pseudo';

const isIdle = ({ transition }: Decision): boolean => !transition.actions.some(isReal);

const operationOf = ({ operation, intervalMs = 0 }: TransitionAction): string =>
  operation === 'monitor' && intervalMs === 0 ? 'probe' : operation;

function labelOf(action: TransitionAction): string {
  const { resource = '', node, intervalMs = 0, operation, meta } = action;
  const name = operation === 'notify' ? `${meta['notify_type']}-${meta['notify_operation']}` : operationOf(action);
  return `${name}${intervalMs > 0 ? `/${intervalMs}` : ''} ${resource}@${node}`;
}

export const actionFacts = ({ actions }: Transition): Facts =>
  new Map(actions.filter(isReal).map((action) => [labelOf(action), operationOf(action)]));

const inputFields = [
  'agent',
  'timeoutMs',
  'stopTimeoutMs',
  'expectedExitCode',
  'role',
  'source',
  'target',
  'via',
  'downed',
  'shutdownLock',
  'isImplied',
] as const;

/** What agents and the controller receive. */
function inputFacts({ actions, settings }: Transition): Facts {
  const facts = new Map<string, string>();
  const add = (owner: string, prefix: string, values: object = {}): void => {
    for (const [name, value] of Object.entries(values))
      if (value !== undefined)
        facts.set(`${owner}: ${prefix}${name}=${String(value)}`, prefix + name.replace(/^notify_.*/u, 'notify_*'));
  };
  add('settings', '', settings);
  for (const action of actions) add('nodes', 'maintenance.', action.maintenance);
  for (const action of actions.filter(isReal)) {
    const label = labelOf(action);
    add(label, '', Object.fromEntries(inputFields.map((name) => [name, action[name]])));
    add(label, 'parameters.', action.parameters);
    add(label, 'resourceParameters.', action.resourceParameters);
    add(label, 'meta.', action.meta);
  }
  return facts;
}

/** Returns a function that lists the real actions among, and after, the given ones. */
function reachIn({ actions, orderings }: Transition, isTransitive: boolean) {
  const next = actions.map((): number[] => []);
  for (const [first, then] of orderings) next[first]?.push(then);
  const from = (indexes: readonly number[] = []): readonly TransitionAction[] => {
    const reached = new Set(indexes);
    for (const index of reached)
      if (isTransitive || actions[index]?.kind === 'pseudo') for (const then of next[index] ?? []) reached.add(then);
    return [...reached].flatMap((index) => actions[index] ?? []).filter(isReal);
  };
  return { from, after: (index: number) => from(next[index]) };
}

/** The direct orderings of one transition that the other does not enforce, even indirectly. */
function orderingsOnlyIn(one: Transition, other: Transition): Facts {
  const [direct, enforced] = [reachIn(one, false), reachIn(other, true)];
  const indexes = new Map(other.actions.flatMap((action, index) => (isReal(action) ? [[labelOf(action), index]] : [])));
  const counterparts = new Map(
    one.actions.map((action) => [action, other.actions[indexes.get(labelOf(action)) ?? -1]]),
  );
  const facts = new Map<string, string>();
  for (const [index, first] of one.actions.entries()) {
    if (!isReal(first)) continue;
    const later = new Set<TransitionAction | undefined>(enforced.after(indexes.get(labelOf(first)) ?? -1));
    for (const then of direct.after(index))
      if (!later.has(counterparts.get(then)) && labelOf(first) !== labelOf(then))
        facts.set(`${labelOf(first)} < ${labelOf(then)}`, `${operationOf(first)}<${operationOf(then)}`);
  }
  return facts;
}

/** The controller itself delays the actions of a resource that has an operation in flight, so only others are listed. */
const pendingFacts = (transition: Transition): Facts =>
  new Map(
    transition.pending?.flatMap(({ resource, node, timeoutMs, actions }) => [
      [`${resource}@${node} is pending for up to ${timeoutMs} ms`, 'entry'] as const,
      ...reachIn(transition, true)
        .from(actions)
        .filter((action) => action.resource !== resource)
        .map((action) => [`${labelOf(action)} waits for ${resource}@${node}`, operationOf(action)] as const),
    ]),
  );

/** These mostly follow from other differences, so they name a kind only if there are no others. */
const secondary = /^[+-](?:monitor|notify|cancel)$/u;

function differences(aspect: Aspect, situation: Situation, released: Facts, current: Facts): readonly Difference[] {
  const only = (sign: string, own: Facts, other: Facts) =>
    [...own].filter(([text]) => !other.has(text)).map(([text, kind]) => ({ text: sign + text, kind: sign + kind }));
  const found = [...only('-', released, current), ...only('+', current, released)];
  if (found.length === 0) return [];
  const kinds = [...new Set(found.map(({ kind }) => kind))].toSorted();
  const primary = kinds.filter((kind) => !secondary.test(kind));
  return [
    {
      aspect,
      situation,
      kind: (primary.length > 0 ? primary : kinds).join(' '),
      details: found.map(({ text }) => text),
    },
  ];
}

const ROUNDS_MAX = 4;

/** The idle state that an engine reaches by executing its plans, if it reaches one. */
function settled(
  engine: Engine,
  { cib, now }: Situation,
  decision: Decision,
  rounds = ROUNDS_MAX,
): Situation | undefined {
  if (isIdle(decision)) return { cib, now };
  if (rounds === 0) return undefined;
  const next = engine.applyTransition(cib, decision.transition, { at: Math.floor(now / 1000) }).cib;
  return settled(engine, { cib: next, now }, engine.schedule(next, { now }), rounds - 1);
}

const none: Facts = new Map();

/** A cluster that is idle under one engine must be idle under the other, because the DC alternates during an upgrade. */
function compareIdle(
  { released, current }: Engines,
  situation: Situation,
  before: Decision,
  after: Decision,
): readonly Difference[] {
  const workOf = (engine: Engine, { cib, now }: Situation): Facts =>
    actionFacts(engine.schedule(cib, { now }).transition);
  const [upgraded, downgraded] = [settled(released, situation, before), settled(current, situation, after)];
  return [
    ...(upgraded === undefined ? [] : differences('idle', upgraded, none, workOf(current, upgraded))),
    ...(downgraded === undefined ? [] : differences('idle', downgraded, workOf(released, downgraded), none)),
  ].slice(0, 1);
}

export function compare(engines: Engines, situation: Situation, wanted: readonly Aspect[]): readonly Difference[] {
  const { cib, now } = situation;
  const before = engines.released.schedule(cib, { now });
  try {
    const after = engines.current.schedule(cib, { now });
    const [released, current] = [before.transition, after.transition];
    const by = (aspect: Aspect, factsOf: (own: Transition, other: Transition) => Facts) =>
      differences(aspect, situation, factsOf(released, current), factsOf(current, released));
    const actions = by('actions', actionFacts);
    const withRelease = (found: Difference): Difference =>
      checkPlan(cib, before).length === 0 ? found : { ...found, kind: `${found.kind} (the release's plan is unsafe)` };
    const violations = (): Facts =>
      new Map(
        checkPlan(cib, after).map((text) => [
          text,
          /violates \w+|that is .*|is \w+$|may be promoted/u.exec(text)?.[0] ?? text,
        ]),
      );
    const checks: Readonly<Record<Aspect, () => readonly Difference[]>> = {
      crash: () => [],
      unsafe: () => differences('unsafe', situation, none, violations()).map(withRelease),
      actions: () => actions.map(withRelease),
      inputs: () => (actions.length > 0 ? [] : by('inputs', inputFacts)),
      order: () => (actions.length > 0 ? [] : by('order', orderingsOnlyIn)),
      pending: () => (actions.length > 0 ? [] : by('pending', pendingFacts)),
      idle: () => compareIdle(engines, situation, before, after),
    };
    return wanted.flatMap((aspect) => checks[aspect]());
  } catch (error) {
    const details = (error instanceof Error ? (error.stack ?? '') : '').split('\n').slice(1, 4);
    return [{ aspect: 'crash', kind: String(error), details, situation }];
  }
}
