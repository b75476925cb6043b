/** Reads `systole.yaml` and applies defaults. Resources are configured in the CIB. */
import { join } from 'node:path';
import { hostname } from 'node:os';
import type { ConsoleCeiling, ConsoleSettings, FileSettings, ListenAddress } from '@systole/api';
import { migrateWatchdogTimeout } from '@systole/cib/migrations';
import { defined, type Result } from '@systole/kernel';
import { type Timing, timingProfiles } from '@systole/messaging';
import { readListenAddress } from './listen-address.ts';
import { type InputBounds, inputBounds } from '../host/policy/policy-inputs.ts';
import { addressOf, arbiterPort, type HostAndPort } from './address.ts';
import { checkHost, checkMulticast, checkPeers } from './check-addresses.ts';
import { checkNodeNames } from './check-node-names.ts';
import { configurationSchema, type WrittenConfiguration, type WrittenLink } from './configuration-schema.ts';
import { readEnvironmentFile } from './environment-file.ts';
import { readSettings, type SettingsFile } from './settings-file.ts';

type File = SettingsFile<WrittenConfiguration>;

/** A link with its defaults filled in. */
export interface LinkSettings {
  /** The addresses of the machines that a restore has replaced. */
  readonly formerPeers?: readonly string[];
  readonly id: number;
  readonly address?: string;
  readonly interface?: string;
  readonly multicast?: string;
  readonly peers: readonly string[];
  readonly port: number;
  readonly ttl: number;
  readonly priority: number;
  readonly mtu: number;
  readonly mode: 'auto' | 'multicast' | 'unicast';
  readonly isLoopback: boolean;
}

/** Disks with their defaults filled in. */
export interface DiskSettings {
  readonly devices: readonly string[];
  readonly start: 'always' | 'clean';
  readonly timeoutAction: 'reset' | 'off' | 'crashdump';
}

/** The settings of the web console and the monitoring port. */
export interface ConsoleConfiguration {
  /** Where the web console listens. */
  readonly listen?: ListenAddress;
  readonly may: ConsoleCeiling;
  readonly names: readonly string[];
  /** Paths of the TLS certificate and key. If absent, the node generates its own. */
  readonly certificate?: { readonly certificate: string; readonly key: string };
  readonly metrics?: NonNullable<ConsoleSettings['metrics']>;
}

/** The settings of one site in a multi-site cluster. */
export interface SiteSettings {
  readonly name: string;
  readonly key: string;
  /** The other voters, by name. */
  readonly voters: Readonly<Record<string, readonly HostAndPort[]>>;
  readonly port: number;
}

export interface DaemonConfiguration {
  /** The cluster's display name. */
  readonly cluster: string;
  /** The cluster's original name, by which its nodes recognise each other. */
  readonly wireName: string;
  readonly node: string;
  readonly nodes: readonly string[];
  readonly initialGraceMs?: number;
  /** Whether a cluster that forms for the first time enables `self-healing`. */
  readonly initialSelfHealing?: boolean | undefined;
  readonly state: string;
  readonly run: string;
  readonly key: string;
  readonly links: readonly LinkSettings[];
  readonly linkMode: 'passive' | 'active' | 'rotate';
  /** Whether Corosync is the transport instead of `links`. */
  readonly isOverCorosync: boolean;
  readonly timing: Timing;
  /** As written, with absolute paths, and with the window in milliseconds. */
  readonly quorum: Omit<NonNullable<WrittenConfiguration['quorum']>, 'last_man_standing_window'> & {
    readonly last_man_standing_window?: number;
  };
  readonly site?: SiteSettings;
  readonly agents: readonly string[];
  /** Variables for agents, fence agents and alerts. They may hold secrets. */
  readonly environment: Readonly<Record<string, string>>;
  readonly socket: string;
  readonly socketGroup?: string;
  readonly console: ConsoleConfiguration;
  readonly isRealtime: boolean;
  readonly watchdog?: string;
  readonly watchdogModule?: string;
  readonly watchdogS?: number;
  readonly disks?: DiskSettings;
  readonly policyInputs: InputBounds;
  readonly logLevel: string;
  readonly messageBytesMax: number;
  /** The settings as the file has them, without defaults. */
  readonly written: FileSettings;
  /** Settings that are accepted but probably mistakes, each with its line number. */
  readonly warnings: readonly string[];
}

/**
 * Parses the content of a configuration file and reports all problems together. `path` is used in messages and to
 * resolve relative paths.
 */
export function readConfiguration(content: string, path: string): Result<DaemonConfiguration, readonly string[]> {
  const read = readSettings(configurationSchema, content, path);
  return read.ok ? complete(read.value) : read;
}

