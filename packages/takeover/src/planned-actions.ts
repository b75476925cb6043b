/**
 * Reduces a transition to a set of actions by which two policy engines can be compared: what is started, stopped,
 * promoted, demoted, migrated or fenced, and where. Ordering, monitors and scores are ignored, because they do not
 * affect the decision to migrate. Clone instances are interchangeable.
 */
import { type Element, parseTree, resourceIdOf } from '@systole/cib';
import { byCodeUnit, fail, ok, type Result } from '@systole/kernel';
import type { Transition } from '@systole/pe';

/** `stop web n1`, `fence n2 n2`. */
export interface PlannedAction {
  readonly operation: string;
  /** The resource ID or, for fencing, the node. */
  readonly subject: string;
  readonly node: string;
}

const counted: ReadonlySet<string> = new Set(['start', 'stop', 'promote', 'demote', 'migrate_to', 'migrate_from']);

export const actionText = ({ operation, subject, node }: PlannedAction): string =>
  operation === 'fence' ? `fence ${node}` : `${operation} ${subject} on ${node}`;

function unique(actions: readonly PlannedAction[]): readonly PlannedAction[] {
  const byText = new Map(actions.map((action) => [actionText(action), action]));
  return [...byText.values()].toSorted((a, b) => byCodeUnit(actionText(a), actionText(b)));
}

export const actionsOfTransition = ({ actions }: Transition): readonly PlannedAction[] =>
  unique(
    actions.flatMap(({ kind, operation, node = '', resource = '' }): readonly PlannedAction[] => {
      if (kind === 'fence') return operation === 'on' ? [] : [{ operation: 'fence', subject: node, node }];
      return kind === 'rsc' && counted.has(operation) ? [{ operation, subject: resourceIdOf(resource), node }] : [];
    }),
  );

/** Extracts the actions from the output of `crm_simulate --save-graph`. */
export function actionsOfGraph(xml: string): Result<readonly PlannedAction[], string> {
  const tree = parseTree(xml);
  if (!tree.ok) return fail(tree.error.message);
  if (tree.value.name !== 'transition_graph') return fail(`expected <transition_graph>, found <${tree.value.name}>`);
  const actions = tree.value.children
    .flatMap(({ children }) => children.filter(({ name }) => name === 'action_set'))
    .flatMap(({ children }) => children);
  return ok(unique(actions.flatMap(actionOf)));
}

function actionOf({ name, attributes, children }: Element): readonly PlannedAction[] {
  const { operation = '', on_node: node = '' } = attributes;
  if (name === 'crm_event' && operation === 'stonith') {
    const way = children.find((child) => child.name === 'attributes')?.attributes['CRM_meta_stonith_action'];
    return way === 'on' ? [] : [{ operation: 'fence', subject: node, node }];
  }
  const id = children.find((child) => child.name === 'primitive')?.attributes['id'] ?? '';
  return name === 'rsc_op' && counted.has(operation) ? [{ operation, subject: resourceIdOf(id), node }] : [];
}

export interface Difference {
  /** The resource, or the node that is fenced. */
  readonly subject: string;
  readonly there: readonly PlannedAction[];
  readonly here: readonly PlannedAction[];
}

/** Returns the differences between two sets of actions, grouped by subject. */
export function compareActions(there: readonly PlannedAction[], here: readonly PlannedAction[]): readonly Difference[] {
  const [thereTexts, hereTexts] = [new Set(there.map(actionText)), new Set(here.map(actionText))];
  const onlyThere = there.filter((action) => !hereTexts.has(actionText(action)));
  const onlyHere = here.filter((action) => !thereTexts.has(actionText(action)));
  const subjects = [...new Set([...onlyThere, ...onlyHere].map(({ subject }) => subject))].toSorted(byCodeUnit);
  return subjects.map((subject) => ({
    subject,
    there: there.filter((action) => action.subject === subject),
    here: here.filter((action) => action.subject === subject),
  }));
}
