/** The join token: everything that a new node needs to know, and how an existing node derives it from its files. */
import { existsSync, readFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { dirname, resolve } from 'node:path';
import {
  type FileLink,
  type FileSettings,
  restoredNote,
  type SharedSettings,
  sharedSettingsOf,
  skipEmptySections,
} from '@systole/api';
import { defined, parseDuration, SystoleError, withErrorContext } from '@systole/kernel';
import { isKeyLine, tokenKey } from './key-file.ts';

export const PORT = 5405;

/** The content of a join token. It includes the cluster key and is therefore secret. */
export interface Token {
  readonly cluster: string;
  /** The original cluster name, still used on the wire after a rename. */
  readonly wireName?: string;
  readonly key: string;
  readonly port: number;
  readonly multicast?: string;
  readonly peers?: readonly string[];
  /** Names of all planned nodes, so that their votes count from the first start. */
  readonly nodes?: readonly string[];
  /** Whether one of two votes is enough for quorum; fencing then resolves a split brain. */
  readonly isTwoNode?: boolean;
  /** Whether cluster traffic goes through Corosync, in which case no addresses are needed. */
  readonly isOverCorosync?: boolean;
  /** The `fencing-grace` that the cluster starts with. Every node needs it, because any of them may be the first DC. */
  readonly graceMs?: number;
  /** Whether the cluster starts with `self-healing`, for the same reason. */
  readonly isSelfHealing?: boolean;
  /** All links, and the quorum and timing settings. */
  readonly shared?: SharedSettings;
  /** Whether the cluster has already had quorum. A joining node then waits for a node that has the configuration. */
  readonly isEstablished?: boolean;
  /** The timeout of the watchdog that the new node sets up. */
  readonly watchdogS?: number;
  /** The fence devices that a machine must confirm if it joins under a listed name, by that name. */
  readonly fenceDevices?: Readonly<Record<string, readonly string[]>>;
}

export const TOKEN_MARK = 'systole1.';

export const writeToken = (token: Token): string =>
  TOKEN_MARK + Buffer.from(JSON.stringify(token)).toString('base64url');

export function readToken(text: string): Token {
  try {
    if (!text.startsWith(TOKEN_MARK)) throw new Error('missing token prefix');
    const token = JSON.parse(
      Buffer.from(text.slice(TOKEN_MARK.length), 'base64url').toString('utf8'),
    ) as Partial<Token>;
    const { cluster, wireName, key, port, multicast, peers, nodes, isTwoNode, isOverCorosync, graceMs } = token;
    if (typeof cluster !== 'string' || typeof key !== 'string' || !isKeyLine(key) || typeof port !== 'number')
      throw new Error('fields');
    return {
      cluster,
      key,
      port,
      ...defined({ wireName, multicast, peers, nodes }),
      ...(isTwoNode === true ? { isTwoNode } : {}),
      ...(isOverCorosync === true ? { isOverCorosync } : {}),
      ...(typeof graceMs === 'number' ? { graceMs } : {}),
      ...(token.isSelfHealing === true ? { isSelfHealing: true } : {}),
      ...defined({ shared: token.shared, fenceDevices: token.fenceDevices }),
      ...(token.isEstablished === true ? { isEstablished: true } : {}),
      ...(typeof token.watchdogS === 'number' ? { watchdogS: token.watchdogS } : {}),
    };
  } catch (error) {
    throw new SystoleError(
      'invalid',
      'invalid join token; get one by running systole cluster token on an existing node',
      { cause: error },
    );
  }
}

export const shortHostName = (): string => hostname().replace(/\..*/, '');

/** A machine would form a cluster of its own with this token, which neither names a node nor tells it to wait for one. */
export const namesNoNode = ({ nodes, isOverCorosync, isEstablished }: Token): boolean =>
  nodes === undefined && isOverCorosync !== true && isEstablished !== true;

export const withFirstNode = (token: Token, node: string): Token =>
  namesNoNode(token) ? { ...token, nodes: [node] } : token;

export const addressOfInterface = (name = ''): string | undefined => networkInterfaces()[name]?.[0]?.address;

/** The fields of the configuration file that go into a join token. The daemon has already validated the file. */
interface NodeFile extends FileSettings {
  readonly key?: string;
  readonly node?: string;
  readonly initial_fencing_grace?: string | number;
  readonly initial_self_healing?: boolean;
  readonly disks?: unknown;
  readonly watchdog?: string;
  readonly watchdog_module?: string;
  readonly watchdog_timeout?: string | number;
  readonly links?: readonly (FileLink & { readonly multicast?: string; readonly port?: number })[];
  readonly quorum?: { readonly two_node?: boolean | 'auto'; readonly device?: object };
}

export interface NodeFiles {
  readonly file: string;
  readonly settings: NodeFile;
  readonly keyFile: string;
  /** The content of the key file. */
  readonly key: string;
}

export async function readNode(file: string): Promise<NodeFiles> {
  const { parse } = await import('yaml');
  return withErrorContext('notFound', 'this machine is not a cluster node', () => {
    const settings = (parse(readFileSync(file, 'utf8'), skipEmptySections) ?? {}) as NodeFile;
    const keyFile = resolve(dirname(file), settings.key ?? 'key');
    return { file, settings, keyFile, key: readFileSync(keyFile, 'utf8') };
  });
}

export function tokenOf({ file, settings, key }: Omit<NodeFiles, 'keyFile'>): Token {
  const [link = {}] = settings.links ?? [];
  // Peer addresses are listed in the same order as the node names.
  const at = Math.max(0, settings.nodes?.indexOf(settings.node ?? '') ?? 0);
  const own = (link.peers ?? []).toSpliced(at, 0, ...(link.address === undefined ? [] : [link.address]));
  const written = settings.initial_fencing_grace ?? '';
  const grace = parseDuration(typeof written === 'number' ? `${written}ms` : written);
  const self = settings.node ?? shortHostName();
  const token: Token = {
    cluster: settings.cluster,
    ...defined({ wireName: settings.wire_name }),
    key: tokenKey(key),
    port: link.port ?? PORT,
    ...(link.multicast === undefined ? { peers: own } : { multicast: link.multicast }),
    ...defined({ nodes: settings.nodes }),
    ...(settings.quorum?.two_node === true ? { isTwoNode: true } : {}),
    ...(settings.messaging === 'corosync' ? { isOverCorosync: true } : {}),
    ...(grace.ok ? { graceMs: grace.value } : {}),
    ...(settings.initial_self_healing === true ? { isSelfHealing: true } : {}),
    ...(isEstablished(file) ? { isEstablished: true } : {}),
    // A watchdog that was configured by hand is not passed on.
    ...(settings.watchdog_module === undefined ? {} : watchdogOf({ settings })),
    shared: sharedSettingsOf(settings, self, (one) => addressOfInterface(one.interface)),
  };
  return withFirstNode(token, self);
}

/** The address at which new machines reach this node. */
export function hostOf({ settings }: NodeFiles): string {
  const [link = {}] = settings.links ?? [];
  const host = settings.messaging === 'corosync' ? hostname() : (link.address ?? addressOfInterface(link.interface));
  if (host === undefined) throw new SystoleError('refused', 'a join token requires a link with an address');
  return host;
}

export function watchdogOf({ settings }: Pick<NodeFiles, 'settings'>): Pick<Token, 'watchdogS'> {
  if (settings.watchdog === undefined) return {};
  // As in the daemon, a bare number below 1000 means seconds.
  const ms = parseDuration(
    String(settings.watchdog_timeout)
      .replace(/^\d{4,}$/, '$&ms')
      .replace(/^\d+$/, '$&s'),
  );
  return ms.ok ? { watchdogS: Math.ceil(ms.value / 1000) } : {};
}

/** Whether the cluster has had quorum. A restored node has a note before that. */
const isEstablished = (file: string): boolean =>
  existsSync(`${file}.member`) && readFileSync(`${file}.member`, 'utf8') !== restoredNote;
