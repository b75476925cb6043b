/** Renders the members and links as seen by one node's messaging layer. */
import { table } from './table.ts';

/** The displayed fields of the daemon's response. `--format json` prints all of them. */
interface Facts {
  readonly node?: number;
  readonly mode?: string;
  readonly view?: { readonly members?: readonly { readonly node: number }[] };
  readonly peers?: readonly Peer[];
  readonly names?: Readonly<Record<string, string>>;
  readonly active?: boolean;
  readonly links?: readonly {
    readonly link: number;
    readonly up: boolean;
    readonly mtu: number;
    readonly sendFailures: number;
  }[];
  readonly order?: Readonly<
    Record<'highest' | 'delivered' | 'stable' | 'logEntries' | 'logBytes' | 'pendingEntries' | 'pendingBytes', number>
  >;
  /** The longest stall of this node in the last minute. */
  readonly stallMs?: number;
  readonly counters?: Readonly<Record<string, number>>;
}

interface Peer {
  readonly node: number;
  readonly heard?: boolean;
  readonly hearsMe?: boolean;
  readonly silenceMs?: number;
  /** The heartbeat timeout after which the peer is considered lost. */
  readonly limitMs?: number;
  readonly clockSkewMs?: number;
  /** Remaining quarantine time of a peer that was lost too often. */
  readonly dampedMs?: number;
  readonly release?: 'earlier' | 'later';
  readonly links?: readonly LinkState[];
}

interface LinkState {
  readonly link: number;
  readonly up: boolean;
  readonly path?: string;
  readonly rttMs?: number;
  readonly loss?: number;
}

/** Clock skew worth reporting: it affects time-based rules and the order of events from different nodes. */
const SKEW_MS = 1000;

/** The other modes are the phases of a membership change. */
const modes: Readonly<Record<string, string>> = {
  starting: 'is starting',
  joining: 'is joining',
  operational: 'is operational',
  left: 'has left the cluster',
};

export function renderNetwork(facts: Facts): string {
  const nameOf = (node: number): string => facts.names?.[String(node)] ?? `#${node}`;
  const members = (facts.view?.members ?? []).map(({ node }) => nameOf(node));
  const head = `${nameOf(facts.node ?? 0)} ${modes[facts.mode ?? ''] ?? 'is in a membership change'}; ${facts.active === false ? 'the membership is NOT ACTIVE; ' : ''}members: ${members.join(', ') || 'none'}`;
  const rows = (facts.peers ?? []).flatMap((peer) => peerRows(peer, nameOf(peer.node)));
  const peers =
    rows.length === 0
      ? 'no other node is reachable'
      : table([['peer', 'link', 'state', 'round trip', 'loss', 'last heartbeat', ''], ...rows], '  ');
  return [head, peers, ...ownLinks(facts), ...traffic(facts)].join('\n');
}

/** Lists the local links that are down or have had send failures. */
function ownLinks({ links = [] }: Facts): readonly string[] {
  return links
    .filter(({ up, sendFailures }) => !up || sendFailures > 0)
    .map(
      ({ link, up, sendFailures }) =>
        `link ${link} of this node ${up ? 'is up' : 'is DOWN'}, ${sendFailures} sends failed`,
    );
}

/** Summarizes message counts, queues, retransmissions and rejected datagrams. */
function traffic({ order, counters = {}, stallMs = 0 }: Facts): readonly string[] {
  if (order === undefined) return [];
  const count = (name: string): number => counters[name] ?? 0;
  const lines = [
    `messages: ${count('messagesDelivered')} delivered, ${order.pendingEntries} awaiting ordering (${order.pendingBytes} bytes), ` +
      `${order.highest - order.stable} not yet received by all members; ${order.logEntries} in the log (${order.logBytes} bytes)`,
    `retransmissions: ${count('submissionsRepeated')} unacknowledged, ${count('gapsAnswered')} requested by peers, ${count('gapsReported')} requested by this node; ${count('tailsSent')} progress announcements`,
    `membership changes: ${count('viewsActivated')} since startup, ${count('attemptsAbandoned')} attempts abandoned; longest stall in the last minute: ${stallMs} ms`,
  ];
  const refused = Object.entries(refusals).flatMap(([name, label]) =>
    count(name) > 0 ? [`${count(name)} ${label}`] : [],
  );
  return refused.length === 0 ? lines : [...lines, `rejected datagrams: ${refused.join(', ')}`];
}