function complete(file: File): Result<DaemonConfiguration, readonly string[]> {
  const { written, absolute } = file;
  const node = written.node ?? hostname().replace(/\..*/, '');
  const nodes = [...new Set([...(written.nodes ?? []), node])];
  checkNodeNames(file, node);
  const run = absolute(written.run ?? '/run/systole');
  const isOverCorosync = written.messaging === 'corosync';
  const { group } = written.api ?? {};
  const initialGraceMs = file.duration(['initial_fencing_grace'], written.initial_fencing_grace);
  const watchdogS = watchdogSeconds(file);
  return file.result({
    cluster: written.cluster,
    wireName: written.wire_name ?? written.cluster,
    node,
    nodes,
    ...defined({ initialGraceMs }),
    ...(written.initial_self_healing === true && { initialSelfHealing: true }),
    state: absolute(written.state ?? '/var/lib/systole'),
    run,
    key: absolute(written.key ?? '/etc/systole/key'),
    links: linksOf(file, isOverCorosync),
    linkMode: written.link_mode ?? 'passive',
    isOverCorosync,
    timing: timingOf(file, isOverCorosync),
    quorum: quorumOf(file),
    ...(written.site === undefined ? {} : { site: siteSettings(file, written.site) }),
    agents: (written.agents ?? []).map(absolute),
    environment: readEnvironmentFile(file),
    socket: written.api?.socket === undefined ? join(run, 'systole.sock') : absolute(written.api.socket),
    ...defined({ socketGroup: group }),
    console: consoleConfiguration(file),
    isRealtime: written.realtime ?? true,
    ...defined({ watchdog: written.watchdog, watchdogModule: written.watchdog_module, watchdogS }),
    ...(written.disks === undefined ? {} : { disks: diskSettings(written.disks) }),
    policyInputs: {
      countMax: written.policy_inputs?.count ?? inputBounds.countMax,
      bytesMax: written.policy_inputs?.bytes ?? inputBounds.bytesMax,
    },
    logLevel: (written.log?.level as string | undefined) ?? 'info',
    messageBytesMax: written.message_max ?? 16_777_216,
    written,
    warnings: file.warnings,
  });
}

function linksOf(file: File, isOverCorosync: boolean): readonly LinkSettings[] {
  const { links: written } = file.written;
  if (isOverCorosync && written !== undefined)
    file.refuse(
      ['links'],
      "cannot be combined with messaging: corosync, which uses Corosync's links; remove one of the two",
    );
  if (!isOverCorosync && written === undefined)
    file.refuse([], 'must have links, or messaging: corosync to use Corosync');
  const links = (written ?? []).map(linkSettings).map((link) => {
    const formerPeers = file.written.former_peers?.[link.id];
    return formerPeers === undefined ? link : { ...link, formerPeers };
  });
  for (const [index, { id, address, interface: device, multicast, peers }] of links.entries()) {
    const at = ['links', index];
    if ((address === undefined) === (device === undefined))
      file.refuse(at, 'needs an address or an interface, and not both');
    if (multicast === undefined && written?.[index]?.peers === undefined)
      file.refuse(at, 'needs a multicast group or peers');
    if (links.findIndex((other) => other.id === id) < index)
      file.refuse(at, `has the same id as an earlier link: ${id}`);
    checkHost(file, [...at, 'address'], address);
    checkMulticast(file, [...at, 'multicast'], multicast, address);
    checkPeers(file, [...at, 'peers'], peers);
  }
  return links;
}

function consoleConfiguration(file: File): ConsoleConfiguration {
  const {
    absolute,
    written: { console: seen = {}, metrics },
  } = file;
  const { names = [], may = 'operate', certificate, key } = seen;
  if ((certificate === undefined) !== (key === undefined))
    file.refuse(['console', 'certificate'], 'and console.key must be set together');
  const address = (name: string, written: string | number | undefined): ListenAddress | undefined => {
    const read = written === undefined ? undefined : readListenAddress(written);
    if (read?.ok === false) file.refuse(name.split('.'), read.error);
    return read?.ok === true ? read.value : undefined;
  };
  const forPages = address('console.listen', seen.listen);
  const forMetrics = address('metrics.listen', metrics?.listen);
  return {
    names,
    may,
    ...defined({ listen: forPages }),
    ...(certificate === undefined || key === undefined
      ? {}
      : { certificate: { certificate: absolute(certificate), key: absolute(key) } }),
    ...(forMetrics === undefined
      ? {}
      : { metrics: { listen: forMetrics, open: metrics?.open ?? [], tokens: metrics?.tokens ?? [] } }),
  };
}

