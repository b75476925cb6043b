/** Applies the address check of `service set` to an edit that changes a floating address in place. */
import { isIP } from 'node:net';
import type { ResourceRow } from '@systole/api';
import { allPrimitives, type Configuration, resourceIdOf, servicesOfConfiguration } from '@systole/cib';
import { byText } from '../by-text.ts';
import { parameterOf } from './layout.ts';
import { addressProblems, type SurveyedNode } from './preflight.ts';
import { isSameIp } from './programs.ts';

export interface AddressChange {
  readonly id: string;
  readonly service: string;
  /** The service commands have created or changed the service. */
  readonly isMarked: boolean;
  readonly ip: string;
  readonly nic: string | undefined;
  /** No resource had the address before. */
  readonly isNew: boolean;
}

function addressesOf(configuration: Configuration): readonly Omit<AddressChange, 'isNew'>[] {
  const primitives = new Map(allPrimitives(configuration.resources).map((one) => [one.id, one]));
  return servicesOfConfiguration(configuration).flatMap(({ name: service, isMarked, addresses }) =>
    addresses.map(({ id, ip }) => ({ id, service, isMarked, ip, nic: parameterOf(primitives.get(id), 'nic') })),
  );
}

/** The existing addresses that get another IP address or interface. Admission control rejects one that is malformed. */
export function addressChanges(before: Configuration, after: Configuration): readonly AddressChange[] {
  const earlier = new Map(addressesOf(before).map((one) => [one.id, one]));
  return addressesOf(after).flatMap((address) => {
    const { id, ip, nic } = address;
    const old = earlier.get(id);
    if (old === undefined || isIP(ip) === 0 || (isSameIp(old.ip, ip) && old.nic === nic)) return [];
    return { ...address, isNew: !earlier.values().some((one) => isSameIp(one.ip, ip)) };
  });
}

/** Whether the cluster would restart the resource with its new address. */
const isInUse = ({ id }: AddressChange, rows: readonly ResourceRow[]): boolean =>
  rows.some((row) => resourceIdOf(row.id) === id && row.managed && row.nodes.length > 0);

export interface AddressVerdict {
  readonly problems: readonly string[];
  /** The service would lose a working address on every node. A hand-written one may rely on routes that the check cannot see. */
  readonly isRefused: boolean;
}

export function judgeAddress(
  change: AddressChange,
  nodes: readonly SurveyedNode[],
  rows: readonly ResourceRow[],
): AddressVerdict {
  const { ip, nic, isNew, isMarked } = change;
  const problemsOn = ({ installation }: SurveyedNode): readonly string[] =>
    addressProblems(ip, nic, installation, isNew, 'set the parameter nic');
  const failsEverywhere = nodes.length > 0 && nodes.every((one) => problemsOn(one).length > 0);
  return { problems: byText(nodes, problemsOn), isRefused: failsEverywhere && isMarked && isInUse(change, rows) };
}
