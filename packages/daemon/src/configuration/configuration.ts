/**
 * The node's own file: what this machine alone can know. Everything about resources is in the CIB.
 *
 * YAML, so JSON too. The schema below is the authority; `docs/reference/configuration.md` says the same in prose. Durations are in
 * milliseconds where a number is written and may carry a unit (`10s`) where text is.
 */
import { join } from 'node:path';
import { hostname } from 'node:os';
import type { ConsoleCeiling, ConsoleSettings, ListenAddress } from '@systole/api';
import { clusterMembersMax, type Result } from '@systole/kernel';
import { type Timing, timingProfiles } from '@systole/messaging';
import { disksMax } from '@systole/stonith';
import { type Static, Type } from 'typebox';
import { readListenAddress } from './listen-address.ts';
import { type InputBounds, inputBounds } from '../host/policy/policy-inputs.ts';
import { addressOf, arbiterPort, type HostAndPort } from './address.ts';
import { checkHost, checkMulticast, checkPeers } from './check-addresses.ts';
import { checkNodeNames } from './check-node-names.ts';
import { readEnvironmentFile } from './environment-file.ts';
import {
  clusterName,
  duration,
  nodeName,
  port,
  readSettings,
  type SettingsFile,
  siteName,
  strict,
  text,
} from './settings-file.ts';

/** Sites and arbiters that lend tickets, this site included. */
export const siteVotersMax = 7;

/** Also an address. */
const hostName = Type.String({ pattern: '^[A-Za-z0-9.:_-]{1,253}$', description: 'a host name or an IP address' });

const link = Type.Object(
  {
    /** Its number, the same on all nodes; its place in the list unless given. */
    id: Type.Optional(Type.Integer({ minimum: 0, maximum: 7 })),
    /** This node's address on the link, or the interface whose first address it is. Exactly one of the two. */
    address: Type.Optional(text),
    interface: Type.Optional(text),
    /** The group that all nodes of the link join. */
    multicast: Type.Optional(text),
    /** Addresses of the other nodes, `host` or `host:port`, where multicast is not to be had. */
    peers: Type.Optional(Type.Array(text, { maxItems: 32 })),
    port: Type.Optional(port),
    /** How many routers a datagram may pass. */
    ttl: Type.Optional(Type.Integer({ minimum: 0, maximum: 255 })),
    /** Higher is used first. */
    priority: Type.Optional(Type.Integer({ minimum: 0, maximum: 255 })),
    mtu: Type.Optional(Type.Integer({ minimum: 576, maximum: 65_535 })),
    mode: Type.Optional(Type.Union([Type.Literal('auto'), Type.Literal('multicast'), Type.Literal('unicast')])),
    /** Several nodes run on this host, as in development. */
    loopback: Type.Optional(Type.Boolean()),
  },
  strict,
);

const tieBreaker = Type.Union([Type.Literal('lowest'), Type.Literal('highest'), Type.Array(nodeName, { minItems: 1 })]);

