/** Applies an agreed change of the network, the nodes or the quorum settings to this node's configuration file and to messaging's sockets. */
import { isDeepStrictEqual } from 'node:util';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';
import type { NetworkChange } from '@systole/api';
import type { LinkConfiguration } from '@systole/messaging';
import type { FileStep, NodeInput } from '@systole/node';
import { isLocalAddress, localAddress } from './link-monitor.ts';
import { preparedLinks } from './links.ts';
import { NodeFile } from '../../configuration/node-file.ts';
import { quorumSettings } from '../quorum-device/quorum-settings.ts';
import type { LinkSockets } from './udp.ts';

type Outcome = Omit<Extract<NodeInput, { type: 'fileChanged' }>, 'type' | 'id' | 'step'>;

const peerHostsOf = (links: readonly LinkConfiguration[]): readonly string[] =>
  links.flatMap(({ peers = [] }) => peers.map(({ address }) => address.host));

const affectsQuorum = ({ type }: NetworkChange): boolean => ['setQuorum', 'addNode', 'removeNode'].includes(type);

const editedByHand =
  'the quorum section of the configuration file was edited since the daemon started; revert the edit, or restart the daemon';

export class NetworkFile {
  readonly #file: NodeFile;
  readonly #useLinks: (links: readonly LinkSockets[]) => Promise<void>;

  #clusterName: string;
  #links: readonly LinkSockets[];
  /** The configured addresses or host names of the other nodes, on all links. */
  peerHosts: readonly string[];
  /** The quorum section that is in effect. */
  quorum: DaemonConfiguration['quorum'];
  /** The last step. Steps run in order, so that a check sees the result of an aborted change that is still being written. */
  #lastStep: Promise<unknown> = Promise.resolve();

  /** `useLinks` opens and closes sockets, and resolves once that has been attempted. */
  constructor(
    path: string,
    configuration: DaemonConfiguration,
    useLinks: (links: readonly LinkSockets[]) => Promise<void>,
  ) {
    this.#file = new NodeFile(path);
    this.#clusterName = configuration.cluster;
    const { sockets, links } = preparedLinks(configuration);
    this.#links = sockets;
    this.peerHosts = peerHostsOf(links);
    this.quorum = configuration.quorum;
    this.#useLinks = useLinks;
  }

  /** The cluster's current display name. */
  get clusterName(): string {
    return this.#clusterName;
  }

  /** This node's address on a link, or undefined while it has none. */
  ownAddress(link: number): string | undefined {
    const sockets = this.#links.find((one) => one.link === link);
    return sockets === undefined ? undefined : localAddress(sockets);
  }

  /** Sets fields outside the network settings. */
  setFields(...fields: Parameters<NodeFile['setFields']>): Promise<void> {
    return this.#file.setFields(...fields);
  }

  change(step: FileStep, change: NetworkChange): Promise<Outcome> {
    const outcome = this.#lastStep.then(() => this.#step(step, change));
    this.#lastStep = outcome;
    return outcome;
  }

  async #step(step: FileStep, change: NetworkChange): Promise<Outcome> {
    try {
      const takesQuorum = affectsQuorum(change) && (await this.#isQuorumInEffect());
      if (change.type === 'setQuorum' && !takesQuorum) return { problem: editedByHand };
      if (step === 'check') return await this.#check(change);
      const result = step === 'undo' ? await this.#file.undo() : await this.#file.apply(change);
      if (!result.ok) return { problem: result.error };
      this.#clusterName = result.value.cluster;
      if (change.type === 'rename') return {};
      if (takesQuorum) this.quorum = result.value.quorum;
      // A removed node keeps its votes for as long as it is in the CIB.
      const quorum = takesQuorum && change.type !== 'removeNode' ? { quorum: quorumSettings(this) } : {};
      if (change.type === 'setQuorum') return quorum;
      const outcome = await this.#use(result.value);
      return affectsQuorum(change) ? { ...outcome, ...quorum, nodes: result.value.nodes } : outcome;
    } catch (error) {
      return { problem: (error as Error).message };
    }
  }

  /** An edit by hand has not been checked against the other nodes, and must not take effect as part of another change. */
  async #isQuorumInEffect(): Promise<boolean> {
    const read = await this.#file.read();
    if (!read.ok) throw new Error(read.error);
    return isDeepStrictEqual(read.value.quorum, this.quorum);
  }

  async #check(change: NetworkChange): Promise<Outcome> {
    const result = await this.#file.check(change);
    if (!result.ok) return { problem: result.error };
    if (affectsQuorum(change)) return { quorum: quorumSettings(result.value) };
    const missing = preparedLinks(result.value).sockets.find(
      (sockets) => change.type === 'setLink' && sockets.link === change.link && !isLocalAddress(sockets),
    );
    return missing === undefined ? {} : { problem: `${missing.address} is not an address of this machine` };
  }

  async #use(configuration: DaemonConfiguration): Promise<Outcome> {
    const { sockets, links } = preparedLinks(configuration);
    this.#links = sockets;
    this.peerHosts = peerHostsOf(links);
    await this.#useLinks(sockets);
    return { messaging: { links, linkMode: configuration.linkMode, timing: configuration.timing } };
  }
}
