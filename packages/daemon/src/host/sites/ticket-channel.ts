/**
 * Encrypted datagrams about tickets, between any machines that have the site key. Each remote socket gets its own
 * receive channel, so that one daemon run is never mistaken for a replay of another.
 */
import type { Random } from '@systole/kernel';
import { ArbiterChannel, arbiterId, type ClusterKey, cryptoSeal } from '@systole/messaging';
import { decodeTicketMessage, encodeTicketMessage, type TicketMessage } from '@systole/quorum';

/** All holders of the key form one group, regardless of their cluster names. */
const groupName = 'systole-sites';
/** Enough for seven voters of 32 nodes each. The least recently heard is evicted. */
const remotesMax = 256;

export class TicketChannel {
  readonly #keys: readonly ClusterKey[];
  readonly #random: Random;
  readonly #incarnation: number;
  readonly #own: ArbiterChannel;
  readonly #remotes = new Map<string, ArbiterChannel>();

  constructor(keys: readonly ClusterKey[], random: Random, incarnation: number) {
    this.#keys = keys;
    this.#random = random;
    this.#incarnation = incarnation;
    this.#own = this.#channel();
  }

  #channel(): ArbiterChannel {
    const options = { clusterName: groupName, self: arbiterId, keys: this.#keys, seal: cryptoSeal };
    return new ArbiterChannel({ ...options, incarnation: this.#incarnation, random: this.#random });
  }

  seal(message: TicketMessage): Uint8Array {
    return this.#own.seal(encodeTicketMessage(message));
  }

  /**
   * Decrypts a datagram, or returns why it was rejected. `foreign` means that it is not ticket traffic, for example a
   * cluster's report to its arbiter.
   */
  open(datagram: Uint8Array, from: { readonly address: string; readonly port: number }): TicketMessage | string {
    const remote = `${from.address} ${from.port}`;
    const channel = this.#remotes.get(remote) ?? this.#channel();
    const opened = channel.open(datagram);
    if (!opened.ok) return opened.why;
    this.#remotes.delete(remote);
    this.#remotes.set(remote, channel);
    const [oldest] = this.#remotes.keys();
    if (this.#remotes.size > remotesMax && oldest !== undefined) this.#remotes.delete(oldest);
    return decodeTicketMessage(opened.body) ?? 'malformed';
  }
}
