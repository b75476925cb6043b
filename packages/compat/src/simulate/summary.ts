/** The "Transition Summary" of `crm_simulate`: one line for each node action and for each resource that changes. */
import { type Change, type Decision, summarize } from '@systole/pe';
import { element } from '../call/result-xml.ts';
import { type Entry, listSection, type ReportSection } from './section.ts';

export const summaryTitle = 'Transition Summary';

export function summarySection(decision: Decision): ReportSection {
  const changes = summarize(decision);
  const resourceChanges = changes.filter(({ change }) => change !== 'fence');
  const widths = { resource: 5, detail: 5 };
  for (const change of resourceChanges) {
    const { length } = change.rsc ?? '';
    if (length > widths.resource) widths.resource = length + 2;
    widths.detail = Math.max(widths.detail, placesOf(change)[0].length);
  }
  const resourceEntries = resourceChanges.map((change): Entry => {
    const { rsc = '', reason, blocked } = change;
    const [detail, attributes] = placesOf(change);
    const verb = `${change.change.charAt(0).toUpperCase()}${change.change.slice(1)}`.padEnd(8);
    const cause =
      reason === undefined ? (blocked ? '  blocked' : '') : `  because ${reason}${blocked ? ' (blocked)' : ''}`;
    return [
      `${verb}   ${rsc.padEnd(widths.resource)}   ( ${detail.padStart(widths.detail)} )${cause}`,
      element('rsc_action', {
        action: change.change,
        resource: rsc,
        ...attributes,
        reason,
        blocked: blocked && 'true',
      }),
    ];
  });
  const fenceEntries = changes.filter(({ change }) => change === 'fence').map(fenceEntry);
  return listSection(summaryTitle, 'actions', [...fenceEntries, ...resourceEntries]);
}

function fenceEntry({ node = '', rsc, fence, reason }: Change): Entry {
  const task = `Fence (${fence})`;
  const target = rsc === undefined ? node : `${node} (resource: ${rsc})`;
  return [`${task} ${target} '${reason}'`, element('node_action', { task, node: target, reason })];
}

/** The nodes and roles of a change, as text and as XML attributes. */
function placesOf(change: Change): readonly [text: string, attributes: Readonly<Record<string, string | undefined>>] {
  const { from, to, from_role: role, to_role: nextRole } = change;
  const words = (...parts: readonly (string | undefined)[]): string =>
    parts.filter((part) => part !== undefined).join(' ');
  if (from === undefined || role === 'Stopped') {
    return role === undefined
      ? [words(to), { node: to }]
      : [`${role} -> ${words(nextRole, to)}`, { role, 'next-role': nextRole, dest: to }];
  }
  // A recovery in place is listed like a stop.
  if (to === undefined || (change.change === 'recover' && from === to && role === nextRole)) {
    return [words(role, from), { role, node: from }];
  }
  if (role === nextRole) {
    return from === to
      ? [words(role, from), { role, source: from }]
      : [`${from} -> ${words(to, role)}`, { source: from, dest: to, role }];
  }
  return from === to
    ? [`${role} -> ${words(nextRole, from)}`, { role, 'next-role': nextRole, source: from }]
    : [`${words(role, from)} -> ${words(nextRole, to)}`, { role, source: from, 'next-role': nextRole, dest: to }];
}
