/** Tests whether the kernel and the network support the IPsec that the agent's `encryption.sh` sets up. */
import { createSocket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EspTest, StorageSurvey } from '@systole/api';
import { isSameIp } from '@systole/services/definition/programs';
import { attempt, run } from './programs.ts';

/** The kernel removes what an interrupted test has left. */
const lifetime = 'limit time-hard 300';
const datagrams = 5;
const datagramIntervalMs = 100;

const algorithms = (key: string): string =>
  `mode transport replay-window 1024 flag esn enc cbc(aes) 0x${key} auth-trunc hmac(sha256) 0x${key} 128`;

const xfrm = (command: string): string => run('ip', 'xfrm', ...command.split(' '));

const isLocal = (address: string): boolean =>
  Object.values(networkInterfaces()).some((all) => all?.some((one) => isSameIp(one.address, address)));

/** Adds a key in a network namespace that disappears with the command. */
function findKernelProblem(): string | undefined {
  const state = `src 127.0.0.1 dst 127.0.0.2 proto esp spi 256 ${algorithms('0'.repeat(64))}`;
  const { isOk, message } = attempt('unshare', '--net', 'ip', 'xfrm', 'state', 'add', ...state.split(' '));
  return isOk ? undefined : message;
}

/** A datagram that this node's firewall rejects is lost like one that the peer's drops, and the peer reports both. */
async function send(from: string, to: string, port: number): Promise<void> {
  await using socket = createSocket(isIPv6(from) ? 'udp6' : 'udp4');
  await new Promise<void>((resolve, reject) => socket.once('error', reject).bind(0, from, resolve));
  for (let sent = 0; sent < datagrams; sent += 1) {
    await new Promise((resolve) => socket.send('ESP test', port, to, resolve));
    await sleep(datagramIntervalMs);
  }
}

/** The policy selects only UDP, so a volume that is replicating over the same port is not affected. */
async function takeStep({ step, addresses, port, key }: EspTest): Promise<{ readonly hasReceivedEsp?: boolean }> {
  const own = addresses.find(isLocal);
  const peer = addresses.find((one) => one !== own);
  if (own === undefined || peer === undefined) return {};
  // The agent's SPIs begin with 8, and its request IDs with 53.
  const id = `0x7${key.slice(0, 7)}`;
  const inbound = `src ${peer} dst ${own} proto esp spi ${id}`;
  const outbound = `src ${own} dst ${peer} proto esp spi ${id}`;
  const policy = `src ${own} dst ${peer} proto udp dport ${port} dir out`;
  switch (step) {
    case 'prepare':
      for (const state of [inbound, outbound]) xfrm(`state add ${state} reqid ${id} ${algorithms(key)} ${lifetime}`);
      xfrm(`policy update ${policy} ${lifetime} tmpl proto esp reqid ${id} mode transport`);
      return {};
    case 'send':
      await send(own, peer, port);
      return {};
    case 'finish': {
      const statistics = run('ip', '-s', 'xfrm', 'state', 'get', ...inbound.split(' '));
      xfrm(`policy delete ${policy}`);
      xfrm(`state deleteall reqid ${id}`);
      return { hasReceivedEsp: /^\s*[1-9]\d*\(bytes\)/mu.test(statistics) };
    }
  }
}

export async function surveyEncryption(test: EspTest | undefined): Promise<NonNullable<StorageSurvey['encryption']>> {
  const problem = findKernelProblem();
  if (problem !== undefined) return { problem };
  return test === undefined ? {} : await takeStep(test);
}
