/** Lists where the meta attributes of standby checks are set. They make every node run commands and read files as root. */
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { Resource } from '../model/resources.ts';
import { entriesOf } from '../options/problems.ts';
import { references } from '../rules/references.ts';
import { membersOf } from './primitives.ts';

export const standbyMeta = ['standby-check', 'standby-files'] as const;

export interface StandbySetting {
  /** Absent for `rsc_defaults`. */
  readonly resource?: string;
  readonly name: string;
  readonly value: string | undefined;
}

/** Resolves references, and ignores rules. */
export function standbySettings(configuration: Configuration): readonly StandbySetting[] {
  const known = references(configuration);
  const within = (sets: readonly AttributeSet[]): readonly StandbySetting[] =>
    entriesOf(sets, known).flatMap(([name, value]) => (standbyMeta.some((one) => one === name) ? { name, value } : []));
  const of = (resource: Resource): readonly StandbySetting[] => [
    ...within(resource.meta).map((setting) => ({ ...setting, resource: resource.id })),
    ...membersOf(resource).flatMap(of),
  ];
  return [...within(configuration.resourceDefaults), ...configuration.resources.flatMap(of)];
}
