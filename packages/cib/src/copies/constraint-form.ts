/**
 * The record of a volume as feature set 16 stores it: a constraint that forbids promotion on every other node, with the details in its IDs.
 *
 * Only for feature set 16, except for reading and removing it, which stored data and old backups still need.
 */
import { defined } from '@systole/kernel';
import { isSoleCopyId } from '../configuration/constraint-purpose.ts';
import { volumesOf } from '../configuration/volumes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { Location } from '../model/constraints.ts';
import { INFINITY } from '../model/score.ts';
import { numberIn, type SoleCopy } from './sole-copy.ts';

export const soleCopyId = (name: string): string => `drbd-fence-by-systole-${name}.record`;

export const volumeOfSoleCopyId = (id: string): string | undefined =>
  isSoleCopyId(id) ? id.slice('drbd-fence-by-systole-'.length, -'.record'.length) : undefined;

const isDeclared = (claim: string): boolean => claim === 'created' || claim === 'forced';

/** The ID of the constraint's rule. The two agents of a volume exchange it, so both releases must derive the same one. */
export const claimIdOf = (name: string, { claim, isForced, since }: SoleCopy): string =>
  `${soleCopyId(name)}-${isForced && !isDeclared(claim) ? 'forced' : ''}${claim}${since === undefined ? '' : `-since-${since}`}`;

export function soleCopyInConfiguration({ constraints }: Configuration, name: string): SoleCopy | undefined {
  const id = soleCopyId(name);
  const constraint = constraints.find((one) => one.id === id);
  const rule = constraint?.kind === 'location' ? constraint.rules[0] : undefined;
  const [expression] = rule?.expressions ?? [];
  if (expression?.type !== 'attribute' || expression.value === undefined) return undefined;
  const [word = '', since] = (rule?.id ?? '').slice(id.length + 1).split('-since-');
  const witness = /-node-at-(\d+)$/u.exec(expression.id ?? '')?.[1];
  return {
    node: expression.value,
    claim: isDeclared(word) ? word : word.replace(/^forced/u, ''),
    isForced: word === 'created' || word.startsWith('forced'),
    ...defined({ witness: numberIn(witness), since: numberIn(since) }),
  };
}

export function soleCopyConstraint(name: string, clone: string, sole: SoleCopy): Location {
  const id = soleCopyId(name);
  const expression = {
    type: 'attribute',
    id: `${id}-node${sole.witness === undefined ? '' : `-at-${sole.witness}`}`,
    attribute: '#uname',
    operation: 'ne',
    value: sole.node,
  } as const;
  const rule = { id: claimIdOf(name, sole), role: 'Promoted', score: -INFINITY, expressions: [expression] } as const;
  return { kind: 'location', id, resource: clone, rules: [rule] };
}

/** The constraint keeps its position, because a change that reorders the constraints conflicts with every other change to them. */
export function withSoleCopyConstraint(
  configuration: Configuration,
  name: string,
  sole: SoleCopy | undefined,
): Configuration {
  const { constraints } = configuration;
  const clone = volumesOf(configuration).find((one) => one.name === name)?.clone;
  const wanted = sole === undefined || clone === undefined ? [] : [soleCopyConstraint(name, clone, sole)];
  const index = constraints.findIndex(({ id }) => id === soleCopyId(name));
  if (index >= 0) return { ...configuration, constraints: constraints.toSpliced(index, 1, ...wanted) };
  return wanted.length === 0 ? configuration : { ...configuration, constraints: [...constraints, ...wanted] };
}
