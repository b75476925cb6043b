/** The state of the copies of replicated volumes. An agent's report can be a monitor interval old, but the record never is. */
import {
  type Cib,
  parseVerification,
  type Replication,
  servicesOfConfiguration,
  soleCopyOf,
  type Verification,
  verifiedAttribute,
  type Volume,
  volumesOf,
} from '@systole/cib';
import { defined } from '@systole/kernel';

export interface ServiceVolume extends Volume {
  readonly service: string;
  readonly soleCopy: string | undefined;
  readonly soleSince: number | undefined;
}

/** By the ID of the primitive. */
export function serviceVolumes(cib: Cib): ReadonlyMap<string, ServiceVolume> {
  const services = volumesOf(cib.configuration).length === 0 ? [] : servicesOfConfiguration(cib.configuration);
  return new Map(
    services.flatMap(({ name: service, volume }) => {
      if (volume === undefined) return [];
      const { node: soleCopy, since } = soleCopyOf(cib, volume) ?? {};
      return [[volume.primitive, { ...volume, service, soleCopy, soleSince: since && since * 1000 }] as const];
    }),
  );
}

/** Each node knows only the comparisons that it has run as the primary. */
export const lastVerification = (
  { primitive }: Volume,
  nodes: readonly { readonly attributes: ReadonlyMap<string, string> }[],
): Verification | undefined =>
  nodes
    .flatMap(({ attributes }) => parseVerification(attributes.get(verifiedAttribute(primitive))) ?? [])
    .toSorted((one, other) => other.at - one.at)[0];

/** A primary can be out of sync too: without a current disk of its own, it reads and writes through its peer. */
export function volumeCopyState(
  { service, copies, soleCopy, soleSince }: ServiceVolume,
  node: string,
  verified: Verification | undefined,
  reported: Replication = { state: 'in-sync' },
): Replication {
  const peer = copies.find((copy) => copy.node !== node)?.node ?? '';
  const volume: Replication['volume'] = {
    service,
    peer,
    ...(soleCopy !== undefined && { soleCopy: soleCopy === node ? 'self' : 'peer' }),
    ...defined({ soleSince, verified }),
  };
  return reported.state === 'in-sync' && (soleCopy ?? node) !== node
    ? { state: 'catching-up', cause: `outdated until ${soleCopy} has resynchronized it`, volume }
    : { ...reported, volume };
}