const schema = Type.Object(
  {
    cluster: clusterName,
    /** The name that datagrams, arbiters and witnesses know the cluster by; `cluster` unless it was renamed. */
    wire_name: Type.Optional(clusterName),
    node: Type.Optional(nodeName),
    nodes: Type.Optional(Type.Array(nodeName, { maxItems: clusterMembersMax })),
    /** The cluster property `fencing-grace` of a cluster that forms for the first time. */
    initial_fencing_grace: Type.Optional(duration),
    state: Type.Optional(text),
    run: Type.Optional(text),
    key: Type.Optional(text),
    links: Type.Optional(Type.Array(link, { minItems: 1, maxItems: 8 })),
    /** In place of `links`: Corosync carries what the nodes say to each other. */
    messaging: Type.Optional(Type.Literal('corosync')),
    link_mode: Type.Optional(Type.Union([Type.Literal('passive'), Type.Literal('active'), Type.Literal('rotate')])),
    timing: Type.Optional(
      Type.Object(
        {
          profile: Type.Optional(
            Type.Union([Type.Literal('lan'), Type.Literal('wan'), Type.Literal('fast'), Type.Literal('custom')]),
          ),
          heartbeat: Type.Optional(duration),
          suspect: Type.Optional(duration),
          suspect_max: Type.Optional(duration),
        },
        strict,
      ),
    ),
    quorum: Type.Optional(
      Type.Object(
        {
          votes: Type.Optional(Type.Record(Type.String(), Type.Integer({ minimum: 0, maximum: 255 }))),
          expected_votes: Type.Optional(Type.Integer({ minimum: 1 })),
          two_node: Type.Optional(Type.Boolean()),
          wait_for_all: Type.Optional(Type.Boolean()),
          auto_tie_breaker: Type.Optional(Type.Union([Type.Literal(false), tieBreaker])),
          last_man_standing: Type.Optional(Type.Boolean()),
          last_man_standing_window: Type.Optional(duration),
          allow_downscale: Type.Optional(Type.Boolean()),
          /** A vote outside the nodes: one of `arbiter`, `disk` and `http`. */
          device: Type.Optional(
            Type.Object(
              {
                /** Arbiters on third sites, of which a majority must agree: `host` or `host:port`, the port 5416 unless given. */
                arbiter: Type.Optional(Type.Array(text, { minItems: 1, maxItems: 5 })),
                /** A disk that all nodes share: a block device. */
                disk: Type.Optional(text),
                /** An object on a server that compares and swaps by ETag. */
                http: Type.Optional(
                  Type.String({ pattern: '^https?://', maxLength: 4096, description: 'an http:// or https:// URL' }),
                ),
                /** File with the token that the server wants. */
                http_token: Type.Optional(text),
                algorithm: Type.Optional(Type.Union([Type.Literal('ffsplit'), Type.Literal('last_man_standing')])),
                votes: Type.Optional(Type.Integer({ minimum: 1, maximum: 255 })),
                tie_breaker: Type.Optional(tieBreaker),
                /** Programs with their arguments: a part whose programs all succeed is preferred. */
                heuristics: Type.Optional(Type.Array(Type.Array(text, { minItems: 1 }), { maxItems: 16 })),
              },
              strict,
            ),
          ),
        },
        strict,
      ),
    ),
    /** Other clusters, with which this one shares services by tickets. */
    site: Type.Optional(
      Type.Object(
        {
          name: siteName,
          /** One for all sites and their arbiters: `systole site key`. */
          key: Type.Optional(text),
          /** By name, where each other site's nodes, or an arbiter, are: `host` or `host:port`. */
          voters: Type.Record(
            Type.String({ pattern: '^[A-Za-z0-9_.-]{1,64}$' }),
            Type.Array(text, { minItems: 1, maxItems: 32 }),
            {
              minProperties: 1,
              maxProperties: siteVotersMax - 1,
            },
          ),
          port: Type.Optional(port),
        },
        strict,
      ),
    ),
    agents: Type.Optional(Type.Array(text, { maxItems: 64 })),
    environment_file: Type.Optional(text),
    api: Type.Optional(
      Type.Object(
        {
          socket: Type.Optional(text),
          /** Members of this group may use the socket beside root. */
          group: Type.Optional(text),
        },
        strict,
      ),
    ),
    /** The web console, and how this machine shows itself to the network. */
    console: Type.Optional(
      Type.Object(
        {
          /** The port for browsers. `systole console enable` writes it; without it nothing listens. */
          listen: Type.Optional(Type.Union([port, text])),
          /** What anybody may do from a page at most, whatever his roles allow. */
          may: Type.Optional(Type.Union([Type.Literal('look'), Type.Literal('operate'), Type.Literal('configure')])),
          /** More names and addresses under which the node is reached. */
          names: Type.Optional(Type.Array(hostName, { maxItems: 32 })),
          /** PEM files; absent: the node makes them. */
          certificate: Type.Optional(text),
          key: Type.Optional(text),
        },
        strict,
      ),
    ),
    /** The port for monitoring. `systole metrics enable` writes it. */
    metrics: Type.Optional(
      Type.Object(
        {
          /** A port of all addresses, or `address:port`. */
          listen: Type.Union([port, text]),
          /** What is answered without a token. */
          open: Type.Optional(Type.Array(Type.Union([Type.Literal('here'), Type.Literal('health')]), { maxItems: 2 })),
          /** SHA-256 of the tokens that are accepted. */
          tokens: Type.Optional(
            Type.Array(
              Type.String({ pattern: '^[0-9a-f]{64}$', description: 'a SHA-256 digest of 64 hexadecimal digits' }),
              { maxItems: 8 },
            ),
          ),
        },
        strict,
      ),
    ),
    /** Real-time scheduling of messaging's thread. */
    realtime: Type.Optional(Type.Boolean()),
    watchdog: Type.Optional(text),
    /** The countdown to set, where the disks do not say. */
    watchdog_timeout: Type.Optional(duration),
    /** Shared disks through which this node can be fenced, as with sbd. */
    disks: Type.Optional(
      Type.Object(
        {
          devices: Type.Array(text, { minItems: 1, maxItems: disksMax }),
          /** `clean`: a node that was fenced by a message does not start until that is cleared. */
          start: Type.Optional(Type.Union([Type.Literal('always'), Type.Literal('clean')])),
          /** Without a watchdog: what the node does to itself when it cannot read its disks. */
          timeout_action: Type.Optional(
            Type.Union([Type.Literal('reboot'), Type.Literal('off'), Type.Literal('crashdump')]),
          ),
        },
        strict,
      ),
    ),
    /** What the policy engine decided from, kept on the node that led: so many, and so many bytes together. */
    policy_inputs: Type.Optional(
      Type.Object(
        {
          count: Type.Optional(Type.Integer({ minimum: 0, maximum: 100_000 })),
          bytes: Type.Optional(Type.Integer({ minimum: 65_536, maximum: 17_179_869_184 })),
        },
        strict,
      ),
    ),
    log: Type.Optional(
      Type.Object(
        {
          level: Type.Optional(
            Type.Union(['fatal', 'error', 'warn', 'info', 'debug', 'trace'].map((level) => Type.Literal(level))),
          ),
        },
        strict,
      ),
    ),
    message_max: Type.Optional(Type.Integer({ minimum: 65_536, maximum: 16_777_216 })),
  },
  strict,
);

