/** Applies an agreed network change to this node's configuration file and to messaging's sockets. */
import type { DaemonConfiguration } from '../../configuration/configuration.ts';
import type { NetworkChange } from '@systole/api';
import type { LinkConfiguration } from '@systole/messaging';
import type { FileStep, NodeInput } from '@systole/node';
import { isLocalAddress, localAddress } from './link-monitor.ts';
import { preparedLinks } from './links.ts';
import { NodeFile } from '../../configuration/node-file.ts';
import type { LinkSockets } from './udp.ts';

type Outcome = Omit<Extract<NodeInput, { type: 'fileChanged' }>, 'type' | 'id' | 'step'>;

const peerHostsOf = (links: readonly LinkConfiguration[]): readonly string[] =>
  links.flatMap(({ peers = [] }) => peers.map(({ address }) => address.host));

export class NetworkFile {
  readonly #file: NodeFile;
  readonly #useLinks: (links: readonly LinkSockets[]) => Promise<void>;

  #clusterName: string;
  #links: readonly LinkSockets[];
  /** The configured addresses or host names of the other nodes, on all links. */
  peerHosts: readonly string[];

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

  async change(step: FileStep, change: NetworkChange): Promise<Outcome> {
    try {
      if (step === 'check') return await this.#check(change);
      const result = step === 'undo' ? await this.#file.undo() : await this.#file.apply(change);
      if (!result.ok) return { problem: result.error };
      this.#clusterName = result.value.cluster;
      if (change.type === 'rename') return {};
      const outcome = await this.#use(result.value);
      return change.type === 'removeNode' ? { ...outcome, nodes: result.value.nodes } : outcome;
    } catch (error) {
      return { problem: (error as Error).message };
    }
  }

  async #check(change: NetworkChange): Promise<Outcome> {
    const result = await this.#file.check(change);
    if (!result.ok) return { problem: result.error };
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
