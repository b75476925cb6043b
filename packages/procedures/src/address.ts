/**
 * `cluster address`: changes the address of an online node.
 *
 * A link is only ever changed while another one carries the traffic, because a wrong address would otherwise get the node
 * fenced. If there is no other link, a temporary one to the new address is added first, which also proves that the
 * address works.
 */
import type { NetworkChange } from '@systole/api';
import { volumesOf } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import type { ClusterSettings, Steps } from './host.ts';
import { type Claim, refused, type Run } from './run.ts';
import { addressMoves, addressOn, movedVolumes, moveVolumeAddresses } from './volume-addresses.ts';

export interface AddressRequest {
  readonly node: string;
  readonly address: string;
  readonly link: number;
  /** The UDP port of the temporary link. */
  readonly port: number;
}

export interface AddressPlan {
  /** The first change, which the members have checked. */
  readonly change: NetworkChange;
  readonly usesTemporaryLink: boolean;
  /** The node's address before the first attempt of this procedure, if it is known. */
  readonly previous: string | undefined;
  /** The volumes that replicate over that address, and move with it. */
  readonly volumes: readonly string[];
}

/** The temporary link has a fixed number and priority, so that a repeated command recognizes and removes it. */
const temporaryLink = 7;
const temporaryPriority = 255;
export const temporaryPort = 5406;

export const permanentLinks = ({ links }: ClusterSettings): readonly number[] =>
  links.filter(({ id, priority }) => id !== temporaryLink || priority !== temporaryPriority).map(({ id }) => id);

const claimOf = ({ node, address, link, port }: AddressRequest): Claim => ({
  kind: 'address',
  node,
  command: `${sh`cluster address ${node} ${address}`} --link ${link}${port === temporaryPort ? '' : ` --port ${port}`}`,
});

const updateOf = ({ node, address, link }: AddressRequest): NetworkChange => ({
  type: 'setLink',
  link,
  isNew: false,
  addresses: { [node]: address },
  options: {},
});

/** @throws SystoleError if the address cannot be changed now. */
export function* planAddressChange(run: Run, request: AddressRequest): Steps<AddressPlan> {
  const { node, address, link, port } = request;
  const { settings, cib } = yield* run.begin(claimOf(request));
  const { members, links } = settings;
  if (!members.some(({ name }) => name === node)) throw new SystoleError('notFound', `there is no node "${node}"`);
  // A temporary link could be added without them, but the real one could then not be changed.
  const offline = members.filter(({ isOnline }) => !isOnline).map(({ name }) => name);
  if (offline.length > 0)
    throw refused(`changing an address requires all nodes to be online; start or remove ${offline.join(', ')} first`);
  const previous = cib.status.procedure?.data?.['previousAddress'] ?? addressOn(settings, node, link);
  const exposed = volumesOf(cib.configuration).find(({ copies }) => copies.some((copy) => copy.node === node));
  if (previous === undefined && exposed !== undefined)
    throw refused(
      `the volume ${exposed.name} may replicate over the current address of ${node}, which this node does not know; run the command on another node`,
    );
  const volumes = movedVolumes(cib.configuration, addressMoves(node, previous, address)).map(({ name }) => name);
  const known = members.flatMap(({ name, addresses }) => (link in addresses ? [[name, addresses[link]]] : []));
  // An interrupted run may have left the temporary link. It stays until the real one is known to work.
  const change: NetworkChange =
    links.length > 1
      ? updateOf(request)
      : {
          type: 'setLink',
          link: temporaryLink,
          isNew: true,
          addresses: { ...(Object.fromEntries(known) as Record<string, string>), [node]: address },
          options: { port, priority: temporaryPriority },
        };
  yield* run.changeSettings(change, true);
  return { change, usesTemporaryLink: permanentLinks(settings).length === 1, previous, volumes };
}

export const changeAddress = (run: Run, request: AddressRequest): Steps =>
  run.exclusively(claimOf(request), steps(run, request));

function* steps(run: Run, request: AddressRequest): Steps {
  const { node, address, link, port } = request;
  const { change, usesTemporaryLink, previous, volumes } = yield* planAddressChange(run, request);
  if (change.type === 'setLink' && change.isNew) {
    yield* run.step('adding a temporary link');
    const advice = `nothing was changed; check that the nodes can reach each other on UDP port ${port}, or choose another with --port`;
    yield* withAdvice(run.changeSettings(change), advice);
  }
  const remains = `A temporary link may remain. To remove it: systole net link remove ${temporaryLink}`;
  yield* run.step(`changing link ${link}`, {
    ...(usesTemporaryLink && { remains }),
    // A repeated run finds only the new address in the settings.
    ...(volumes.length > 0 && { data: { previousAddress: previous } }),
  });
  const advice = `${node} keeps its old address; check the firewall rules for the new one`;
  yield* withAdvice(run.changeSettings(updateOf(request)), advice);
  if (volumes.length > 0)
    yield* run.step(`changing the replication address of ${volumes.join(', ')}`, {
      edit: (draft) => moveVolumeAddresses(draft, addressMoves(node, previous, address)),
    });
  if (usesTemporaryLink) yield* run.changeSettings({ type: 'removeLink', link: temporaryLink });
}

/** Adds advice to the error of a change that was rolled back because a link did not work. */
function* withAdvice(change: Steps, advice: string): Steps {
  try {
    yield* change;
  } catch (error) {
    if (!(error instanceof SystoleError) || error.details['reason'] !== 'rolledBack') throw error;
    throw new SystoleError(error.code, `${error.message}; ${advice}`, { cause: error });
  }
}
