/** Keeps the replication addresses of volumes in step with the addresses of their nodes. */
import { type Configuration, type Volume, volumeParameters, volumesOf } from '@systole/cib';
import type { Draft } from '@systole/language/draft/draft';
import { withValue } from '@systole/language/model/values';
import type { ClusterSettings } from './host.ts';

export interface AddressMove {
  readonly node: string;
  readonly from: string;
  readonly to: string;
}

/** Undefined if the members have never seen the node on that link. */
export const addressOn = ({ members }: ClusterSettings, node: string, link: number): string | undefined =>
  members.find(({ name }) => name === node)?.addresses[link];

/** The move to a new address on a link. There is none if the address is unchanged, or the previous one is unknown. */
export const addressMoves = (node: string, from: string | undefined, to: string): readonly AddressMove[] =>
  from === undefined || from === to ? [] : [{ node, from, to }];

/** The volumes that the moves affect, with their new addresses. A copy that replicates over another network keeps its address. */
export const movedVolumes = (configuration: Configuration, moves: readonly AddressMove[]): readonly Volume[] =>
  volumesOf(configuration).flatMap((volume) => {
    const copies = volume.copies.map((copy) => {
      const move = moves.find(({ node, from }) => node === copy.node && from === copy.address);
      return move === undefined ? copy : { ...copy, address: move.to };
    });
    return copies.every((copy) => volume.copies.includes(copy)) ? [] : { ...volume, copies };
  });

/** The agents reload the parameter and reconnect, without stopping their services. */
export function moveVolumeAddresses(draft: Draft, moves: readonly AddressMove[]): void {
  for (const volume of movedVolumes(draft.finish(), moves))
    draft.update(withValue(draft.need(volume.primitive), 'parameters', 'copies', volumeParameters(volume)['copies']));
}