/** Counters of rejected datagrams, in the order in which the checks run. */
const refusals: Readonly<Record<string, string>> = {
  datagramsShort: 'too short',
  datagramsForeign: 'from another program',
  datagramsVersion: 'with an unknown format version',
  datagramsReserved: 'with an invalid header',
  datagramsOtherCluster: 'from another cluster',
  datagramsUnknownNode: 'from an unknown node',
  datagramsUnknownLink: 'for an unknown link',
  datagramsUnknownKey: 'with an unknown key',
  duplicateNode: "under this node's name",
  sessionFlood: 'from too many new sessions',
  replayed: 'replayed',
  unauthenticated: 'with failed authentication',
  staleIncarnation: 'from before a peer restarted',
  staleSession: 'from an old session',
  malformed: 'malformed',
  protocolMismatch: 'from an incompatible release',
};

/** A link and the state of each peer on it. */
export interface LinkRow {
  readonly link: number;
  readonly peers: readonly (Omit<LinkState, 'link' | 'up'> & { readonly name: string; readonly isUp: boolean })[];
}

export function linksOf(facts: Facts): readonly LinkRow[] {
  const rows = new Map<number, LinkRow['peers'][number][]>();
  for (const peer of facts.peers ?? []) {
    for (const { link, up, ...rest } of peer.links ?? []) {
      const row = { name: facts.names?.[String(peer.node)] ?? `#${peer.node}`, isUp: up, ...rest };
      rows.set(link, [...(rows.get(link) ?? []), row]);
    }
  }
  return [...rows].map(([link, peers]) => ({ link, peers })).toSorted((a, b) => a.link - b.link);
}

export function renderLinks(links: readonly LinkRow[]): string {
  if (links.length === 0) return 'no other node is reachable on any link';
  return links
    .map(({ link, peers }) => {
      const down = peers.filter(({ isUp }) => !isUp).length;
      const state =
        down === 0 ? 'up to all peers' : down === peers.length ? 'DOWN' : `DOWN to ${down} of ${peers.length}`;
      const rows = peers.map(({ name, isUp, path, rttMs, loss }) => [
        name,
        isUp ? `up, ${path ?? ''}` : 'DOWN',
        rttMs === undefined ? '' : `${rttMs.toFixed(1)} ms`,
        loss === undefined || !isUp ? '' : `${(100 * loss).toFixed(1)} % loss`,
      ]);
      return `link ${link}: ${state}\n${table(rows, '  ')}`;
    })
    .join('\n');
}

function peerRows(peer: Peer, name: string): readonly (readonly string[])[] {
  const links = peer.links ?? [];
  const remarks = [
    peer.heard === false ? 'NOT RESPONDING' : '',
    peer.hearsMe === false ? 'NOT RECEIVING OUR HEARTBEATS' : '',
    Math.abs(peer.clockSkewMs ?? 0) >= SKEW_MS ? `clock skew ${peer.clockSkewMs} ms` : '',
    peer.dampedMs === undefined
      ? ''
      : `quarantined for ${Math.ceil(peer.dampedMs / 1000)} s after repeated failures; to readmit it now: systole node readmit ${name}`,
    peer.release === undefined
      ? ''
      : `cannot join: runs an incompatible ${peer.release === 'earlier' ? 'older' : 'newer'} release`,
  ].filter((text) => text !== '');
  const silence = peer.silenceMs === undefined ? '' : `${peer.silenceMs} ms ago (timeout ${peer.limitMs ?? '-'} ms)`;
  return links.map((link, index) => [
    index === 0 ? name : '',
    String(link.link),
    link.up ? `up, ${link.path ?? ''}` : 'DOWN',
    link.rttMs === undefined ? '' : `${link.rttMs.toFixed(1)} ms`,
    link.loss === undefined ? '' : `${(100 * link.loss).toFixed(1)} %`,
    index === 0 ? silence : '',
    index === 0 ? remarks.join(', ') : '',
  ]);
}
