/** The host names that this node depends on, and their last good addresses in the state directory. */
import { type Configuration, configuredRemotes } from '@systole/cib';
import { addressOf, arbiterPort } from '../../configuration/address.ts';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';
import type { AddressTable } from '@systole/node';
import type { RecordStore } from '../storage/record-store.ts';
import { errorText } from '@systole/linux/system/error-text';
import type { Logger } from '@systole/linux/system/log';
import { useAddresses } from './known-addresses.ts';
import { NameResolver } from './name-resolver.ts';

const recordName = 'addresses';
const format = 'systole-addresses/1';

type Quorum = DaemonConfiguration['quorum'];

/** Arbiters, the HTTP witness and the voters of other sites. */
function voterHosts(quorum: Quorum, site: DaemonConfiguration['site']): readonly string[] {
  const { arbiter = [], http } = quorum.device ?? {};
  return [
    ...arbiter.map((text) => addressOf(text, arbiterPort).host),
    ...(http === undefined ? [] : [new URL(http).hostname.replaceAll(/[[\]]/gu, '')]),
    ...Object.values(site?.voters ?? {}).flatMap((addresses) => addresses.map(({ host }) => host)),
  ];
}

async function loadAddresses(store: RecordStore): Promise<AddressTable> {
  const loaded = await store.load(recordName);
  if (loaded.type !== 'present') return {}; // the addresses can be resolved again
  const record = JSON.parse(loaded.content) as { readonly format: string; readonly addresses: AddressTable };
  return record.format === format ? record.addresses : {};
}

export class ClusterNames {
  readonly resolver: NameResolver;
  readonly #site: DaemonConfiguration['site'];
  #table: AddressTable;
  #listener: ((table: AddressTable) => void) | undefined;
  #watchedFor: readonly [Configuration, readonly string[], Quorum] | undefined;

  private constructor(configuration: DaemonConfiguration, saved: AddressTable, store: RecordStore, log: Logger) {
    this.#site = configuration.site;
    this.#table = saved;
    useAddresses(saved);
    this.resolver = new NameResolver({
      saved,
      changed: (addresses) => {
        this.#table = addresses;
        useAddresses(addresses);
        this.#listener?.(addresses);
        store.save(recordName, JSON.stringify({ format, addresses })).catch((error: unknown) => {
          log.warn({ event: 'record.failed' }, `could not save the addresses of host names: ${errorText(error)}`);
        });
      },
    });
  }

  static async open(configuration: DaemonConfiguration, store: RecordStore, log: Logger): Promise<ClusterNames> {
    return new ClusterNames(configuration, await loadAddresses(store), store, log);
  }

  /** Calls `listener` now and after every change. */
  follow(listener: (table: AddressTable) => void): void {
    this.#listener = listener;
    listener(this.#table);
  }

  /**
   * Updates the watched names. Every member resolves all remote nodes, because it may have to take one over. Cheap if
   * the arguments are the same objects as before.
   */
  watch(configuration: Configuration, peerHosts: readonly string[], quorum: Quorum): void {
    const [before, peersBefore, quorumBefore] = this.#watchedFor ?? [];
    if (before?.resources === configuration.resources && peersBefore === peerHosts && quorumBefore === quorum) return;
    this.#watchedFor = [configuration, peerHosts, quorum];
    const remotes = [...configuredRemotes(configuration).values()].map(({ server }) => server);
    this.resolver.watch([...voterHosts(quorum, this.#site), ...peerHosts, ...remotes]);
  }
}
