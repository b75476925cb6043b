/** The "Transition Summary" of `crm_simulate`: one line for each node action and for each resource that changes. */
import { type Change, type Decision, summarize } from '@systole/pe';
import { element } from '../call/result-xml.ts';
import { optional } from '../monitor/list.ts';
import { type Entry, listSection, type ReportSection } from './section.ts';

export const summaryTitle = 'Transition Summary';

/** The XML attributes that locate a change. */
type Route = Readonly<Partial<Record<'role' | 'next-role' | 'source' | 'dest' | 'node', string | undefined>>>;

/** For a change on a single node, the attribute that names the node. */
function nodeAttribute({ change, from, to, from_role: role, to_role: nextRole }: Change): keyof Route {
  if (from === undefined || to === undefined || (change === 'recover' && role === nextRole)) return 'node';
  return role === 'Stopped' ? 'dest' : 'source';
}

/** Describes a change as `BEFORE -> AFTER`, naming whatever stays the same only once. */
function routeOf(change: Change): { readonly text: string; readonly route: Route } {
  const [node, dest] = distinct(change.from, change.to);
  const [role, nextRole] = distinct(change.from_role, change.to_role);
  if (dest === undefined) {
    const route = { role, 'next-role': nextRole, [nodeAttribute(change)]: node };
    return { text: `${optional`${role} `}${optional`-> ${nextRole} `}${node ?? ''}`, route };
  }
  return nextRole === undefined
    ? { text: `${node} -> ${dest}${optional` ${role}`}`, route: { source: node, dest, role } }
    : { text: `${role} ${node} -> ${nextRole} ${dest}`, route: { role, source: node, 'next-role': nextRole, dest } };
}

const distinct = (...values: readonly (string | undefined)[]): readonly string[] =>
  [...new Set(values)].filter((value) => value !== undefined);

function fencingEntry({ fence, node: name, rsc, reason }: Change): Entry {
  const [task, node] = [`Fence (${fence})`, `${name}${optional` (resource: ${rsc})`}`];
  return [`${task} ${node}${optional` '${reason}'`}`, element('node_action', { task, node, reason })];
}

/** A column starts five characters wide. A text that overflows it widens it, with `slack` characters to spare. */
const widthOf = (texts: readonly string[], slack: number): number =>
  texts.reduce((width, { length }) => (length > width ? length + slack : width), 5);

function resourceEntries(changes: readonly Change[]): readonly Entry[] {
  const rows = changes.map((change) => ({ ...change, ...routeOf(change), resource: change.rsc ?? '' }));
  const nameWidth = widthOf(
    rows.map(({ resource }) => resource),
    2,
  );
  const routeWidth = widthOf(
    rows.map(({ text }) => text),
    0,
  );
  return rows.map(({ change: action, resource, text, route, reason, blocked }) => {
    const verb = action.charAt(0).toUpperCase() + action.slice(1);
    const [note, aside] = distinct(reason && `because ${reason}`, blocked && 'blocked');
    const columns = `${verb.padEnd(10)} ${resource.padEnd(nameWidth)}   ( ${text.padStart(routeWidth)} )`;
    return [
      columns + optional`  ${note}` + optional` (${aside})`,
      element('rsc_action', { action, resource, ...route, reason, blocked: blocked && 'true' }),
    ];
  });
}

export function summarySection(decision: Decision): ReportSection {
  const { nodes = [], resources = [] } = Object.groupBy(summarize(decision), ({ change }) =>
    change === 'fence' ? 'nodes' : 'resources',
  );
  return listSection(summaryTitle, 'actions', [...nodes.map(fencingEntry), ...resourceEntries(resources)]);
}
