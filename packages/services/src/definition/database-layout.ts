/** Reads a database from the resources of a service: its kind, its nodes and its installation. */
import {
  type Configuration,
  INFINITY,
  type Location,
  parseBoolean,
  type Primitive,
  traitsOf,
  unconditionalValues,
  volumeNodesOf,
} from '@systole/cib';
import { byCodeUnit } from '@systole/kernel';
import { type Layout, metaOf } from './layout.ts';
import type { Definition } from './options.ts';
import { databaseKinds, type DatabaseName, type Parameters } from '../databases/kinds.ts';

export const parametersOf = (primitive: Primitive | undefined): Parameters =>
  Object.fromEntries(unconditionalValues(primitive?.parameters ?? []));

/** Undefined unless the service is a promotable clone of one server that a definition can describe. */
export function databaseOf({ main, top }: Pick<Layout, 'main' | 'top'>): DatabaseName | undefined {
  const kind = main?.agent && traitsOf(main.agent).database?.kind;
  if (kind === undefined || top?.kind !== 'clone' || top.member.id !== main?.id) return undefined;
  const isForeign = (databaseKinds[kind].foreignParameter ?? '') in parametersOf(main);
  return isForeign || parseBoolean(metaOf(top, 'promotable') ?? '') !== true ? undefined : kind;
}

export const clusterMembers = ({ nodes }: Configuration): readonly string[] =>
  nodes
    .filter(({ type = 'member' }) => type === 'member')
    .map(({ name }) => name)
    .toSorted(byCodeUnit);

/** The constraints that keep a clone off one node each, except those of `resource ban`. */
export const bansOf = ({ constraints }: Configuration, clone: string): readonly Location[] =>
  constraints.filter(
    (one): one is Location =>
      one.kind === 'location' &&
      one.resource === clone &&
      one.role === undefined &&
      one.score === -INFINITY &&
      !one.id.startsWith('cli-'),
  );

/** The nodes that may run the database. A hand-written one runs wherever the operator has not banned it. */
export function nodesIn(configuration: Configuration, kind: DatabaseName, { main, top }: Layout): readonly string[] {
  const [clone, listed] = [top?.id ?? '', parametersOf(main)[databaseKinds[kind].nodesParameter ?? '']];
  if (listed !== undefined) return listed.trim().split(/\s+/u);
  const [rule] = volumeNodesOf(configuration, { clone })?.rules ?? [];
  if (rule !== undefined) return rule.expressions.flatMap((one) => (one.type === 'attribute' ? (one.value ?? []) : []));
  const bans = bansOf(configuration, clone);
  return clusterMembers(configuration).filter((node) => !bans.some((one) => one.node === node));
}

/** The nodes of a definition, starting with the first primary. */
export const nodesOf = ({ 'data-from': first, standby = [] }: Definition): readonly string[] =>
  first === undefined ? standby : [first, ...standby];

export const withNodes = (definition: Definition, [first, ...standby]: readonly string[]): Definition => ({
  ...definition,
  ...(first !== undefined && { 'data-from': first }),
  ...(standby.length > 0 && { standby }),
});
