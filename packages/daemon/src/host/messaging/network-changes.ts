/** Applies a change of the cluster-wide settings to this node's configuration file and to messaging's sockets. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';
import { isWitnessTest, type SharedSettings, sharedSettingsOf } from '@systole/api';
import { defined } from '@systole/kernel';
import type { LinkConfiguration } from '@systole/messaging';
import type { FileEdit, NodeEffect, NodeInput, SettingsRevision } from '@systole/node';
import { errorText } from '@systole/linux/system/error-text';
import { isLocalAddress, localAddress } from './link-monitor.ts';
import { preparedLinks } from './links.ts';
import { NodeFile } from '../../configuration/node-file.ts';
import { prepareWitness, witnessProblem } from '../quorum-device/check-witness.ts';
import { quorumSettings } from '../quorum-device/quorum-settings.ts';
import type { LinkSockets } from './udp.ts';

type Outcome = Omit<Extract<NodeInput, { type: 'fileChanged' }>, 'type' | 'id' | 'step'>;

const peerHostsOf = (links: readonly LinkConfiguration[]): readonly string[] =>
  links.flatMap(({ peers = [] }) => peers.map(({ address }) => address.host));

const affectsQuorum = ({ type }: FileEdit): boolean => ['setQuorum', 'addNode', 'removeNode', 'adopt'].includes(type);

const editedByHand =
  'the quorum section of the configuration file was edited since the daemon started; revert the edit, or restart the daemon';

/** Allows for flushes of 5 s. Without a limit, one hung disk would block every later change. */
const saveTimeoutMs = 20_000;

interface NetworkFileParts {
  /** Opens and closes sockets, and resolves once that has been attempted. */
  readonly useLinks: (links: readonly LinkSockets[]) => Promise<void>;
  readonly saveRevision: (revision: SettingsRevision) => Promise<void>;
}

export class NetworkFile {
  readonly #file: NodeFile;
  readonly #parts: NetworkFileParts;

  #clusterName: string;
  #links: readonly LinkSockets[];
  /** The configured addresses or host names of the other nodes, on all links. */
  peerHosts: readonly string[];
  /** The quorum section that is in effect. */
  quorum: DaemonConfiguration['quorum'];
  /** The variables of `environment_file` when the daemon started, or when the witness was added. */
  witnessEnvironment: DaemonConfiguration['environment'];
  /** The cluster-wide settings that are in effect, as written. */
  shared: SharedSettings;

  constructor(path: string, configuration: DaemonConfiguration, parts: NetworkFileParts) {
    this.#file = new NodeFile(path);
    this.#clusterName = configuration.cluster;
    const { sockets, links } = preparedLinks(configuration);
    this.#links = sockets;
    this.peerHosts = peerHostsOf(links);
    this.quorum = configuration.quorum;
    this.witnessEnvironment = configuration.environment;
    this.shared = this.#sharedOf(configuration);
    this.#parts = parts;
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

  async change({ step, change, revision }: Extract<NodeEffect, { type: 'changeFile' }>): Promise<Outcome> {
    try {
      const takesQuorum = change.type === 'adopt' || (affectsQuorum(change) && (await this.#isQuorumInEffect()));
      if (change.type === 'setQuorum' && !takesQuorum) return { problem: editedByHand };
      if (step === 'check') return await this.#check(change);
      const unprepared = step === 'apply' && this.#addsDevice(change) ? await this.#prepareDevice(change) : undefined;
      if (unprepared !== undefined) return { problem: unprepared };
      const result = step === 'undo' ? await this.#file.undo() : await this.#file.apply(change);
      if (!result.ok) return { problem: result.error };
      // The revision follows the file. After a crash in between, the node adopts the same settings again.
      const unsaved = revision === undefined ? {} : await this.#saveRevision(revision);
      const outcome = await this.#takeEffect(result.value, change, takesQuorum);
      const { quorum: written, ...rest } = this.#sharedOf(result.value);
      this.shared = { ...rest, ...defined({ quorum: takesQuorum ? written : this.shared.quorum }) };
      return { ...outcome, ...unsaved, shared: this.shared };
    } catch (error) {
      return { problem: (error as Error).message };
    }
  }

  async #saveRevision(revision: SettingsRevision): Promise<Outcome> {
    try {
      const hung = { problem: `the state disk has not finished a write within ${saveTimeoutMs / 1000} s` };
      const saved = this.#parts.saveRevision(revision).then(() => ({}));
      return await Promise.race([saved, sleep(saveTimeoutMs, hung, { ref: false })]);
    } catch (error) {
      return { problem: `cannot write to the state directory: ${errorText(error)}` };
    }
  }

  async #takeEffect(configuration: DaemonConfiguration, change: FileEdit, takesQuorum: boolean): Promise<Outcome> {
    this.#clusterName = configuration.cluster;
    if (change.type === 'rename') return {};
    if (this.quorum.device === undefined) this.witnessEnvironment = configuration.environment;
    if (takesQuorum) this.quorum = configuration.quorum;
    const quorum = takesQuorum ? { quorum: quorumSettings(this) } : {};
    if (change.type === 'setQuorum') return quorum;
    const outcome = await this.#use(configuration);
    return affectsQuorum(change) ? { ...outcome, ...quorum, nodes: configuration.nodes } : outcome;
  }

  #sharedOf({ written, node }: DaemonConfiguration): SharedSettings {
    return sharedSettingsOf(written, node, ({ id }) => this.ownAddress(id));
  }

  /** An edit by hand has not been checked against the other nodes, and must not take effect as part of another change. */
  async #isQuorumInEffect(): Promise<boolean> {
    const read = await this.#file.read();
    if (!read.ok) throw new Error(read.error);
    return isDeepStrictEqual(read.value.quorum, this.quorum);
  }

  #addsDevice(change: FileEdit): boolean {
    return change.type === 'setQuorum' && Boolean(change.settings.device) && this.quorum.device === undefined;
  }

  async #prepareDevice(change: FileEdit): Promise<string | undefined> {
    const result = await this.#file.check(change);
    return result.ok ? prepareWitness(result.value) : result.error;
  }

  async #check(change: FileEdit): Promise<Outcome> {
    const result = await this.#file.check(change);
    if (!result.ok) return { problem: result.error };
    const settings = this.#addsDevice(change)
      ? result.value
      : { ...result.value, environment: this.witnessEnvironment };
    const problem = this.#addsDevice(change) || isWitnessTest(change) ? await witnessProblem(settings) : undefined;
    if (problem !== undefined) return { problem };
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
    await this.#parts.useLinks(sockets);
    return { messaging: { links, linkMode: configuration.linkMode, timing: configuration.timing } };
  }
}
