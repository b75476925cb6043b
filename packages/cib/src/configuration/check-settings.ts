/** Lists where the meta attributes of checks are set. They make nodes run commands and read files as root. */
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { Resource } from '../model/resources.ts';
import { entriesOf } from '../options/problems.ts';
import { references } from '../rules/references.ts';
import { membersOf } from './primitives.ts';

export const standbyMeta = ['standby-check', 'standby-files'] as const;

export const privilegedMeta = [...standbyMeta, 'health-check'] as const;

export interface CheckSetting {
  /** Absent for `rsc_defaults`. */
  readonly resource?: string;
  readonly name: string;
  readonly value: string | undefined;
}

/** Resolves references, and ignores rules. */
export function checkSettings(configuration: Configuration, names: readonly string[]): readonly CheckSetting[] {
  const known = references(configuration);
  const within = (sets: readonly AttributeSet[]): readonly CheckSetting[] =>
    entriesOf(sets, known).flatMap(([name, value]) => (names.includes(name) ? { name, value } : []));
  const of = (resource: Resource): readonly CheckSetting[] => [
    ...within(resource.meta).map((setting) => ({ ...setting, resource: resource.id })),
    ...membersOf(resource).flatMap(of),
  ];
  return [...within(configuration.resourceDefaults), ...configuration.resources.flatMap(of)];
}
