/** Asks the members about their disks and directories, and tests the replication link between two of them. */
import type { EspTest, StorageSurveyRequest } from '@systole/api';
import type { Volume } from '@systole/cib';
import { firewallAdvice } from '@systole/diagnostics/text/firewall';
import { indented } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import type { StorageNode } from '../volume/checks.ts';
import type { Planner, Planning } from './planner.ts';
import { survey } from './survey.ts';

/** @throws SystoleError `refused` if one of the `needed` nodes does not answer. */
export function* surveyStorage(
  planner: Pick<Planner, 'random'>,
  name: string,
  question: Omit<StorageSurveyRequest, 'id'>,
  needed: readonly string[],
): Planning<readonly StorageNode[]> {
  const request = { name, storage: { ...question, id: planner.random(16) }, listen: 0 };
  let replies = yield* survey(request);
  // The daemons limit the time of an inspection.
  while (replies.nodes.some(({ storage }) => storage === undefined)) replies = yield* survey(request);
  const { nodes, missing } = replies;
  const silent = needed.filter((one) => !nodes.some(({ node }) => node === one));
  const reasonOf = (one: string): string => missing.find(({ node }) => node === one)?.reason ?? 'it is offline';
  if (silent.length > 0)
    throw refused(
      `cannot inspect the disks; nothing was changed:${indented(silent.map((one) => `on ${one}: ${reasonOf(one)}`))}`,
    );
  return nodes.flatMap(({ node, storage: found, listeners }) => {
    const address = nodes.map(({ peers }) => peers?.[node]).find(Boolean);
    return found === undefined
      ? []
      : { node, storage: found, address, listeningPorts: listeners.map(({ port }) => port) };
  });
}

/** The disk that has each copy now. Undefined if DRBD has not attached it, because the configured name may then mean another disk. */
export function* attachedDisks(planner: Planner, { name, minor, copies }: Volume, needed: readonly string[]) {
  const found = yield* surveyStorage(planner, name, { directories: [], disks: [] }, needed);
  return copies.map(({ node }) => ({ node, disk: found.find((one) => one.node === node)?.storage.attached?.[minor] }));
}

/** Tests the connections to `targets` from the other node of the pair. */
export function* firewallProblems(
  name: string,
  port: number,
  pair: readonly Pick<StorageNode, 'node' | 'address'>[],
  targets: readonly string[],
): Planning<readonly string[]> {
  const connect = pair.flatMap(({ node, address: host }) => (host && targets.includes(node) ? { host, port } : []));
  yield* survey({ name, listen: port });
  // After an error, the port closes by itself.
  const { nodes } = yield* survey({ name, connect });
  yield* survey({ name, listen: 0 });
  return pair.flatMap(({ node, address }) => {
    const other = nodes.find((one) => one.node !== node && pair.some((each) => each.node === one.node));
    if (other?.connections?.find(({ host }) => host === address)?.isOpen !== false) return [];
    const advice = firewallAdvice(node, port, [], 'TCP').replaceAll('\n', '\n    ');
    return `${other.node} cannot connect to port ${port} of ${node} (${address}), which replication needs.\n    ${advice}`;
  });
}

/** Sends encrypted packets in both directions, without touching a link that is in use. Both kernels must support IPsec. */
export function* espProblems(
  planner: Planner,
  name: string,
  port: number,
  pair: readonly Pick<StorageNode, 'node' | 'address'>[],
): Planning<readonly string[]> {
  const nodes = pair.map(({ node }) => node);
  const test = { addresses: pair.flatMap(({ address }) => address ?? []), port, key: planner.random(32) };
  const take = (step: EspTest['step']) =>
    surveyStorage(planner, name, { directories: [], disks: [], espTest: { ...test, step } }, nodes);
  yield* take('prepare');
  yield* take('send');
  const found = yield* take('finish');
  const blocked = nodes.filter(
    (node) => found.find((one) => one.node === node)?.storage.encryption?.hasReceivedEsp !== true,
  );
  if (blocked.length === 0) return [];
  const lines = [
    `encrypted packets do not reach ${blocked.join(' and ')}. Allow IP protocol 50 (ESP) between ${test.addresses.join(' and ')}:`,
    '  ufw:        ufw allow proto esp from ADDRESS to any',
    '  firewalld:  firewall-cmd --permanent --add-protocol=esp && firewall-cmd --reload',
    '  nftables:   nft insert rule inet filter input meta l4proto esp accept   # also in /etc/nftables.conf',
    'Also check the firewall or security group of the hypervisor or cloud. If the network is trusted, use --no-encrypt',
  ];
  return [lines.join('\n    ')];
}

/** Names the original directories after the time at which they were replaced. */
export const newSuffix = ({ present }: Planner): string =>
  `.original-${new Date(present.now).toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-')}`;

/** Other tools print the ID without leading zeros. */
export const newCopyId = ({ random }: Planner): string => `D${random(8).slice(1).toUpperCase()}`;
