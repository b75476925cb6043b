/** The state of the copies of replicated volumes. An agent's report can be a monitor interval old, but the record never is. */
import {
  type Configuration,
  parseVerification,
  type Replication,
  servicesOfConfiguration,
  soleCopyOf,
  soleCopySince,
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
export const serviceVolumes = (configuration: Configuration): ReadonlyMap<string, ServiceVolume> =>
  new Map(
    (volumesOf(configuration).length === 0 ? [] : servicesOfConfiguration(configuration)).flatMap(({ name, volume }) =>
      volume === undefined
        ? []
        : [
            [
              volume.primitive,
              {
                ...volume,
                service: name,
                soleCopy: soleCopyOf(configuration, volume),
                soleSince: soleCopySince(configuration, volume),
              },
            ] as const,
          ],
    ),
  );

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
