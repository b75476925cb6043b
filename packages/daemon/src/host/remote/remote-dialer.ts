/** Opens a member's links to remote nodes and executes the node's link effects. */
import type { LookupFunction, Socket } from 'node:net';
import { connect } from 'node:tls';
import type { RemoteReach } from '@systole/api';
import { isReplicaAddress } from '@systole/cib';
import { type ClusterKey, remoteKey } from '@systole/messaging';
import type { RemoteLinkEffect, RemoteLinkInput } from '@systole/remote/remote-link';
import { remoteProtocol } from '@systole/remote/protocol';
import { keyLines, primaryFirst } from '../../configuration/key-file.ts';
import { connectToReplica, replicaProblem } from '../replica/replica-socket.ts';
import { handshakeProblem, identityOf, readFrames, sendFrame, tlsOptions } from './remote-tls.ts';

/** Timeout of a check that an operator requests. The node times its own links. */
const checkTimeoutMs = 3000;

interface Link {
  readonly socket: Socket;
  readonly node: string;
  /** Whether the peer has authenticated with its key, and so is sent new keys. Bundle replicas have no key. */
  hasKey: boolean;
  hasReplied?: true;
}

type Dial = Extract<RemoteLinkEffect, { type: 'dialRemote' }>;
type Give = (input: RemoteLinkInput) => void;

export class RemoteDialer {
  readonly #cluster: string;
  readonly #replicaSockets: string;
  readonly #give: Give;
  readonly #lookup: LookupFunction | undefined;
  readonly #links = new Map<number, Link>();
  #keys: readonly ClusterKey[];
  #probeCount = 0;
  /** The key that last worked for each node. A node that was offline during a rotation has only an older one. */
  readonly #keyOf = new Map<string, number>();

  /** `cluster` is the cluster's wire name. `replicaSockets` is the directory that contains the replicas' sockets. */
  constructor(
    cluster: string,
    keys: readonly ClusterKey[],
    replicaSockets: string,
    give: Give,
    lookup?: LookupFunction,
  ) {
    this.#lookup = lookup;
    this.#replicaSockets = replicaSockets;
    this.#cluster = cluster;
    this.#keys = keys;
    this.#give = give;
  }

