/**
 * `systole cluster address`: changes the address of an online node.
 *
 * A link is only ever changed while another one carries the traffic, because a wrong address would otherwise get the node
 * fenced. If there is no other link, a temporary one to the new address is added first, which also proves that the
 * address works.
 */
import { isIP } from 'node:net';
import type { NetworkChange } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { changeOnAllNodes, type ClusterSettings, clusterSettings, remainingSteps } from './cluster-settings.ts';
import { addressOptions } from '../../options/members.ts';

/** The temporary link has a fixed number and priority, so that a repeated command recognizes and removes it. */
const temporaryLink = 7;
const temporaryPriority = 255;
const temporaryPort = 5406;

export async function changeAddress(context: Context, args: readonly string[]): Promise<void> {
  const { values, positionals } = readCommandOptions(args, addressOptions, { allowPositionals: true });
  const [node = '', address = ''] = positionals;
  if (positionals.length !== 2) throw new UsageError('expected NODE and ADDRESS');
  if (isIP(address) === 0) throw new UsageError(`"${address}" is not an IP address`);
  const port = Number(values.port ?? temporaryPort);
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw new UsageError(`invalid port "${values.port ?? ''}"`);

  const settings = await clusterSettings(context);
  const member = settings.members.find(({ name }) => name === node);
  if (member === undefined) throw new SystoleError('notFound', `there is no node "${node}"`);
  // A temporary link could be added without them, but the real one could then not be changed.
  const offline = settings.members.filter(({ isOnline }) => !isOnline).map(({ name }) => name);
  if (offline.length > 0)
    throw new SystoleError(
      'refused',
      `changing an address requires all nodes to be online; start or remove ${offline.join(', ')} first`,
    );
  const links = settings.links.filter(({ id, priority }) => id !== temporaryLink || priority !== temporaryPriority);
  const link = links.find(({ id }) => values.link === undefined || String(id) === values.link)?.id;
  if (link === undefined) throw new SystoleError('notFound', `link ${values.link ?? ''} does not exist`);
  if (links.length > 1 && values.link === undefined)
    throw new UsageError(`specify which link to change, with --link: ${links.map(({ id }) => id).join(', ')}`);

  const update = { type: 'setLink', link, isNew: false, addresses: { [node]: address }, options: {} } as const;
  const removal = { type: 'removeLink', link: temporaryLink } as const;
  const action = `change the address of ${node} on link ${link} to ${address}`;
  if (links.length > 1) {
    if (!(await changeOnAllNodes(context, update, action))) return;
  } else {
    // An interrupted run may have left the temporary link. It stays until the real one is known to work.
    const isLeftOver = settings.links.length > 1;
    const first = isLeftOver ? update : bridge(settings, link, { [node]: address }, port);
    const detail = `${action}, using a temporary link on UDP port ${port}`;
    const unreachable = `nothing was changed; check that the nodes can reach each other on UDP port ${port}, or choose another with --port`;
    const leftOver = `${node} keeps its old address; check the firewall rules for the new one and repeat the command, or remove the temporary link: systole net link remove ${temporaryLink}`;
    if (!(await withAdvice(changeOnAllNodes(context, first, detail), isLeftOver ? leftOver : unreachable))) return;
    if (!isLeftOver) await withAdvice(context.client.changeNetwork(update), leftOver);
    await context.client.changeNetwork(removal);
  }
  const before = member.addresses[link];
  const old = before === undefined || before === address ? 'any previous address' : before;
  const steps = [
    `Update DNS, /etc/hosts, firewall rules, and the network configuration that ${node} boots with`,
    ...(isIP(address) === 4
      ? [
          `On ${node}, keep Linux from removing the new address together with the old one: sysctl -w net.ipv4.conf.all.promote_secondaries=1`,
        ]
      : []),
    `On ${node}, remove ${old} with ip address del. Do not restart the interface`,
  ];
  context.answer({ node, link, address, nextSteps: steps }, `${node} now uses ${address}${remainingSteps(steps)}`);
}

/** Adds advice to the error of a change that was rolled back because a link did not work. */
async function withAdvice<T>(change: Promise<T>, advice: string): Promise<T> {
  try {
    return await change;
  } catch (error) {
    if (!(error instanceof SystoleError) || !error.message.includes('does not respond over link')) throw error;
    throw new SystoleError(error.code, `${error.message}; ${advice}`, { cause: error });
  }
}

function bridge(
  { members }: ClusterSettings,
  link: number,
  changed: Readonly<Record<string, string>>,
  port: number,
): NetworkChange {
  const known = members.flatMap(({ name, addresses }) => {
    const address = addresses[link];
    return address === undefined ? [] : [[name, address] as const];
  });
  const addresses = { ...Object.fromEntries(known), ...changed };
  return {
    type: 'setLink',
    link: temporaryLink,
    isNew: true,
    addresses,
    options: { port, priority: temporaryPriority },
  };
}