/** What is accepted, for the documentation's test. */
export const configurationSchema: object = schema;

type Written = Static<typeof schema>;
type File = SettingsFile<Written>;

/** A link with its defaults filled in. */
export interface LinkSettings {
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

/** How the network sees this node. */
export interface ConsoleConfiguration {
  /** The port for browsers. */
  readonly listen?: ListenAddress;
  readonly may: ConsoleCeiling;
  readonly names: readonly string[];
  /** Files; absent: the node makes its own. */
  readonly certificate?: { readonly certificate: string; readonly key: string };
  readonly metrics?: NonNullable<ConsoleSettings['metrics']>;
}

/** This cluster as one of several sites. */
export interface SiteSettings {
  readonly name: string;
  readonly key: string;
  /** All but this site. */
  readonly voters: Readonly<Record<string, readonly HostAndPort[]>>;
  readonly port: number;
}

export interface DaemonConfiguration {
  /** What people call the cluster. */
  readonly cluster: string;
  /** What it was called first: all that its nodes recognise each other by. */
  readonly wireName: string;
  readonly node: string;
  readonly nodes: readonly string[];
  readonly initialGraceMs?: number;
  readonly state: string;
  readonly run: string;
  readonly key: string;
  readonly links: readonly LinkSettings[];
  readonly linkMode: 'passive' | 'active' | 'rotate';
  /** Corosync is in the place of links. */
  readonly isOverCorosync: boolean;
  readonly timing: Timing;
  /** As written, with absolute paths, and with the window in milliseconds. */
  readonly quorum: Omit<NonNullable<Written['quorum']>, 'last_man_standing_window'> & {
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
  readonly watchdogS?: number;
  readonly disks?: DiskSettings;
  readonly policyInputs: InputBounds;
  readonly logLevel: string;
  readonly messageBytesMax: number;
  /** What is accepted but probably a mistake, each with its line. */
  readonly warnings: readonly string[];
}

/** Reads a file's content; `path` is for messages and for relative paths in it. Fails with every problem at once. */
export function readConfiguration(content: string, path: string): Result<DaemonConfiguration, readonly string[]> {
  const read = readSettings(schema, content, path);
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
    ...(initialGraceMs === undefined ? {} : { initialGraceMs }),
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
    ...(group === undefined ? {} : { socketGroup: group }),
    console: consoleConfiguration(file),
    isRealtime: written.realtime ?? true,
    ...(written.watchdog === undefined ? {} : { watchdog: written.watchdog }),
    ...(watchdogS === undefined ? {} : { watchdogS }),
    ...(written.disks === undefined ? {} : { disks: diskSettings(written.disks) }),
    policyInputs: {
      countMax: written.policy_inputs?.count ?? inputBounds.countMax,
      bytesMax: written.policy_inputs?.bytes ?? inputBounds.bytesMax,
    },
    logLevel: (written.log?.level as string | undefined) ?? 'info',
    messageBytesMax: written.message_max ?? 16_777_216,
    warnings: file.warnings,
  });
}

