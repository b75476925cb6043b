/**
 * Lists the TCP connections whose clients may be waiting for this machine: its sockets (sock_diag), and the connections that it
 * forwards with destination NAT, as to a container's published port (conntrack). Those of IPVS and masquerading are in neither.
 */
import { attribute, type DumpRequest, type NetlinkDump } from '@systole/linux/native/netlink-dump';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import type { Connection } from '@systole/node';

type Take = (connection: Connection) => void;

/** The promises reject if a table cannot be read. */
export interface KernelConnections {
  /** Returns a digest of the sockets' ports. */
  readonly sockets: (take: Take) => Promise<number>;
  /** Takes about 10 ms even if there are none, because the kernel locks each bucket of its table. */
  readonly translated: (take: Take) => Promise<void>;
  /** The kernel's counters, or undefined if it tracks no connections. */
  readonly forwardedPackets: () => string | undefined;
}

/** From <net/tcp_states.h>: ESTABLISHED, FIN_WAIT1, CLOSE_WAIT, LAST_ACK and CLOSING. The client has not acknowledged a FIN. */
const socketStates = [1, 4, 8, 9, 11];
const ipv4Family = 2;
const mappedIpv4 = `${'0'.repeat(20)}ffff`;

/** TCPDIAG_GETSOCK with a `struct inet_diag_req`. Unlike its successor, it lists both families in one pass. */
function socketRequest(): DumpRequest {
  const body = Buffer.alloc(60);
  body.writeUint32LE(
    socketStates.reduce((mask, state) => mask | (1 << state), 0),
    52,
  );
  return { protocol: 4, type: 18, body };
}

/** Reads a `struct inet_diag_msg`. An IPv6 socket may have an IPv4 client. */
function socketConnection(reply: Buffer): Connection {
  const hex = (at: number, bytes: number): string => reply.toString('hex', at, at + bytes);
  const [skip, bytes] = reply[0] === ipv4Family ? [0, 4] : hex(8, 12) === mappedIpv4 ? [12, 4] : [0, 16];
  return [hex(8 + skip, bytes), hex(4, 2), hex(24 + skip, bytes), hex(6, 2)].join('');
}

/** From <linux/netfilter/nfnetlink_conntrack.h>. */
const entry = { original: 1, status: 3, protocolInfo: 4, statusMask: 26 } as const;
const tuple = { addresses: 1, ports: 2 } as const;
const hasDestinationNat = 1 << 5;
/** ESTABLISHED, FIN_WAIT and CLOSE_WAIT. */
const trackedStates = new Set([3, 4, 5]);

/** IPCTNL_MSG_CT_GET for all families. Kernels before 5.15 ignore the filter. */
function conntrackRequest(): DumpRequest {
  const filter = [entry.status, entry.statusMask].flatMap((type) => [8, 0, type, 0, 0, 0, 0, hasDestinationNat]);
  return { protocol: 12, type: 0x101, body: Uint8Array.of(0, 0, 0, 0, ...filter) };
}

function translatedConnection(reply: Buffer): Connection | undefined {
  const attributes = reply.subarray(4);
  if (((attribute(attributes, entry.status)?.readUint32BE() ?? 0) & hasDestinationNat) === 0) return undefined;
  const tcpState = attribute(attributes, entry.protocolInfo, 1, 1)?.[0];
  if (tcpState === undefined || !trackedStates.has(tcpState)) return undefined;
  const addresses = attribute(attributes, entry.original, tuple.addresses);
  const ports = attribute(attributes, entry.original, tuple.ports);
  const [source, destination] = reply[0] === ipv4Family ? [1, 2] : [3, 4];
  return [attribute(addresses, destination), attribute(ports, 3), attribute(addresses, source), attribute(ports, 2)]
    .map((part) => part?.toString('hex'))
    .join('');
}

function forwardedPackets(): string | undefined {
  if (Number(textOrEmpty('/proc/sys/net/netfilter/nf_conntrack_count')) === 0) return undefined;
  const [names = [], values = []] = textOrEmpty('/proc/net/snmp')
    .split('\n', 2)
    .map((line) => line.split(' '));
  const ipv6 = /Ip6OutForwDatagrams\s+(\d+)/u.exec(textOrEmpty('/proc/net/snmp6'))?.[1];
  return `${values[names.indexOf('ForwDatagrams')]} ${ipv6}`;
}

export function kernelConnections(dump: NetlinkDump): KernelConnections {
  const [sockets, conntrack] = [socketRequest(), conntrackRequest()];
  return {
    sockets: async (take) => {
      let digest = 0;
      await dump(sockets, (reply) => {
        digest = (digest + reply.readInt32LE(4)) | 0;
        take(socketConnection(reply));
      });
      return digest;
    },
    translated: (take) =>
      dump(conntrack, (reply) => {
        const connection = translatedConnection(reply);
        if (connection !== undefined) take(connection);
      }),
    forwardedPackets,
  };
}