  /** Switches to a new set of cluster keys, and sends connected nodes their derived keys immediately. */
  useKeys(keys: readonly ClusterKey[]): void {
    this.#keys = keys;
    for (const { socket, node, hasKey } of this.#links.values()) if (hasKey) this.#sendKeys(socket, node);
  }

  do(effect: Exclude<RemoteLinkEffect, { type: 'remoteAsks' }>): void {
    if (effect.type === 'dialRemote') this.#dial(effect);
    else if (effect.type === 'sendRemote') {
      const link = this.#links.get(effect.link);
      if (link !== undefined) sendFrame(link.socket, effect.message);
    } else {
      const link = this.#links.get(effect.link);
      // A graceful close would wait for a peer that may never respond.
      if (link?.hasReplied === true) link.socket.end();
      else link?.socket.destroy();
      this.#links.delete(effect.link);
    }
  }

  /** Checks whether the node responds and which member holds it, without taking it over. */
  async probe({ node, server, port }: Pick<Dial, 'node' | 'server' | 'port'>): Promise<RemoteReach> {
    const began = performance.now();
    this.#probeCount += 1;
    const link = -this.#probeCount;
    let timeout: NodeJS.Timeout | undefined;
    const answer = await new Promise<RemoteLinkInput>((resolve) => {
      const reason = `${isReplicaAddress({ server, port }) ? `the executor in ${node}` : `${server}:${port}`} does not answer`;
      timeout = setTimeout(() => resolve({ type: 'remoteClosed', link, reason }), checkTimeoutMs);
      this.#dial({ type: 'dialRemote', link, node, server, port }, (input) => {
        if (input.type === 'remoteOpened')
          this.do({ type: 'sendRemote', link, message: { type: 'look', protocol: remoteProtocol, node } });
        else if (input.type !== 'remoteAccepted') resolve(input);
      });
    });
    clearTimeout(timeout);
    this.do({ type: 'closeRemote', link });
    const durationMs = Math.round(performance.now() - began);
    if (answer.type !== 'remoteReceived')
      return { problem: answer.type === 'remoteClosed' ? answer.reason : '', durationMs };
    const { by, heardMs } = answer.message as { readonly by?: string; readonly heardMs?: number };
    return { durationMs, ...(by === undefined || by === '' ? {} : { holder: by, heardMs: heardMs ?? 0 }) };
  }

  close(): void {
    for (const { socket } of this.#links.values()) socket.destroy();
    this.#links.clear();
  }

  #dial(dial: Dial, give = this.#give): void {
    if (isReplicaAddress(dial)) this.#dialReplica(dial, give);
    else this.#dialMachine(dial, give);
  }

  #dialReplica({ link, node }: Dial, give: Give): void {
    const socket = connectToReplica(this.#replicaSockets, node);
    const over = this.#follow(link, { socket, node, hasKey: false }, give);
    socket.on('connect', () => give({ type: 'remoteOpened', link }));
    socket.on('error', (error) => over(replicaProblem(error)));
  }

  /** Forwards a link's messages and its closure to the node. @returns A function that closes the link. */
  #follow(link: number, held: Link, give: Give): (reason: string, isRefused?: boolean) => void {
    const { socket } = held;
    this.#links.set(link, held);
    const over = (reason: string, isRefused = false): void => {
      socket.destroy();
      if (this.#links.delete(link)) give({ type: 'remoteClosed', link, reason, isRefused });
    };
    socket.once('connect', () => give({ type: 'remoteAccepted', link }));
    socket.once('data', () => (held.hasReplied = true));
    readFrames(socket, (message) => give({ type: 'remoteReceived', link, message }), over);
    socket.on('close', () => over('the link was closed'));
    return over;
  }

  #dialMachine({ link, node, server, port }: Dial, give: Give): void {
    const where = `${server}:${port}`;
    const ordered = primaryFirst(this.#keys);
    const key = ordered.find(({ id }) => id === this.#keyOf.get(node)) ?? ordered[0];
    if (key === undefined) return;
    const { key: secret, id } = remoteKey(key, this.#cluster, node);
    const socket = connect({
      host: server,
      port,
      lookup: this.#lookup,
      ...tlsOptions,
      checkServerIdentity: () => undefined, // the pre-shared key authenticates the node
      pskCallback: () => ({ psk: secret, identity: identityOf(this.#cluster, node, id) }),
    });
    const held: Link = { socket, node, hasKey: false };
    const over = this.#follow(link, held, give);
    socket.setNoDelay(true);
    socket.on('secureConnect', () => {
      held.hasKey = true;
      this.#keyOf.set(node, id);
      this.#sendKeys(socket, node);
      give({ type: 'remoteOpened', link });
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      const isUnknown = /HANDSHAKE_FAILURE|DECRYPT_ERROR/.test(error.code ?? '');
      // The node may have another of the cluster's keys, so try the next one.
      const next = ordered[(ordered.indexOf(key) + 1) % ordered.length];
      if (isUnknown && next !== undefined) this.#keyOf.set(node, next.id);
      over(handshakeProblem(error, node, where, id), error.code === 'ECONNREFUSED');
    });
  }

  /** The lines of the node's key file. */
  keyFileOf(node: string): readonly string[] {
    return keyLines(this.#keys.map((key) => remoteKey(key, this.#cluster, node)));
  }

  #sendKeys(socket: Socket, node: string): void {
    const keys = this.#keys.map((one) => {
      const { id, key, primary } = remoteKey(one, this.#cluster, node);
      return { id, primary, key: Buffer.from(key).toString('hex') };
    });
    sendFrame(socket, { type: 'keys', keys });
  }
}
