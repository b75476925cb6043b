/** `crm_resource --constraints` and `--stack`: the location and colocation constraints that apply to a resource. */
import { formatScore, type XmlOutput } from '@systole/cib';
import { type Instance, readConstraints, topOf } from '@systole/pe';
import { type CommandOutput, success } from '../call/command-context.ts';
import { element } from '../call/result-xml.ts';
import type { CallAbout } from './call.ts';

type Side = 'primary' | 'dependent';

const kindOrder: readonly Instance['kind'][] = ['bundle', 'clone', 'group', 'primitive'];

/** The order in which Pacemaker considers colocated resources. */
const byImportance = (a: Instance, b: Instance): number =>
  b.priority - a.priority ||
  kindOrder.indexOf(a.kind) - kindOrder.indexOf(b.kind) ||
  Number(b.isPromotable) - Number(a.isPromotable) ||
  Number(a.id > b.id) - Number(a.id < b.id);

export function showConstraints({ args, command, state, resource }: CallAbout): CommandOutput {
  const { locationsOf, colocations } = readConstraints(state);
  const isRecursive = args.has('recursive') || command === 'stack';
  const lines: string[] = [];
  const xml: XmlOutput[] = [];
  const print = (depth: number, text: string): void =>
    void lines.push(depth === 0 ? text : `${'  '.repeat(depth)}* ${text}`);

  const showLocations = (one: Instance, depth: number): void => {
    const rows = (locationsOf.get(one) ?? [])
      .toReversed()
      .flatMap(({ id, scores }) => scores.map((row) => ({ id, ...row })));
    if (rows.length > 0) print(depth, 'Locations:');
    for (const { id, node, score } of rows) {
      print(depth + 1, `Node ${node.name} (score=${formatScore(score)}, id=${id}, rsc=${one.id})`);
      xml.push(element('rsc_location', { node: node.name, rsc: one.id, id, score: formatScore(score) }));
    }
  };

  /** Lists the resources on the given side of the colocations that have `one` on the other side. */
  const showColocations = (one: Instance, side: Side, depth: number, visited: Set<Instance>): void => {
    visited.add(one);
    const rows = colocations
      .filter((row) => row[side === 'primary' ? 'dependent' : 'primary'] === one)
      .toSorted((a, b) => byImportance(a[side], b[side]));
    if (rows.length > 0)
      print(
        depth,
        side === 'primary' ? `Resources ${one.id} is colocated with:` : `Resources colocated with ${one.id}:`,
      );
    for (const row of rows) {
      const { id, dependent, dependentRole, primary, primaryRole, nodeAttribute } = row;

      const score = formatScore(row.score);
      xml.push(
        element('rsc_colocation', {
          id,
          rsc: dependent.id,
          'with-rsc': primary.id,
          score,
          'node-attribute': nodeAttribute === '#uname' ? undefined : nodeAttribute,
          'rsc-role': dependentRole,
          'with-rsc-role': primaryRole,
        }),
      );
      const other = row[side];
      if (visited.has(other)) {
        print(depth + 1, `${other.id} (id=${id} - loop)`);
        continue;
      }
      const role = primaryRole === undefined ? '' : `${side === 'primary' ? 'with' : 'needs'} role=${primaryRole}, `;
      print(depth + 1, `${other.id} (score=${score}, ${role}id=${id})`);
      showLocations(other, depth + 2);
      if (isRecursive) showColocations(other, side, depth + 2, visited);
    }
  };

  const subject = args.has('force') ? resource : topOf(resource, true);
  showLocations(subject, 0);
  showColocations(subject, 'dependent', 0, new Set());
  showColocations(subject, 'primary', 0, new Set());
  return { ...success(...lines), xml: [element('constraints', {}, xml)] };
}
