/** Completion candidates that come from the configuration, the agents and the option tables. */
import {
  cloneMeta,
  clusterOptions,
  fenceParameters,
  findOption,
  offeredNames,
  type OptionTable,
  resourceMeta,
} from '@systole/cib';
import type { ItemKind } from '../model/items.ts';
import type { Candidates } from './syntax.ts';

export const resourceKinds: readonly ItemKind[] = ['primitive', 'group', 'clone', 'bundle'];

/** The IDs of existing items, in the forms that `spell` returns. */
export function idsOf(kinds: readonly ItemKind[] | 'all', spell = (id: string): readonly string[] => [id]): Candidates {
  return async ({ items }) =>
    (await items()).flatMap(({ kind, id }) => (kinds === 'all' || kinds.includes(kind) ? spell(id) : []));
}

/** `NAME=`, or the option's choices once the name has been typed. */
export function optionsOf(table: OptionTable, names = (): readonly string[] => offeredNames(table)): Candidates {
  return ({ partial }) => {
    const [name = '', value] = partial.split('=');
    if (value === undefined) return names().map((each) => `${each}=`);
    return (findOption(table, name)?.type.choices ?? []).map((each) => `${name}=${each}`);
  };
}

export const clusterOptionNames = (): readonly string[] => offeredNames(clusterOptions);

/** The meta attributes that apply to every kind of resource. */
export const commonMetaNames = (): readonly string[] =>
  offeredNames(resourceMeta).filter((name) => !(name in cloneMeta));

export const commonMeta = optionsOf(resourceMeta, commonMetaNames);

/** The parameters of the agent in `primitive ID AGENT …`. */
export const agentParameters: Candidates = async (scope) => {
  const names = await scope.parameters(scope.words[2] ?? '');
  return await optionsOf(fenceParameters, () => names)(scope);
};

export const fileNames: Candidates = ({ files }) => files();
