/** The state of the copies of replicated volumes. An agent's report can be a monitor interval old, but the record never is. */
import {
  type Configuration,
  type Replication,
  servicesOfConfiguration,
  soleCopyOf,
  type Volume,
  volumesOf,
} from '@systole/cib';

export interface ServiceVolume extends Volume {
  readonly service: string;
  readonly soleCopy: string | undefined;
}

/** By the ID of the primitive. */
export const serviceVolumes = (configuration: Configuration): ReadonlyMap<string, ServiceVolume> =>
  new Map(
    (volumesOf(configuration).length === 0 ? [] : servicesOfConfiguration(configuration)).flatMap(({ name, volume }) =>
      volume === undefined
        ? []
        : [[volume.primitive, { ...volume, service: name, soleCopy: soleCopyOf(configuration, volume) }] as const],
    ),
  );

/** A primary can be out of sync too: without a current disk of its own, it reads and writes through its peer. */
export function volumeCopyState(
  { service, copies, soleCopy }: ServiceVolume,
  node: string,
  reported: Replication = { state: 'in-sync' },
): Replication {
  const peer = copies.find((copy) => copy.node !== node)?.node ?? '';
  const volume: Replication['volume'] = {
    service,
    peer,
    ...(soleCopy !== undefined && { soleCopy: soleCopy === node ? 'self' : 'peer' }),
  };
  return reported.state === 'in-sync' && (soleCopy ?? node) !== node
    ? { state: 'catching-up', cause: `outdated until ${soleCopy} has resynchronized it`, volume }
    : { ...reported, volume };
}