function linksOf(file: File, isOverCorosync: boolean): readonly LinkSettings[] {
  const { links: written } = file.written;
  if (isOverCorosync && written !== undefined)
    file.refuse(['links'], "are Corosync's own with messaging: corosync: take one of the two out");
  if (!isOverCorosync && written === undefined)
    file.refuse([], 'must have links, or messaging: corosync where Corosync is to be used');
  const links = (written ?? []).map(linkSettings);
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
    ...(forPages === undefined ? {} : { listen: forPages }),
    ...(certificate === undefined || key === undefined
      ? {}
      : { certificate: { certificate: absolute(certificate), key: absolute(key) } }),
    ...(forMetrics === undefined
      ? {}
      : { metrics: { listen: forMetrics, open: metrics?.open ?? [], tokens: metrics?.tokens ?? [] } }),
  };
}

function siteSettings(file: File, site: NonNullable<Written['site']>): SiteSettings {
  const { name, key = '/etc/systole/site-key', voters } = site;
  if (Object.hasOwn(voters, name)) file.refuse(['site', 'voters'], `has ${name}, which is this site: name the others`);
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

/**
 * Watchdogs count whole seconds, so a number is seconds here, as in sbd's configuration. Files written for earlier releases
 * have milliseconds; no watchdog is set to 1000 seconds or more, which tells the two apart.
 */
function watchdogSeconds(file: File): number | undefined {
  const { watchdog_timeout: written } = file.written;
  if (written === undefined) return undefined;
  const at = ['watchdog_timeout'];
  const isSeconds = /^\d{1,3}$/.test(String(written));
  const ms = isSeconds ? Number(written) * 1000 : file.duration(at, written);
  if (ms === undefined) return undefined;
  const seconds = Math.max(1, Math.ceil(ms / 1000));
  if (seconds * 1000 !== ms || (typeof written === 'number' && !isSeconds))
    file.warn(at, `is ${written}, which is read as ${seconds} s; write ${seconds}s`);
  return seconds;
}

function diskSettings({ devices, start, timeout_action }: NonNullable<Written['disks']>): DiskSettings {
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
  const { disk, http_token: token } = device;
  return {
    ...quorum,
    device: {
      ...device,
      ...(disk === undefined ? {} : { disk: absolute(disk) }),
      ...(token === undefined ? {} : { http_token: absolute(token) }),
    },
  };
}

function linkSettings(one: Static<typeof link>, index: number): LinkSettings {
  const { address, interface: device, multicast } = one;
  return {
    id: one.id ?? index,
    ...(address === undefined ? {} : { address }),
    ...(device === undefined ? {} : { interface: device }),
    ...(multicast === undefined ? {} : { multicast }),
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
  // Nobody waits 100 seconds for a heartbeat: such a number in quotes was meant as milliseconds.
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