function siteSettings(file: File, site: NonNullable<WrittenConfiguration['site']>): SiteSettings {
  const { name, key = '/etc/systole/site-key', voters } = site;
  if (Object.hasOwn(voters, name))
    file.refuse(['site', 'voters'], `includes ${name}, which is this site; list only the other voters`);
  for (const [voter, hosts] of Object.entries(voters)) checkPeers(file, ['site', 'voters', voter], hosts);
  return {
    name,
    key: file.absolute(key),
    voters: Object.fromEntries(
      Object.entries(voters).map(([voter, hosts]) => [voter, hosts.map((host) => addressOf(host, arbiterPort))]),
    ),
    port: site.port ?? arbiterPort,
  };
}

/** Watchdogs count whole seconds, so a bare number means seconds here, as in sbd's configuration. */
function watchdogSeconds(file: File): number | undefined {
  const { watchdog_timeout: written } = file.written;
  if (written === undefined) return undefined;
  const at = ['watchdog_timeout'];
  const value = migrateWatchdogTimeout(written);
  const ms = file.duration(at, /^\d+$/.test(String(value)) ? `${value}s` : value);
  if (ms === undefined) return undefined;
  const seconds = Math.max(1, Math.ceil(ms / 1000));
  if (seconds * 1000 !== ms || value !== written)
    file.warn(at, `is ${written}, which is read as ${seconds} s; write ${seconds}s`);
  return seconds;
}

function diskSettings({ devices, start, timeout_action }: NonNullable<WrittenConfiguration['disks']>): DiskSettings {
  const action = timeout_action ?? 'reboot';
  return { devices, start: start ?? 'always', timeoutAction: action === 'reboot' ? 'reset' : action };
}

function quorumOf(file: File): DaemonConfiguration['quorum'] {
  const { absolute } = file;
  const { last_man_standing_window: window, ...rest } = file.written.quorum ?? {};
  const windowMs = file.duration(['quorum', 'last_man_standing_window'], window);
  const quorum = windowMs === undefined ? rest : { ...rest, last_man_standing_window: windowMs };
  const { device } = quorum;
  if (device === undefined) return quorum;
  if ([device.arbiter, device.disk, device.http].filter((kind) => kind !== undefined).length !== 1)
    file.refuse(['quorum', 'device'], 'needs exactly one of arbiter, disk and http');
  checkPeers(file, ['quorum', 'device', 'arbiter'], device.arbiter);
  const { disk, http_token: token, s3_credentials: s3 } = device;
  if (s3 !== undefined && (device.http === undefined || token !== undefined))
    file.refuse(['quorum', 'device', 's3_credentials'], 'needs http, and cannot be combined with http_token');
  return {
    ...quorum,
    device: {
      ...device,
      ...(disk === undefined ? {} : { disk: absolute(disk) }),
      ...(token === undefined ? {} : { http_token: absolute(token) }),
      ...(s3 === undefined ? {} : { s3_credentials: absolute(s3) }),
    },
  };
}

function linkSettings(one: WrittenLink, index: number): LinkSettings {
  const { address, interface: device, multicast } = one;
  return {
    id: one.id ?? index,
    ...defined({ address, interface: device, multicast }),
    peers: one.peers ?? [],
    port: one.port ?? 5405,
    ttl: one.ttl ?? 1,
    priority: one.priority ?? 0,
    mtu: one.mtu ?? 1500,
    mode: one.mode ?? (multicast === undefined ? 'unicast' : 'auto'),
    isLoopback: one.loopback ?? (address !== undefined && (address.startsWith('127.') || address === '::1')),
  };
}

function timingOf(file: File, isOverCorosync: boolean): Timing {
  const { timing: written = {} } = file.written;
  const name = written.profile ?? (isOverCorosync ? 'corosync' : 'lan');
  const profile = timingProfiles[name === 'custom' ? 'lan' : name];
  // A quoted number of 100 or more cannot plausibly be seconds; it was meant as milliseconds.
  const ms = (setting: 'heartbeat' | 'suspect' | 'suspect_max'): number | undefined =>
    file.duration(['timing', setting], written[setting], 100);
  const heartbeatMs = ms('heartbeat') ?? profile.heartbeatMs;
  const suspectMs = ms('suspect') ?? profile.suspectMs;
  const suspectMaxMs = ms('suspect_max') ?? profile.suspectMaxMs;
  const atLeast = (setting: string, valueMs: number, minMs: number, what = ''): void => {
    if (valueMs < minMs) file.refuse(['timing', setting], `is ${valueMs} ms, and must be at least ${minMs} ms${what}`);
  };
  atLeast('heartbeat', heartbeatMs, 10);
  atLeast('suspect', suspectMs, 3 * heartbeatMs, ' (three heartbeats)');
  atLeast('suspect_max', suspectMaxMs, suspectMs, ' (the value of suspect)');
  return { heartbeatMs, suspectMs, suspectMaxMs };
}
