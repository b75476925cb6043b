/** What else depends on a node's IP address, and is left to the operator when that changes. */
import { allPrimitives, type Configuration, isVolumePrimitive, traitsOf, unconditionalValues } from '@systole/cib';
import { sh } from '@systole/kernel';

/** A port may follow an IPv4 address. */
const mentions = (value: string, address: string): boolean =>
  value.split(address.includes(':') ? /[^\w:.]+/u : /[^\w.]+/u).includes(address);

/** @param old The node's previous address, if it is known. */
export function stepsForAddressUsers(
  { resources }: Configuration,
  node: string,
  old: string | undefined,
): readonly string[] {
  return allPrimitives(resources)
    .filter((primitive) => !isVolumePrimitive(primitive))
    .flatMap(({ id, agent, parameters }) => {
      const values = unconditionalValues(parameters);
      const names = [...values].flatMap(([name, value]) => (old !== undefined && mentions(value, old) ? name : []));
      const isPairMember =
        traitsOf(agent).database?.kind === 'postgresql' &&
        values.get('node_list')?.split(/\s+/u).includes(node) === true;
      return [
        ...names.map((name) => `Replace ${old} in the parameter ${name} of ${id}: ${sh`systole configure edit ${id}`}`),
        ...(isPairMember
          ? [`If pg_hba.conf of ${id} lists the nodes by address, allow the new one on every node, and reload it`]
          : []),
      ];
    });
}
