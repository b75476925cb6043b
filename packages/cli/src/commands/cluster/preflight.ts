/**
 * Preflight checks of this machine: required programs, name resolution, time synchronization, the UDP port and
 * multicast. The checks only produce warnings and never prevent cluster setup.
 */
import { createSocket, type Socket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { existsSync } from 'node:fs';
import { zoneOption } from '@systole/diagnostics/text/firewall';
import { runFileSync } from '@systole/machine/system/run-file';
import { localFirewalldRules } from './firewall.ts';

/** How long to listen for the cluster. Running nodes send a heartbeat every 50 ms, so this covers twenty of them. */
const LISTEN_MS = 1000;
/** Timeout for name lookups and external commands. */
const RESOLVE_MS = 2000;

const has = (program: string): boolean =>
  runFileSync('/bin/sh', ['-c', `command -v ${program}`], { stdio: 'ignore' }).status === 0;

const outputOf = (program: string, ...args: readonly string[]): string =>
  runFileSync(program, args, { timeout: RESOLVE_MS }).stdout.trim();

/** Returns warnings about this machine that do not depend on the network settings. */
export function preflight(loadsWatchdog = false): readonly string[] {
  const missing: string[] = [];
  if (!has('ip')) missing.push('the ip command (iproute2) is not installed, so floating IP addresses will not work');
  if (!has('systemctl')) missing.push('systemd is not available; start the daemon manually: systoled --config FILE');
  if (outputOf('systemctl', 'is-active', 'pacemaker') === 'active')
    missing.push(
      'Pacemaker is running, and two cluster managers would both start the same services; before defining resources, run systemctl disable --now pacemaker corosync, or migrate with systole takeover check',
    );
  if (!loadsWatchdog && !existsSync('/dev/watchdog'))
    missing.push('/dev/watchdog does not exist, so a hung node can only be stopped by a fence device');
  if (outputOf('timedatectl', 'show', '--property=NTPSynchronized', '--value') === 'no')
    missing.push(
      'the clock is not synchronized (use chrony or systemd-timesyncd): event times will not line up across nodes, and time-based rules will apply at different times',
    );
  return missing;
}

export interface NetworkPlan {
  readonly node: string;
  readonly nodes: readonly string[];
  readonly address?: string | undefined;
  readonly port: number;
  readonly multicast?: string | undefined;
  /** Whether the cluster is already running, in which case its heartbeats should be arriving. */
  readonly isJoining: boolean;
}

/** Returns warnings about the planned network settings. Must run before the daemon has bound the port. */
export async function networkPreflight(plan: NetworkPlan): Promise<readonly string[]> {
  const found = await Promise.all([...names(plan), port(plan)]);
  return [...firewall(plan), ...found.flat()];
}

const names = ({ node, nodes }: NetworkPlan): readonly Promise<readonly string[]>[] =>
  [...new Set([node, ...nodes])].map(async (name) => {
    const address = await Promise.race([
      lookup(name).then(
        (result) => result.address,
        () => undefined,
      ),
      new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), RESOLVE_MS).unref()),
    ]);
    if (address === undefined)
      return [
        `cannot resolve host name ${name}; add it to /etc/hosts on all nodes, because many agents look up node names`,
      ];
    return name === node && /^127\.|^::1$/.test(address)
      ? [
          `${name} resolves to the loopback address ${address}, which agents may advertise to other nodes; correct /etc/hosts`,
        ]
      : [];
  });

function firewall({ port: number }: NetworkPlan): readonly string[] {
  const rules = localFirewalldRules((zone) => {
    const permanently = `firewall-cmd --permanent${zoneOption(zone)}`;
    return `${permanently} --add-port=${number}/udp && ${permanently} --add-protocol=igmp && firewall-cmd --reload`;
  });
  const separator = rules.length === 1 ? ' ' : '\n  ';
  return rules.length === 0 ? [] : [['firewalld is running; allow cluster traffic with:', ...rules].join(separator)];
}

/** Checks that the UDP port is free and, when joining a multicast cluster, that its traffic arrives. */
async function port({ address, port: number, multicast, isJoining }: NetworkPlan): Promise<readonly string[]> {
  if (address === undefined) return [];
  const socket = createSocket({ type: address.includes(':') ? 'udp6' : 'udp4', reuseAddr: multicast !== undefined });
  try {
    await bind(socket, number, multicast ?? address);
    if (multicast === undefined) return [];
    socket.addMembership(multicast, address);
    const isReceiving = isJoining && (await hears(socket));
    return !isJoining || isReceiving
      ? []
      : [
          `no cluster traffic received on ${multicast} port ${number} within ${LISTEN_MS / 1000} s; ` +
            'if another node is running, multicast is being filtered: check the switches (IGMP querier) and firewalls, or use unicast (peers) instead',
        ];
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EADDRINUSE')
      return [
        `UDP port ${number} on ${address} is already in use, possibly by corosync; find the process with ss -ulpn`,
      ];
    return [`cannot use UDP port ${number} on ${address}: ${message}`];
  } finally {
    socket.close();
  }
}

const bind = (socket: Socket, number: number, address: string): Promise<void> =>
  new Promise((resolve, reject) => {
    socket.once('error', reject);
    socket.bind(number, address, resolve);
  });

const hears = (socket: Socket): Promise<boolean> =>
  new Promise((resolve) => {
    const timer = setTimeout(() => resolve(false), LISTEN_MS);
    socket.once('message', () => {
      clearTimeout(timer);
      resolve(true);
    });
  });
